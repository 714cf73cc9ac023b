"""Which files the linters see, and which packages install-deps.sh asks for."""
import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

SCRIPTS = Path(__file__).resolve().parents[2] / "scripts"


class InDirectory(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.root = Path(directory.name)

    def output(self, *command, **environment):
        return subprocess.run(command, cwd=self.root, check=True, text=True, capture_output=True,
                              env={**os.environ, **environment}).stdout


class NewFilesTest(InDirectory):
    def setUp(self):
        super().setUp()
        self.output("git", "init")
        self.commit(old="released\n")
        self.release = self.output("git", "rev-parse", "HEAD").strip()

    def commit(self, **files):
        for name, text in files.items():
            (self.root / name).write_text(text)
        self.output("git", "add", ".")
        self.output("git", "-c", "user.name=test", "-c", "user.email=test@localhost", "commit",
                    "-m", "change", GIT_CONFIG_GLOBAL=os.devnull)

    def new_files(self):
        return self.output(sys.executable, SCRIPTS / "lint/new_files.py", self.release).split()

    def test_a_moved_and_then_rewritten_file_stays_exempt(self):
        self.output("git", "mv", "old", "moved")
        self.assertEqual(self.new_files(), [])
        self.commit()
        self.commit(moved="entirely different\n", old="another file under the old name\n")
        self.assertEqual(self.new_files(), ["old"])

    def test_a_new_file_is_listed_before_its_commit_and_after_a_move(self):
        (self.root / "added").write_text("new\n")
        self.assertEqual(self.new_files(), ["added"])
        self.commit()
        self.output("git", "mv", "added", "moved")
        self.commit()
        self.assertEqual(self.new_files(), ["moved"])


class InstallDepsTest(InDirectory):
    def install(self, system, version, *options, dpkg_query="exit 1", during_apt=":"):
        """Runs the script against a mock apt. Returns its output and the arguments of apt-get."""
        record = 'echo "$@" >>calls'
        mocks = {"dpkg-query": dpkg_query, "id": "echo 0", "apt-get": f"{record}; {during_apt}",
                 "invoke-rc.d": record, "update-rc.d": record}
        for name, body in mocks.items():
            (self.root / name).write_text(f"#!/bin/sh\n{body}\n")
            (self.root / name).chmod(0o755)
        (self.root / "calls").write_text("")
        (self.root / "release").write_text(f"ID={system}\nVERSION_ID={version}\n")
        output = self.output(SCRIPTS / "install-deps.sh", *options, DECREE_OS_RELEASE="./release",
                             DECREE_POLICY_RC="./policy",
                             PATH=f"{self.root}:{os.environ['PATH']}")
        return output, set((self.root / "calls").read_text().split())

    def test_boost_is_named_by_release(self):
        self.assertIn("libboost-url1.81-dev", self.install("debian", 12)[1])
        self.assertIn("libboost-url-dev", self.install("debian", 13)[1])

    def test_the_demo_installs_no_test_tools(self):
        _, packages = self.install("debian", 12, "--demo")
        self.assertIn("librocksdb-dev", packages)
        self.assertFalse(packages & {"clang-19", "chromium", "libgtest-dev"})

    def test_the_released_options_still_install_the_tools_of_every_stage(self):
        self.assertIn("libclang-rt-19-dev", self.install("debian", 12)[1])
        self.assertLessEqual({"clang-19", "chromium", "doxygen", "debootstrap"},
                             self.install("debian", 12, "--tests")[1])
        self.assertNotIn("clang-19", self.install("debian", 12, "--quick")[1])

    def test_only_a_newly_installed_nginx_is_disabled(self):
        once_requested = "grep -q nginx calls && echo ii"
        _, calls = self.install("debian", 12, "--quick", dpkg_query=once_requested)
        self.assertLessEqual({"nginx", "stop", "disable"}, calls)
        _, calls = self.install("debian", 12, "--quick", dpkg_query='[ "$4" = nginx ] && echo ii')
        self.assertFalse(calls & {"nginx", "stop", "disable"})

    def test_promtool_is_installed_without_starting_prometheus(self):
        ask = ('for name in prometheus prometheus.service ssh; do ./policy --quiet $name start; '
               'echo $name=$? >>calls; done 2>/dev/null')
        _, calls = self.install("debian", 12, "--packaging", during_apt=ask,
                                dpkg_query="grep -q doxygen calls && echo ii")
        self.assertLessEqual({"prometheus=101", "prometheus.service=101", "ssh=0", "disable"},
                             calls)
        self.assertFalse((self.root / "policy").exists())
        self.assertIn("promtool", self.install("debian", 13, "--packaging")[1])

    def test_the_policy_of_the_system_is_left_alone(self):
        (self.root / "policy").write_text("its own")
        self.install("debian", 12, "--packaging")
        self.assertEqual((self.root / "policy").read_text(), "its own")

    def test_another_system_gets_a_list(self):
        output, packages = self.install("fedora", 41)
        self.assertIn("RocksDB 7.8 to 11", output)
        self.assertFalse(packages)


if __name__ == "__main__":
    unittest.main()
