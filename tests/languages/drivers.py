"""Runs programs that use the example clients for Node and Go."""
import atexit
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from harness import die_with_parent, expect

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
sys.path += [str(ROOT / "client/python"), str(ROOT / "tests/recipes")]
import programs  # noqa: E402  (it needs the path above)

LANGUAGES = ("node", "go")

# The tests are forked from this process, so they share one build of the driver.
_folder = tempfile.mkdtemp(prefix="decree-go-")
atexit.register(shutil.rmtree, _folder)


def build_go(source):
    program = os.path.join(_folder, source.name)
    subprocess.run(["go", "build", "-buildvcs=false", "-o", program, "."], cwd=source, check=True,
                   env={**os.environ, "GOPROXY": "off"})
    return program


_DRIVERS = {"node": ["node", HERE / "driver.mjs"], "go": [build_go(HERE)]}


class Program(programs.Program):
    """`servers` are the nodes or proxies that it is told of, in this order."""

    def __init__(self, servers, *command, timeout_s=programs.PATIENCE_S, token=""):
        urls = ",".join(f"http://127.0.0.1:{server.http}" for server in servers)
        self.arguments, self._output = command, b""
        self.process = subprocess.Popen(
            command, cwd=ROOT, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT, preexec_fn=die_with_parent,
            env={**os.environ, "NODES": urls, "TOKEN": token,
                 "TIMEOUT_MS": f"{timeout_s * 1e3:.0f}"})
        os.set_blocking(self.process.stdout.fileno(), False)


def start(language, servers, *commands, **options):
    return Program(servers, *_DRIVERS[language], *commands, **options)


def run(language, servers, *commands, **options):
    with start(language, servers, *commands, **options) as driver:
        return driver.finish()


def equal(found, wanted, what=""):
    expect(found == wanted, f"{what}: expected {wanted!r}, found {found!r}")
