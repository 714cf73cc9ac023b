"""Builds outside projects that get Decree with FetchContent from a git URL, and runs them."""
import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

SOURCE = Path(__file__).resolve().parents[2]
BUILD = Path(os.environ["DECREE_BUILD"])
# The same path in every run, so that ccache recognises unchanged sources.
WORK = BUILD / "tests/install/fetch_content"
PROJECT = """cmake_minimum_required(VERSION 4.4)
project(outside LANGUAGES CXX)
include(FetchContent)
FetchContent_Declare(decree GIT_REPOSITORY {url} GIT_TAG main)
FetchContent_MakeAvailable(decree)
add_executable(app ${{decree_SOURCE_DIR}}/client/examples/{example}.cc)
target_link_libraries(app PRIVATE {library})
"""
CLIENT_LIBRARIES = {"libdecree_base.a", "libdecree_api.a", "libdecree_trust.a",
                    "libdecree_client.a"}


def run(*command):
    # With a base directory, checkouts in different places share ccache's results.
    subprocess.run(command, check=True, env={**os.environ, "CCACHE_BASEDIR": str(WORK)})


def without(*packages):
    return [f"-DCMAKE_DISABLE_FIND_PACKAGE_{package}=ON" for package in packages]


class FetchContentTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        """Commits the working tree to a new repository, so that local changes are tested too."""
        shutil.rmtree(WORK, ignore_errors=True)
        cls.addClassCleanup(shutil.rmtree, WORK)
        run("git", "init", "-q", "--bare", "-b", "main", WORK / "decree.git")
        git = ["git", "-C", SOURCE, "--git-dir", WORK / "decree.git", "--work-tree", SOURCE,
               "-c", "user.name=test", "-c", "user.email=test@localhost"]
        run(*git, "add", "CMakeLists.txt", "scripts", "kv", "consensus", "rebalance", "server",
            "client", "bench")
        run(*git, "commit", "-q", "--no-gpg-sign", "-m", "snapshot")

    def build(self, example, library, *options):
        """Builds the default target. Returns the names of Decree's libraries and programs."""
        shutil.rmtree(WORK / "build", ignore_errors=True)
        (WORK / "CMakeLists.txt").write_text(
            PROJECT.format(url=(WORK / "decree.git").as_uri(), example=example, library=library))
        run("cmake", "-S", WORK, "-B", WORK / "build", "-G", "Ninja", "--log-level=WARNING",
            f"-DCMAKE_CXX_COMPILER_LAUNCHER={shutil.which('ccache') or ''}", *options)
        run("ninja", "-C", WORK / "build", "-j2")
        return {path.name for pattern in ("**/libdecree*", "decree*")
                for path in (WORK / "build").glob(pattern)}


class ClientTest(FetchContentTest):
    def test_a_client_builds_only_the_client(self):
        missing = without("RocksDB", "spdlog", "CLI11", "tomlplusplus", "ZLIB")
        for options in ([], without("ZLIB"), missing, ["-DDECREE_CLIENT_ONLY=ON", *missing]):
            with self.subTest(options=options):
                self.assertEqual(self.build("use_client", "decree::client", *options),
                                 CLIENT_LIBRARIES)
                refused = subprocess.run([WORK / "build/app", "not-a-uri"], check=False)
                self.assertEqual(refused.returncode, 2)


class NodeTest(FetchContentTest):
    def test_three_embedded_nodes_move_a_shard(self):
        built = self.build("three_nodes", "decree::node",
                           *without("spdlog", "CLI11", "tomlplusplus"))
        self.assertIn("libdecree_node.a", built)
        self.assertFalse(built & {"decree", "decreed", "libdecree_cli.a", "libdecree_daemon.a"})
        with tempfile.TemporaryDirectory() as data:
            run(WORK / "build/app", data)


if __name__ == "__main__":
    unittest.main()
