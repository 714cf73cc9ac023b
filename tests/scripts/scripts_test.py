"""Which files the linters see and skip, what CI reports, and which packages are installed."""
import os
import shutil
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


def write_program(path, body):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(f"#!/bin/sh\n{body}\n")
    path.chmod(0o755)


class LintCacheTest(InDirectory):
    def lint(self, checkout, header="1", configuration="1", version="1", status=0, source="a.cc",
             analyze_tests=""):
        """Lints a source that includes a.h with mocks. Returns clang-tidy's arguments if it ran."""
        root = self.root.resolve() / checkout
        shutil.copytree(SCRIPTS / "lint", root / "scripts/lint", dirs_exist_ok=True)
        for name, text in {"a.cc": "", "a.h": header, ".clang-tidy": configuration,
                           "compile_commands.json": "[]"}.items():
            (root / name).write_text(text)
        write_program(root / "clang++-22", f"echo a.o: {root}/a.cc {root}/a.h")
        write_program(root / "clang-tidy-22",
                      f'[ "$1" != --version ] || exec echo {version}; echo "$@"; exit {status}')
        done = subprocess.run(
            [sys.executable, "scripts/lint/clang_tidy.py", ".", self.root / "cache", "1", source],
            cwd=root, text=True, capture_output=True, check=False,
            env={**os.environ, "PATH": f"{root}:{os.environ['PATH']}",
                 "DECREE_ANALYZE_TESTS": analyze_tests})
        self.assertEqual(done.returncode, status, done.stderr)
        return done.stdout

    def test_checkouts_share_a_result_until_an_input_changes(self):
        self.assertTrue(self.lint("first"))
        self.assertFalse(self.lint("second"))
        for changed in ("header", "configuration", "version"):
            self.assertTrue(self.lint("second", **{changed: "2"}), changed)

    def test_only_tests_skip_the_analyzer_and_their_result_does_not_stand_for_it(self):
        self.assertNotIn("--checks", self.lint("first"))
        self.assertIn("--checks=-clang-analyzer-* ", self.lint("first", source="tests/a.cc"))
        analyzed = self.lint("first", source="tests/a.cc", analyze_tests="1")
        self.assertTrue(analyzed)
        self.assertNotIn("--checks", analyzed)

    def test_a_finding_is_reported_again(self):
        for _ in range(2):
            self.assertTrue(self.lint("first", status=1))


class CiTest(InDirectory):
    def run_ci(self, test_script, lint_script="true"):
        (self.root / ".ci").mkdir()
        shutil.copy(SCRIPTS.parent / ".ci/run", self.root / ".ci")
        write_program(self.root / "scripts/test.sh", test_script)
        write_program(self.root / "scripts/lint.sh", lint_script)
        write_program(self.root / "scripts/install-deps.sh", "true")
        return subprocess.run([self.root / ".ci/run"], text=True, capture_output=True, check=False)

    def test_the_last_lines_name_each_failed_stage_and_test(self):
        done = self.run_ci("""case $1 in
            "") echo '[  FAILED  ] LogTest.Syncs (3 ms)'; echo '[  FAILED  ] LogTest.Syncs'
                echo '[  FAILED  ] 1 test, listed below:'
                printf '\\t  4 - store_test (Failed)\\n'; exit 8 ;;
            --tsan-share) echo '[FAILED] placement/moves.drain (2.0 s): too late'; seq 99; exit 1 ;;
            esac""")
        self.assertEqual(done.returncode, 1)
        self.assertEqual(done.stdout.splitlines()[-5:], [
            "FAILED stage: tests", "  LogTest.Syncs", "  store_test (Failed)",
            "FAILED stage: tsan", "  placement/moves.drain (2.0 s): too late"])

    def test_it_waits_for_the_linters(self):
        done = self.run_ci("true", "sleep 0.3; echo 'FAILED: mypy'; exit 1")
        self.assertEqual((done.returncode, done.stdout.splitlines()[-2:]),
                         (1, ["FAILED stage: lint", "  mypy"]))

    def test_it_passes_if_every_stage_does(self):
        done = self.run_ci("true")
        self.assertEqual((done.returncode, done.stdout.splitlines()[-1]), (0, "CI passed"))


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
        self.assertFalse(packages & {"clang-22", "chromium", "libgtest-dev"})

    def test_the_released_options_still_install_the_tools_of_every_stage(self):
        self.assertIn("libclang-rt-22-dev", self.install("debian", 12)[1])
        self.assertLessEqual({"clang-22", "chromium", "doxygen", "debootstrap"},
                             self.install("debian", 12, "--tests")[1])
        self.assertNotIn("clang-22", self.install("debian", 12, "--quick")[1])

    def test_go_is_installed_for_the_tests_and_the_linters_only(self):
        for option, wanted in (("--quick", True), ("--lint", True), ("--release", False)):
            self.assertEqual("golang-go" in self.install("debian", 12, option)[1], wanted, option)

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

    def test_a_tool_that_is_too_old_is_named_before_anything_is_installed(self):
        for tool, says, found in (("g++", "echo 'g++ (Debian 12.2.0-14) 12.2.0'", "12.2.0"),
                                  ("cmake", "echo cmake version 4.3.10", "4.3.10"),
                                  ("node", "echo v18.19.0", "18.19.0"),
                                  ("node", "exit 127", "none")):
            folder = self.root / (tool + found)
            folder.mkdir()
            write_program(folder / tool, says)
            write_program(folder / "apt-get", "exit 1")
            (folder / "release").write_text("ID=debian\nVERSION_ID=12\n")
            done = subprocess.run([SCRIPTS / "install-deps.sh", "--quick"], check=False, text=True,
                                  capture_output=True,
                                  env={"PATH": f"{folder}:{os.environ['PATH']}",
                                       "DECREE_OS_RELEASE": str(folder / "release")})
            self.assertEqual((done.returncode, done.stdout), (1, ""))
            self.assertIn(f"needs {tool} ", done.stderr)
            self.assertIn(f"PATH has {found}\n", done.stderr)

    def test_another_system_gets_a_list(self):
        output, packages = self.install("fedora", 41)
        self.assertIn("RocksDB 7.8 to 11", output)
        self.assertFalse(packages)


if __name__ == "__main__":
    unittest.main()
