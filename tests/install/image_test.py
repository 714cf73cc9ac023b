"""Follows the Dockerfile in clean Debian roots, without a container engine, and runs clusters in
the result."""
import contextlib
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import dockerfile
from archive_cluster import SOURCE, check_compose_cluster, check_tls_cluster, cluster_in
from debian_root import Machine, require_mirror


def copy(stages, words):
    *_, source, target = words
    target = stages[-1].path(target)
    os.makedirs(target, exist_ok=True)
    if words[0] == "--from=build":
        shutil.copytree(stages[0].path(source), target, symlinks=True, dirs_exist_ok=True)
    elif source == ".":
        ignored = {path.name for pattern in (SOURCE / ".dockerignore").read_text().split()
                   for path in SOURCE.glob(pattern)}
        shutil.copytree(SOURCE, target, dirs_exist_ok=True,
                        ignore=lambda folder, _: ignored if Path(folder) == SOURCE else ())
    else:
        shutil.copy(SOURCE / source, target)


def main():
    url = require_mirror()
    with contextlib.ExitStack() as cleanup:
        stages = []
        for word, rest in dockerfile.instructions(dockerfile.FROM_SOURCE):
            if word == "FROM":
                stages.append(Machine(os.path.realpath(tempfile.mkdtemp(prefix="image.")), url))
                cleanup.callback(stages[-1].remove)
                stages[-1].bootstrap("trixie")
                if rest.startswith("mambaorg/micromamba:"):
                    stages[-1].add_micromamba()
                subprocess.run(["mount", "-t", "proc", "proc", stages[-1].path("proc")], check=True)
            elif word == "COPY":
                copy(stages, rest.split())
            elif word == "RUN":
                stages[-1].step(rest.split("&&")[0])
                stages[-1].run("sh", "-c", rest, seconds=3000)
        image = stages[-1]
        image.step("the entry point, as the image's user")
        settings = dockerfile.environment(dockerfile.FROM_SOURCE)
        *_, user = dockerfile.arguments("USER", dockerfile.FROM_SOURCE)
        image.run("setpriv", f"--reuid={user}", "env", *map("=".join, settings.items()),
                  "/usr/local/bin/decreed", "--insecure", "--check-config")
        image.step("three nodes with TLS take a fourth")
        check_tls_cluster(Path(image.root))
        image.step("the services of compose.yaml")
        with cluster_in(Path(image.root)) as cluster:
            check_compose_cluster(cluster)
        image.step("passed")


if __name__ == "__main__":
    sys.exit(main())
