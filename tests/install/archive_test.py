"""The archive of scripts/package.sh works wherever it is unpacked, also with nothing but glibc.

DECREE_ARCHIVE names an archive to test instead of one of the current build."""
import functools
import os
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from archive_cluster import check_tls_cluster, chroot_command
from linked_programs import BOTH_LINK_ORDERS, PLUGIN, SOURCE, Project, block

GLIBC = ("libc.so.6", "libm.so.6", "libpthread.so.0", "libdl.so.2", "librt.so.1")


def output(*command):
    return subprocess.run(command, check=True, text=True, stdout=subprocess.PIPE,
                          timeout=600).stdout


@functools.cache
def runtime():
    """The symbols of glibc and the C++ runtime, of which a process has one copy."""
    paths = [output("g++", f"-print-file-name={name}").strip()
             for name in (*GLIBC, "libstdc++.so.6", "libgcc_s.so.1")]
    paths += re.findall(r"/\S+/ld-linux\S+", output("ldd", "/bin/sh"))
    return set(re.findall(r"(?m) ([^ @\n]+)(?:@.*)?$",
                          output("nm", "--dynamic", "--defined-only", *paths)))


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
        def commands(page, word):
            blocks = re.findall(r"(?ms)^```sh\n(.*?)^```", (SOURCE / "docs" / page).read_text())
            return next(text for text in blocks if word in text)

        (self.root / "user").mkdir()
        (self.root / "user/dist").symlink_to(self.root)
        script = commands("installation.md", "tar ") + commands("python.md", "pip ")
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

    def test_the_readmes_program_and_a_plugin_need_only_boost(self):
        hidden = [f"-DCMAKE_DISABLE_FIND_PACKAGE_{name}=ON" for name in ("RocksDB", "OpenSSL")]
        clang = shutil.which("clang++-22") or shutil.which("clang++")
        for compiler in filter(None, ("g++", clang)):
            project = Project(self.root / Path(compiler).name, self.prefix, PLUGIN)
            project.build(f"-DCMAKE_CXX_COMPILER={compiler}", *hidden)
            self.assertEqual(project.run("./app"), "hello\n")
            self.assertEqual(project.run("./load_plugin", "./libplugin.so"), "1\n2\n")

    def test_cmake_refuses_other_layouts_of_types(self):
        other_boost = self.root / "other-boost/boost/system"
        other_boost.mkdir(parents=True)
        (other_boost / "result.hpp").write_text(
            "namespace boost::system { template <class T, class E> struct result { T t[3]; }; }")
        for name, option, advice in (
                ("string", "-DCMAKE_CXX_FLAGS=-D_GLIBCXX_USE_CXX11_ABI=0", "default ABI"),
                ("debug", "-DCMAKE_CXX_FLAGS=-D_GLIBCXX_DEBUG", "default ABI"),
                ("boost", f"-DCMAKE_CXX_FLAGS=-I{self.root}/other-boost", "whose types differ"),
                ("none", "-DCMAKE_DISABLE_FIND_PACKAGE_Boost=ON", "Boost 1.81 or later")):
            project = Project(self.root / name, self.prefix)
            done = project.attempt(*project.configure_command(option))
            self.assertNotEqual(done.returncode, 0)
            self.assertIn(advice, " ".join(done.stdout.split()))

    def test_the_headers_refuse_the_debug_mode_of_libstdcxx(self):
        done = subprocess.run(["g++", "-std=c++20", "-D_GLIBCXX_DEBUG", "-M",
                               self.prefix / "include/decree/types.h"], capture_output=True)
        self.assertIn(b"build Decree from source", done.stderr)

    def test_a_program_shares_no_bundled_symbol_and_can_copy_its_rocksdb(self):
        project = Project(self.root / "migration", self.prefix,
                          block("docs/from-rocksdb.md", "cmake") + BOTH_LINK_ORDERS,
                          (SOURCE / "client/examples/from_rocksdb.cc").read_text()).build()
        for program, keys in (("./decree_last", "1"), ("./decree_first", "1000000")):
            project.run(program, keys)
            log = project.attempt("env", "LD_BIND_NOW=1", "LD_DEBUG=bindings", program).stdout
            bindings = re.findall(r"binding file (\S+) .* to (\S+) .*symbol `(\S+)'", log)
            self.assertGreater(len(bindings), 10_000)
            self.assertEqual([binding for binding in bindings if self.crosses(*binding)][:9], [])
        self.assertEqual(project.run("./app", "source", "copy"),
                         "copied and compared 1000000 keys\n")
        project.run("./decree_first", "--merge", "10")
        self.assertIn("error: ", project.attempt("./app", "source", "copy").stdout)

    def crosses(self, user, provider, symbol):
        """Whether the program and the archive share more than the API and the runtime."""
        if user.startswith(str(self.prefix)) == provider.startswith(str(self.prefix)):
            return False
        if provider.startswith(str(self.prefix)):
            return not ("libdecree" in provider and "decree" in symbol) and symbol not in runtime()
        return symbol not in runtime()

    def test_the_manual_has_no_dead_link(self):
        pages = list(self.prefix.rglob("*.md"))
        self.assertLessEqual({self.prefix / "README.md", self.prefix / "CHANGELOG.md"}, set(pages))
        targets = [(page.parent / link).resolve() for page in pages
                   for link in re.findall(r"\]\(([^)#:\s]+)[)#]", page.read_text())]
        self.assertGreater(len(targets), 200)
        self.assertEqual([target for target in targets
                          if not (target.exists() and target.is_relative_to(self.prefix))], [])

    def test_the_manuals_commands_install_the_service(self):
        unit = (self.prefix / "lib/systemd/system/decreed.service").read_text()
        self.assertIn("\nExecStart=decreed\n", unit)
        self.assertNotIn("=man:", unit)
        init = (self.prefix / "lib/systemd/system/decreed-init.service").read_text()
        self.assertIn("\nExecStart=decreed --init\n", init)
        manual = (SOURCE / "docs/installation.md").read_text()
        copied = re.findall(r"cp /opt/decree/(\S+)", manual)
        self.assertEqual([(self.prefix / name).is_file() for name in copied], [True] * 3)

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
