"""Installs the C library and uses it from C and from Python, embedded and over the network."""
import os
import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from installed_daemon import Daemon

SOURCE = Path(__file__).resolve().parents[2]
EXAMPLES = SOURCE / "client/examples/c"
C99 = ["cc", "-std=c99", "-Wall", "-Wextra", "-Wpedantic", "-Wstrict-prototypes", "-Werror"]
OUTPUT = """opening bob again: precondition_failed
alice has 100
alice has 70 left
account/bob = 30
account/alice = 70
"""


def output(*command, **options):
    return subprocess.run(command, check=True, text=True, stdout=subprocess.PIPE, timeout=300,
                          **options).stdout


class CLibraryTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.work = Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="decree-c.")))
        cls.prefix = cls.work / "prefix"
        cls.install("decree_c", "decree_c_dev")
        [pc_file] = cls.prefix.rglob("decree.pc")
        environment = {**os.environ, "PKG_CONFIG_PATH": str(pc_file.parent)}
        cls.flags = output("pkg-config", "--cflags", "--libs", "decree", env=environment).split()
        libdir = output("pkg-config", "--variable=libdir", "decree", env=environment).strip()
        cls.library = Path(libdir) / "libdecree.so"
        cls.environment = {**os.environ, "LD_LIBRARY_PATH": libdir}
        output(*C99, EXAMPLES / "accounts.c", *cls.flags, "-o", cls.work / "accounts")
        cls.examples = [[cls.work / "accounts"], [sys.executable, EXAMPLES / "accounts.py"]]

    @classmethod
    def install(cls, *components):
        for component in components:
            output("cmake", "--install", os.environ["DECREE_BUILD"], "--prefix", cls.prefix,
                   "--component", component)

    def expect_examples_work(self, target):
        for example in self.examples:
            with self.subTest(example=example):
                self.assertEqual(output(*example, target, env=self.environment), OUTPUT)

    def test_the_examples_share_an_embedded_store(self):
        self.expect_examples_work(self.work / "embedded")

    def test_the_examples_use_a_daemon(self):
        self.install("decree_server")
        with Daemon(self.prefix, self.work) as daemon:
            self.expect_examples_work(daemon.uri + "/?timeout=30s")

    def test_the_examples_report_a_bad_uri(self):
        for example in self.examples:
            done = subprocess.run([*example, "wrong://"], check=False, text=True, timeout=60,
                                  stderr=subprocess.PIPE, env=self.environment)
            self.assertEqual(done.returncode, 1)
            self.assertRegex(done.stderr, "^invalid_argument: ")

    def test_a_cmake_project_needs_only_a_c_compiler(self):
        self.install("decree_client")
        build = self.work / "cmake"
        output("cmake", "-S", EXAMPLES, "-B", build, "-G", "Ninja",
               f"-DCMAKE_PREFIX_PATH={self.prefix}")
        output("ninja", "-C", build)
        self.assertEqual(output(build / "accounts", build / "data"), OUTPUT)

    def test_the_programs_in_the_manual_work(self):
        manual = (SOURCE / "docs/c-api.md").read_text()
        folder = self.work / "manual-run"
        folder.mkdir()
        printed = []
        for program in re.findall(r"(?ms)^```c\n(#include.*?)^```", manual):
            output(*C99, "-x", "c", "-", *self.flags, "-o", self.work / "manual", input=program)
            printed.append(output(self.work / "manual", cwd=folder, env=self.environment))
        self.assertEqual(printed, ["Oslo\n"])

    def test_exports_exactly_the_functions_of_the_header(self):
        header = re.sub(r"//.*", "", (self.prefix / "include/decree/c.h").read_text())
        symbols = output("nm", "--dynamic", "--defined-only", "--format=just-symbols", self.library)
        exported = {symbol.partition("@")[0] for symbol in symbols.split()} - {"DECREE_1"}
        self.assertIn("decree_open", exported)
        self.assertEqual(exported, set(re.findall(r"\b(decree_\w+)\(", header)))

    def test_has_a_soname(self):
        self.assertRegex(output("readelf", "--dynamic", self.library),
                         r"\(SONAME\).*\[libdecree\.so\.1\]")


if __name__ == "__main__":
    unittest.main()
