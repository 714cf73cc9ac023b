"""The build refuses static objects with destructors: check_statics_test.py CMAKE COMPILER."""
import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
CMAKE, COMPILER = sys.argv[1:3]

ACCEPTED = """
struct Owner { ~Owner(); int* p = nullptr; };
int Compute();
const Owner& Leaked() { static const auto* const leaked = new Owner; return *leaked; }
int Trivial() { static int once = Compute(); thread_local int count; return once + ++count; }
namespace std { static Owner __ioinit; }  // allowed, and must not hide its neighbours
"""
REFUSED = {
    "global": "Owner global;",
    "(anonymous namespace)::hidden": "namespace { const Owner hidden; }",
    "array": "static Owner array[3];",
    "Local()::local": "Owner& Local() { static Owner local; return local; }",
    "Inlined()::inlined": "inline Owner& Inlined() { static Owner inlined; return inlined; }\n"
                          "Owner& Caller() { return Inlined(); }",
    "Holder<int>::member": "template <class> struct Holder { static inline Owner member; };\n"
                           "Owner& Member() { return Holder<int>::member; }",
    "per_thread": "thread_local Owner per_thread;",
    "Cache()::cache": "Owner& Cache() { thread_local Owner cache; return cache; }",
}
ALL = ACCEPTED + "\n".join(REFUSED.values())
PROJECT = f"""
cmake_minimum_required(VERSION 4.4)
project(sample CXX)
set(DECREE_CLIENT_ONLY ON)
set(DECREE_PYTHON "{sys.executable}")
include("{ROOT}/scripts/cmake/decree.cmake")
decree_library(sample SOURCES sample.cc)
"""


class CheckStaticsTest(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.source = self.folder / "sample.cc"

    def refused_by(self, *command: str | Path) -> set[str]:
        done = subprocess.run(command, cwd=self.folder, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, check=False)
        names = set(re.findall(r"error: destroyed at exit: (.*)", done.stdout))
        self.assertEqual(done.returncode != 0, bool(names), done.stdout)
        return names

    def refused_in(self, code: str, flags: str) -> set[str]:
        self.source.write_text(code)
        subprocess.run([COMPILER, "-std=c++23", "-fPIC", *flags.split(), "-c", self.source],
                       cwd=self.folder, check=True)
        return self.refused_by(sys.executable, ROOT / "scripts/check_statics.py", "sample.o")

    def test_names_exactly_the_objects_with_destructors(self) -> None:
        for flags in ("-O0 -g", "-O1", "-O3", "-O2 -ffunction-sections -fdata-sections -fno-plt"):
            with self.subTest(flags):
                self.assertEqual(self.refused_in(ALL, flags), set(REFUSED))

    def test_accepts_an_object_that_is_only_initialized_beside_an_allowed_one(self) -> None:
        code = "#include <iostream>\nint Compute();\nint plain = Compute();\n"
        self.assertEqual(self.refused_in(code, "-O0 -g"), set())
        refused = "struct Owner { ~Owner(); };\nOwner global;"
        self.assertEqual(self.refused_in(code + refused, "-O0"), {"global"})

    def test_accepts_instrumented_code(self) -> None:
        for flags in ("-flto", "--coverage", "-fsanitize=address,undefined", "-fsanitize=thread"):
            with self.subTest(flags):
                self.assertEqual(self.refused_in(ACCEPTED, "-O1 " + flags), set())

    def test_reads_more_sections_than_16_bits_count(self) -> None:
        filler = r'asm(".macro add_one\n.pushsection s\\@\n.popsection\n.endm\n' \
                 r'.rept 66000\nadd_one\n.endr");'
        self.assertEqual(self.refused_in(filler + ALL, "-O0"), set(REFUSED))

    def test_a_library_does_not_build_until_the_object_is_gone(self) -> None:
        (self.folder / "CMakeLists.txt").write_text(PROJECT)
        self.source.write_text(ACCEPTED + REFUSED["global"])
        self.refused_by(CMAKE, "-GNinja", "-Bbuild", f"-DCMAKE_CXX_COMPILER={COMPILER}",
                        "-DDECREE_WERROR=ON")
        build = (CMAKE, "--build", "build")
        for _ in range(2):
            self.assertEqual(self.refused_by(*build), {"global"})
        self.source.write_text(ACCEPTED)
        self.assertEqual(self.refused_by(*build), set())
        # As inside another project, whose compiler and Boost may be unknown to the check.
        self.source.write_text(ALL)
        self.refused_by(CMAKE, "-Bbuild", "-DDECREE_WERROR=OFF")
        self.assertEqual(self.refused_by(*build), set())


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
