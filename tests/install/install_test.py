#!/usr/bin/env python3
"""Installs Decree to a fresh prefix, builds the examples outside the tree and runs them."""
import argparse
import os
import re
import shutil
import subprocess
import sys
import tempfile

import applications
from installed_daemon import Daemon


OUTER = """cmake_minimum_required(VERSION 4.4)
project(outer LANGUAGES CXX)
add_subdirectory({source} decree)
add_executable(app app.cc)
target_link_libraries(app PRIVATE decree::client)
add_executable(with_node app.cc)
target_link_libraries(with_node PRIVATE decree::node)
add_library(plugin MODULE app.cc)
target_link_libraries(plugin PRIVATE decree::node)
"""
SHARED = """cmake_minimum_required(VERSION 4.4)
project(shared LANGUAGES CXX)
foreach(version 0.1 0.2 0.3 0.4 0.5)
  find_package(decree ${{version}} REQUIRED COMPONENTS client_shared)
endforeach()
add_executable(app app.cc)
target_link_libraries(app PRIVATE decree::client_shared)
"""


def run(*command, **options):
    print("+", " ".join(command), flush=True)
    subprocess.run(command, check=True, timeout=600, **options)


class Install:
    def __init__(self, build, source, work):
        self.build, self.source, self.work = build, source, work
        self.prefix = os.path.join(work, "prefix")

    def install(self, component):
        run("cmake", "--install", self.build, "--prefix", self.prefix, "--component", component,
            stdout=subprocess.DEVNULL)

    def configure(self, name, lists):
        """A project of somebody's own, with an example as its program."""
        folder = os.path.join(self.work, name)
        os.mkdir(folder)
        shutil.copy(os.path.join(self.source, "client/examples/use_client.cc"),
                    os.path.join(folder, "app.cc"))
        with open(os.path.join(folder, "CMakeLists.txt"), "w", encoding="utf-8") as file:
            file.write(lists.format(source=self.source))
        run("cmake", "-S", folder, "-B", folder, "-G", "Ninja",
            f"-DCMAKE_PREFIX_PATH={self.prefix}", *self.same_compiler(), stdout=subprocess.DEVNULL)
        return folder

    def check_subproject(self):
        """Inside another project: all is there to link a program, and what includes Decree
        compiles. The libraries themselves have been built, and are not again."""
        folder = self.configure("outer", OUTER)
        run("ninja", "-C", folder, "-n", "app", "with_node", stdout=subprocess.DEVNULL)
        commands = subprocess.check_output(["ninja", "-C", folder, "-t", "commands", "plugin"])
        if b"librocksdb.so" not in commands.splitlines()[-1]:
            sys.exit("a shared library does not link the shared RocksDB")
        run("ninja", "-C", folder, "CMakeFiles/app.dir/app.cc.o")
        with open(os.path.join(folder, "CMakeCache.txt"), encoding="utf-8") as cache:
            if "DECREE_TESTS:BOOL=OFF" not in cache.read():
                sys.exit("Decree's tests are built inside other projects")

    def build_examples(self, name, *options):
        folder = os.path.join(self.work, name)
        run("cmake", "-S", os.path.join(self.source, "client/examples"), "-B", folder,
            "-G", "Ninja", f"-DCMAKE_PREFIX_PATH={self.prefix}", *self.same_compiler(), *options,
            stdout=subprocess.DEVNULL)
        run("ninja", "-C", folder, "-j2")
        return folder

    def same_compiler(self):
        """What the libraries were built with, sanitizers included."""
        wanted = ("CMAKE_CXX_COMPILER:", "DECREE_SANITIZE:")
        with open(os.path.join(self.build, "CMakeCache.txt"), encoding="utf-8") as cache:
            found = dict(line.rstrip("\n").split("=", 1) for line in cache
                         if line.startswith(wanted))
        values = {key.split(":")[0]: value for key, value in found.items()}
        yield f"-DCMAKE_CXX_COMPILER={values['CMAKE_CXX_COMPILER']}"
        if values.get("DECREE_SANITIZE"):
            yield f"-DCMAKE_CXX_FLAGS=-fsanitize={values['DECREE_SANITIZE']},undefined"

    def check_manual(self):
        """decreed(8), written by hand, has exactly the options that decreed has."""
        for name in ("man/man1/decree.1", "bash-completion/completions/decree",
                     "zsh/vendor-completions/_decree"):
            if os.path.getsize(os.path.join(self.prefix, "share", name)) == 0:
                sys.exit(f"{name} is empty")
        with open(os.path.join(self.prefix, "share/man/man8/decreed.8"), encoding="utf-8") as page:
            told = set(re.findall(r"--[a-z-]+[a-z]", page.read().replace("\\-", "-")))
        says = subprocess.run([os.path.join(self.prefix, "bin/decreed"), "--help"], check=True,
                              stdout=subprocess.PIPE, text=True)
        there = set(re.findall(r"--[a-z-]+[a-z]", says.stdout))
        if told != there:
            sys.exit(f"decreed.8 and --help differ in {sorted(told ^ there)}")

    def pkg_config(self):
        """A static client built by hand from what pkg-config says."""
        environment = dict(os.environ)
        for lib in ("lib", "lib64"):
            folder = os.path.join(self.prefix, lib, "pkgconfig")
            if os.path.isdir(folder):
                environment["PKG_CONFIG_PATH"] = folder
        answer = subprocess.run(["pkg-config", "--static", "--cflags", "--libs", "decree-client"],
                                check=True, stdout=subprocess.PIPE, env=environment, text=True)
        options = list(self.same_compiler())
        compiler = options[0].split("=", 1)[1]
        extra = [option.split("=", 1)[1] for option in options[1:]]
        extra = extra[0].split() if extra else []
        program = os.path.join(self.work, "by_hand")
        run(compiler, "-std=c++20", *extra,
            os.path.join(self.source, "client/examples/use_client.cc"), "-o", program,
            *answer.stdout.split())
        return program


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", required=True)
    parser.add_argument("--source", required=True)
    args = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="decree-install.") as work:
        # ccache compiles each example once, instead of once per project and run.
        os.environ.update(CMAKE_CXX_COMPILER_LAUNCHER=shutil.which("ccache") or "",
                          CCACHE_BASEDIR=work)
        tree = Install(args.build, args.source, work)
        tree.install("decree_client")
        clients = [os.path.join(tree.build_examples("client-only", "-DDECREE_EXAMPLES_NODE=OFF",
                                                    "-DCMAKE_DISABLE_FIND_PACKAGE_RocksDB=ON"),
                                "use_client"),
                   tree.pkg_config()]
        for component in ("library", "library_dev", "node", "server", "tools"):
            tree.install("decree_" + component)
        tree.check_manual()
        tree.check_subproject()
        shared = tree.configure("shared", SHARED)
        run("ninja", "-C", shared)
        clients.append(os.path.join(shared, "app"))
        examples = tree.build_examples("all")
        clients += [os.path.join(examples, name)
                    for name in ("use_client", "async_client", "leader_lock", "work_queue")]
        run(os.path.join(examples, "three_nodes"), os.path.join(work, "three"))
        run(os.path.join(examples, "auto_shards"), os.path.join(work, "auto"))
        run(os.path.join(examples, "bank_transfer"), os.path.join(work, "bank"))
        applications.check_identical_programs(args.build, examples)
        applications.check_seats(args.build, examples)
        for _ in range(2):  # a new store, and the same one again
            run(os.path.join(examples, "embed_node"), os.path.join(work, "embedded"))
        with Daemon(tree.prefix, work) as daemon:
            for client in clients:
                run(client, daemon.uri)
            run(os.path.join(args.source, "client/examples/http.sh"), daemon.http)
        if subprocess.run([clients[0], "http://wrong"], stderr=subprocess.DEVNULL,
                          check=False).returncode != 2:
            sys.exit("a bad URI should have been refused")
    print("installed, built and run")


if __name__ == "__main__":
    main()
