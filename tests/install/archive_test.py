"""The archive of scripts/package.sh works wherever it is unpacked, also with nothing but glibc.

DECREE_ARCHIVE names an archive to test instead of one of the current build."""
import os
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from archive_cluster import check_tls_cluster, chroot_command

SOURCE = Path(__file__).resolve().parents[2]
GLIBC = ("libc.so.6", "libm.so.6", "libpthread.so.0", "libdl.so.2", "librt.so.1")


def output(*command):
    return subprocess.run(command, check=True, text=True, stdout=subprocess.PIPE,
                          timeout=600).stdout


class ArchiveTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.root = Path(cls.enterClassContext(tempfile.TemporaryDirectory())).resolve()
        if "DECREE_ARCHIVE" in os.environ:
            shutil.copy(os.environ["DECREE_ARCHIVE"], cls.root)
        else:
            print(output(sys.executable, SOURCE / "scripts/make_archive.py",
                         os.environ["DECREE_BUILD"], cls.root))
        [archive] = cls.root.glob("decree-*-linux-*.tar.gz")
        cls.prefix = cls.root / "opt/decree"
        cls.prefix.mkdir(parents=True)
        output("tar", "-xzf", archive, "-C", cls.prefix, "--strip-components=1")
        cls.program = cls.prefix / "bin/accounts"
        output("cc", SOURCE / "client/examples/c/accounts.c", f"-I{cls.prefix}/include",
               f"-L{cls.prefix}/lib", "-ldecree", "-Wl,-rpath,$ORIGIN/../lib", "-o", cls.program)

    def system_libraries(self):
        listing = output("ldd", self.prefix / "bin/decreed", self.prefix / "bin/decree")
        self.assertNotIn("not found", listing)
        return {Path(path) for path in re.findall(r"(/\S+) \(0x", listing)
                if not path.startswith(str(self.prefix))}

    def test_the_programs_take_only_glibc_from_the_system(self):
        for path in self.system_libraries():
            self.assertTrue(path.name in GLIBC or path.name.startswith("ld-linux"), path)

    def test_it_has_the_licences(self):
        self.assertEqual((self.prefix / "LICENSE").read_text(), (SOURCE / "LICENSE").read_text())
        names = " ".join(os.listdir(self.prefix / "share/licenses"))
        for library in ("rocksdb", "boost", "ssl", "xxhash", "cli11", "spdlog", "toml", "stdc"):
            self.assertIn(library, names)

    def test_a_program_that_loads_the_c_library_keeps_its_own_openssl(self):
        code = ("import ctypes, sys; ctypes.CDLL(sys.argv[1]); import ssl;"
                "ssl.create_default_context(); print(open('/proc/self/maps').read())")
        maps = output(sys.executable, "-c", code, self.prefix / "lib/libdecree.so.1")
        self.assertEqual(len(set(re.findall(r"/\S+/libssl\S+", maps))), 2)

    def test_the_manuals_commands_unpack_it_and_install_the_python_package(self):
        def block(page, word):
            blocks = re.findall(r"(?ms)^```sh\n(.*?)^```", (SOURCE / "docs" / page).read_text())
            return next(text for text in blocks if word in text)

        (self.root / "user").mkdir()
        (self.root / "user/dist").symlink_to(self.root)
        script = block("installation.md", "tar ") + block("python.md", "pip ")
        script += ".venv/bin/python -c 'import decree; print(decree.Client.__name__)'"
        printed = output("env", "-C", self.root / "user", "PIP_NO_INDEX=1", "bash", "-ec",
                         script.replace("x86_64", os.uname().machine))
        self.assertEqual(printed.split()[-1], "Client")

    def test_cmake_finds_the_c_library(self):
        build = self.root / "examples"
        output("cmake", "-S", SOURCE / "client/examples/c", "-B", build, "-G", "Ninja",
               f"-DCMAKE_PREFIX_PATH={self.prefix}")
        output("ninja", "-C", build)
        self.assertIn("alice has 70 left", output(build / "accounts", build / "data"))

    @unittest.skipUnless(os.geteuid() == 0, "chroot needs root")
    def test_a_root_with_only_glibc(self):
        system = self.system_libraries()
        [folder] = [path.parent for path in system if path.name == "libc.so.6"]
        for path in system | {folder / name for name in GLIBC}:
            copy = self.root / path.relative_to("/")
            copy.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(path, copy)
        check_tls_cluster(self.root)
        printed = output(*chroot_command(self.root), "/opt/decree/bin/accounts", "/store")
        self.assertIn("alice has 70 left", printed)


if __name__ == "__main__":
    unittest.main()
