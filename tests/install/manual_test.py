"""Builds and runs the C++ code of the manual against a full `cmake --install`.

A comment after a line with std::cout shows what that line prints."""
import os
import re
import subprocess
import tempfile
import unittest
from pathlib import Path

from installed_daemon import Daemon
from linked_programs import PLUGIN, Project, block

SOURCE = Path(__file__).resolve().parents[2]
PLACE = "  // Each of the following examples can go here.\n"


def blocks(page):
    return re.findall(r"(?ms)^```cpp\n(.*?)^```", (SOURCE / page).read_text())


class ManualTest(unittest.TestCase):
    def setUp(self):
        self.work = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.run_here("cmake", "--install", os.environ["DECREE_BUILD"], "--prefix", "prefix")
        (self.work / "CMakeLists.txt").write_text(block("docs/cpp.md", "cmake"))

    def run_here(self, *command, directory="."):
        (self.work / directory).mkdir(exist_ok=True)
        done = subprocess.run(command, cwd=self.work / directory, text=True, capture_output=True,
                              timeout=600)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout.splitlines()

    def build(self, program):
        (self.work / "main.cc").write_text(program)
        self.run_here("cmake", "-G", "Ninja", ".", f"-DCMAKE_PREFIX_PATH={self.work}/prefix")
        self.run_here("ninja")
        return self.work / "app"

    def test_the_readme_and_a_plugin(self):
        project = Project(self.work / "readme", self.work / "prefix", PLUGIN).build()
        self.assertEqual(project.run("./app"), "hello\n")
        self.assertEqual(project.run("./load_plugin", "./libplugin.so"), "1\n2\n")

    def test_each_example_prints_what_it_shows(self):
        program, *others = blocks("docs/cpp.md")
        self.assertIn(PLACE, program)
        # Those that set options have no effect here: applications.py runs such clusters.
        cases = "".join(f"if (std::stoi(arguments[1]) == {number}) {{\n{code}}}\n"
                        for number, code in enumerate(others))
        with Daemon(self.work / "prefix", self.work) as daemon:
            text = program.replace("main()", "main(int, char** arguments)").replace(PLACE, cases)
            app = self.build(re.sub(r"decree://[\d.:,]+", daemon.uri, text))
            for number, code in enumerate(others):
                with self.subTest(code):
                    self.assertEqual(self.run_here(app, str(number), directory=str(number)),
                                     re.findall(r"std::cout.*  // (.*)", program + code))
        self.assertGreaterEqual(len(others), 10)


if __name__ == "__main__":
    unittest.main()
