"""The package installs offline, and the installed copy runs the code of the manual."""
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

from clients import ROOT, equal
from harness import expect

PIP = (sys.executable, "-m", "pip", "--isolated", "--no-cache-dir", "--disable-pip-version-check")
OFFLINE = ("--no-index", "--no-deps", "--no-build-isolation")


def run(directory, *command):
    environment = {name: value for name, value in os.environ.items() if not name.startswith("GIT_")}
    done = subprocess.run(command, cwd=directory, env=environment, capture_output=True, text=True,
                          timeout=300)
    expect(done.returncode == 0, f"{command}: {done.stdout} {done.stderr}")
    return done.stdout


def copy_of_source(cluster):
    shutil.copytree(ROOT / "client/python", cluster.path("source/client/python"),
                    ignore=shutil.ignore_patterns("build", "*.egg-info"))
    return Path(cluster.path("source"))


def install_and_use(cluster, requirement):
    site = Path(cluster.path("site"))
    run(cluster.folder, *PIP, "install", *OFFLINE, "--target", site, requirement)
    version = re.search(r"project\(decree VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text())[1]
    for name in ("decree/py.typed", f"decree-{version}.dist-info"):
        expect((site / name).exists(), f"{name} is not installed")
    [licence] = site.glob("*.dist-info/**/LICENSE")
    equal(licence.read_text(), (ROOT / "LICENSE").read_text())
    metadata = (site / f"decree-{version}.dist-info/METADATA").read_text()
    expect("# Decree for Python" in metadata, metadata)
    port = cluster.first(1).http
    for page in ("docs/python.md", "docs/key-design.md", "client/python/README.md"):
        code = "".join(re.findall(r"(?ms)^```python\n(.*?)^```", (ROOT / page).read_text()))
        printed = run(site, sys.executable, "-c", re.sub(r":478\d", f":{port}", code))
        equal(printed.splitlines(), re.findall(r"print\(.*  # (.*)", code))


def test_from_a_wheel(cluster):
    source = copy_of_source(cluster)
    run(source, *PIP, "wheel", *OFFLINE, "./client/python")
    [wheel] = source.glob("decree-*-py3-none-any.whl")
    install_and_use(cluster, wheel)


def test_from_a_git_url(cluster):
    source = copy_of_source(cluster)
    for command in (["init"], ["add", "."], ["commit", "--no-gpg-sign", "-m", "Import"]):
        run(source, "git", "-c", "user.name=Test", "-c", "user.email=test@example.com", *command)
    install_and_use(cluster, f"git+{source.as_uri()}#subdirectory=client/python")
