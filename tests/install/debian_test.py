#!/usr/bin/env python3
"""Installs the packages on a clean Debian 12, as server/packaging/Dockerfile does, uses them there,
and purges them. Status 77, skipped: not root, no debootstrap, or no mirror in reach."""
import argparse
import glob
import json
import os
import shutil
import subprocess
import sys
import tempfile
import time

import dockerfile
from debian_root import PATH, Machine, require_mirror

EXAMPLE = "client/examples/use_client.cc"
TOOLS = "/opt/tools"


def install(machine, packages):
    """By the instructions of the Dockerfile; then what a developer needs."""
    for rest in dockerfile.arguments("COPY"):
        *patterns, target = rest.split()
        for pattern in patterns:
            for package in glob.glob(os.path.join(packages, pattern)):
                shutil.copy(package, machine.path(target))
    for command in dockerfile.arguments("RUN"):
        machine.step(command.split(" && ")[0])
        machine.run("sh", "-c", command)
    machine.step("libdecree-dev, systemd")
    for package in glob.glob(os.path.join(packages, "libdecree*.deb")):
        shutil.copy(package, machine.path("tmp"))
    machine.run("sh", "-c", "apt-get update && apt-get install -y --no-install-recommends "
                "/tmp/libdecree*.deb libc6-dev make pkg-config systemd && rm /tmp/*.deb")
    machine.step("g++, cmake")
    machine.add_micromamba()
    machine.run("micromamba", "create", "-y", "-p", TOOLS, "-c", "conda-forge",
                "gxx_impl_linux-64=16", "cmake=4.4")
    with open(machine.path("usr/bin/g++"), "w", encoding="utf-8") as file:
        file.write(f'#!/bin/sh\nexec {TOOLS}/bin/*-g++ --sysroot=/ '
                   f'-Wl,-rpath,{TOOLS}/lib/gcc "$@"\n')
    os.chmod(machine.path("usr/bin/g++"), 0o755)
    os.symlink(f"{TOOLS}/bin/cmake", machine.path("usr/bin/cmake"))
    os.symlink("../libstdc++.so.6", machine.path(f"{TOOLS}/lib/gcc/libstdc++.so.6"))


def follow_the_guide(machine, source, packages):
    """What deployment.md says, on packages that are there already; nothing can be started here."""
    machine.step("the guide")
    shutil.copytree(packages, machine.path("root/build/packages"),
                    ignore=shutil.ignore_patterns("_CPack*"))
    with open(os.path.join(source, "docs/deployment.md"), encoding="utf-8") as file:
        section = file.read().partition("\n## Debian packages\n")[2]
    lines = section.partition("```sh\n")[2].partition("```")[0].splitlines()
    for line in lines:
        if "cpack" not in line:
            machine.run("sh", "-c", "cd /root && " + line.replace(" --now", ""))
    if len(lines) != 4 or not machine.run("systemctl", "is-enabled", "decreed").startswith("enabl"):
        sys.exit(f"decreed is no service after {lines}")
    shutil.rmtree(machine.path("root/build"))


class Daemon:
    """decreed as in the container, but on loopback and ports of the kernel's choice."""

    def __init__(self, machine):
        [user] = dockerfile.arguments("USER")
        [home] = dockerfile.arguments("VOLUME")
        self.ports_file = machine.path(home + "/ports.json")
        settings = {name: value for name, value in dockerfile.environment().items()
                    if name == "DECREE_DATA"}
        settings.update(PATH=PATH, DECREE_LISTEN="127.0.0.1:0", DECREE_HTTP="127.0.0.1:0",
                        DECREE_SHARDS="4", DECREE_PORTS_FILE=home + "/ports.json")
        [entry] = dockerfile.arguments("ENTRYPOINT")
        self.process = subprocess.Popen(
            ["chroot", f"--userspec={user}", machine.root, *json.loads(entry)], env=settings)

    def __enter__(self):
        deadline = time.monotonic() + 60
        while not os.path.exists(self.ports_file):
            if self.process.poll() is not None or time.monotonic() > deadline:
                self.__exit__()
                sys.exit("the installed decreed did not start")
            time.sleep(0.02)
        with open(self.ports_file, encoding="utf-8") as file:
            return json.load(file)

    def __exit__(self, *_):
        self.process.terminate()
        try:
            status = self.process.wait(30)
        except subprocess.TimeoutExpired:
            self.process.kill()
            status = self.process.wait()
        if status != 0:
            sys.exit(f"decreed ended with {status}")


def use(machine, source):
    machine.step("a program is compiled")
    shutil.copy(os.path.join(source, EXAMPLE), machine.path("tmp/program.cc"))
    machine.run("sh", "-c", "g++ -std=c++20 /tmp/program.cc -o /tmp/program "
                "$(pkg-config --cflags --libs decree-client)")
    machine.step("one that embeds a node")
    shutil.copytree(os.path.join(source, "client/examples"), machine.path("tmp/examples"))
    machine.run("sh", "-c", "cmake -S /tmp/examples -B /tmp/built && "
                "cmake --build /tmp/built --target embed_node && /tmp/built/embed_node /tmp/data")
    shutil.rmtree(machine.path("tmp/examples"))  # The purge must leave no file named after Decree.
    machine.step("decreed serves")
    with Daemon(machine) as ports:
        endpoint = f"127.0.0.1:{ports['rpc']}"
        machine.run("decree", "--endpoints", endpoint, "put", "k", "installed")
        if machine.run("decree", "--endpoints", endpoint, "get", "k").strip() != "installed":
            sys.exit("what was put is not there")
        machine.run("curl", "-fsS", f"http://127.0.0.1:{ports['http']}/readyz")
        machine.run("/tmp/program", f"decree://{endpoint}")


def verify_unit(machine):
    said = machine.run("systemd-analyze", "verify", "--man=no", "decreed.service",
                       "decreed-init.service").strip()
    if said:
        sys.exit(f"systemd-analyze: {said}")


def purge(machine):
    """Nothing that is called after Decree stays but the data, and who owns it."""
    machine.step("purge")
    machine.run("sh", "-c", "apt-get purge -y '^(lib)?decree.*'")
    left = [path for path in machine.run("find", "/", "-xdev", "-name", "*decree*").split()
            if not path.startswith("/var/lib/decree/")]
    if left != ["/var/lib/decree"]:
        sys.exit(f"after the purge there is {left}")
    if not os.listdir(machine.path("var/lib/decree/data")):
        sys.exit("the purge took the data")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", required=True)
    parser.add_argument("--source", required=True)
    args = parser.parse_args()
    url = require_mirror()
    machine = Machine(tempfile.mkdtemp(prefix="debian.", dir=os.path.realpath(args.build)), url)
    try:
        machine.bootstrap()
        install(machine, os.path.join(args.build, "packages"))
        follow_the_guide(machine, args.source, os.path.join(args.build, "packages"))
        verify_unit(machine)
        use(machine, args.source)
        purge(machine)
        machine.step("installed, run and purged")
    finally:
        machine.remove()


if __name__ == "__main__":
    main()
