"""An embedded store inside C and Python programs that fork, exec, take signals and set a locale.

Each Python case runs in a process of its own: host_program_test.py --case NAME, in an empty folder.
"""
import contextlib
import ctypes
import glob
import locale
import multiprocessing
import os
import re
import signal
import socket
import subprocess
import sys
import tempfile
import unittest
import urllib.request
from pathlib import Path

SOURCE = Path(__file__).resolve().parents[2]
FORKING = multiprocessing.get_context("fork")


def open_store(directory, *settings):
    import accounts
    store = accounts.Store.__new__(accounts.Store)
    store.db = ctypes.c_void_p()
    words = (ctypes.c_char_p * (len(settings) + 2))(b"shards=2", *map(str.encode, settings), None)
    accounts.call(accounts.lib.decree_open, directory.encode(), words, ctypes.byref(store.db))
    return store


def error_of(function, *arguments):
    import accounts
    try:
        function(*arguments)
    except accounts.DecreeError as error:
        return str(error)
    return "no error"


@contextlib.contextmanager
def reserved_port():
    """The port is bound without listening, so the kernel does not assign it again."""
    with socket.socket() as holder:
        holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        holder.bind(("127.0.0.1", 0))
        yield holder.getsockname()[1]


def connect(port):
    import accounts
    return accounts.Store(f"decree://127.0.0.1:{port}/?timeout=30s")


def descriptors_of(pid):
    targets = []
    for link in glob.glob(f"/proc/{pid}/fd/*"):
        with contextlib.suppress(FileNotFoundError):
            if int(os.path.basename(link)) > 2:
                targets.append(os.readlink(link))
    return targets


def case_a_worker_gets_errors_from_inherited_handles_and_can_connect():
    with reserved_port() as port:
        store = open_store("data", f"listen=127.0.0.1:{port}")
    client = connect(port)
    client.put(b"k", b"parent")

    def work():
        for handle in (store, client):
            assert "inherited through fork" in error_of(handle.get, b"k")
            assert "inherited through fork" in error_of(handle.put, b"k", b"v")
            handle.close()
        assert "spawn" in error_of(open_store, "own")
        connect(port).put(b"k", b"child")

    child = FORKING.Process(target=work, daemon=True)
    child.start()
    child.join(60)
    assert child.exitcode == 0, child.exitcode
    assert client.get(b"k").value == b"child"


def case_a_child_holds_neither_lock_nor_socket():
    with reserved_port() as port:
        store = open_store("data", f"listen=127.0.0.1:{port}")
    client = connect(port)
    client.put(b"k", b"v")
    started = FORKING.Event()
    child = FORKING.Process(target=lambda: (started.set(), signal.pause()), daemon=True)
    child.start()
    assert started.wait(60)
    held = [name for name in descriptors_of(child.pid) if re.search("socket:|data/LOCK$", name)]
    assert not held, held
    store.close()
    assert open_store("data", f"listen=127.0.0.1:{port}").get(b"k").value == b"v"


def case_a_child_opens_its_own_store_if_none_was_open():
    open_store("data").close()

    def work():
        own = open_store("data")
        own.put(b"k", b"child")
        own.close()

    child = FORKING.Process(target=work, daemon=True)
    child.start()
    child.join(60)
    assert child.exitcode == 0, child.exitcode
    assert open_store("data").get(b"k").value == b"child"


def case_no_descriptor_survives_exec():
    with reserved_port() as port:
        store = open_store("data", f"listen=127.0.0.1:{port}", "http=127.0.0.1:0")
    client = connect(port)
    client.put(b"k", b"v")
    # Without fork, so that only the close-on-exec flag can help.
    listing = subprocess.run(["/bin/ls", "-l", "/proc/self/fd"], close_fds=False, check=True,
                             text=True, stdout=subprocess.PIPE).stdout
    assert not re.search("socket:|anon_inode|/data", listing), listing
    store.close()


def case_no_thread_takes_signals():
    store = open_store("data", "listen=127.0.0.1:0")
    for number in range(40):  # Enough for a flush, which starts more threads.
        store.put(b"%d" % number, bytes(500_000))
    threads = set(os.listdir("/proc/self/task")) - {str(os.getpid())}
    assert len(threads) >= 3, threads
    for thread in threads:
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            status = Path(f"/proc/self/task/{thread}/status").read_text()
            blocked = int(re.search(r"SigBlk:\s*(\w+)", status)[1], 16)
            for number in (signal.SIGINT, signal.SIGTERM, signal.SIGPIPE, signal.SIGCHLD):
                assert blocked >> (number - 1) & 1, f"{status.split()[1]} takes {number.name}"


def case_the_locale_changes_no_output():
    os.environ["LOCPATH"] = os.getcwd()
    subprocess.run(["localedef", "-i", "de_DE", "-f", "UTF-8", "./de_DE.UTF-8"], check=True)
    locale.setlocale(locale.LC_ALL, "de_DE.UTF-8")
    with reserved_port() as port:
        store = open_store("data", f"http=127.0.0.1:{port}")
    for number in range(40):
        store.put(b"%d" % number, bytes(500_000))
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open(f"http://127.0.0.1:{port}/metrics", timeout=30) as page:
        assert re.match("(Mon|Tue|Wed|Thu|Fri|Sat|Sun), ", page.headers["Date"]), page.headers
        for line in page.read().decode().splitlines():
            assert line.startswith("#") or float(line.split()[-1]) is not None
    store.close()
    locale.setlocale(locale.LC_ALL, "C")
    assert len(list(open_store("data").scan(b""))) == 40


def case_two_stores_stay_apart_and_in_place_when_the_working_directory_changes():
    home = os.getcwd()
    os.umask(0o027)
    stores = [open_store(name) for name in ("one", "two")]
    assert "in use" in error_of(open_store, "one")
    os.mkdir("elsewhere")
    os.chdir("elsewhere")
    for number in range(40):
        for size, store in enumerate(stores, 500_000):
            store.put(b"%d" % number, bytes(size))
    stores[0].close()
    assert len(stores[1].get(b"39").value) == 500_001
    assert os.listdir() == [] and os.umask(0) == 0o027
    assert len(open_store(home + "/one").get(b"39").value) == 500_000
    assert os.stat(home + "/two/IDENTITY").st_mode & 0o027 == 0


CASES = {name[5:]: case for name, case in globals().items() if name.startswith("case_")}


class HostProgramTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        library = Path(os.environ["DECREE_BUILD"]).resolve() / "server/c_api"
        cls.environment = {**os.environ, "LD_LIBRARY_PATH": str(library),
                           "PYTHONPATH": str(SOURCE / "client/examples/c")}
        cls.program = Path(cls.enterClassContext(tempfile.TemporaryDirectory())) / "host_program"
        subprocess.run(["cc", "-std=gnu99", "-Wall", "-Werror", f"-I{SOURCE}/server/include",
                        SOURCE / "tests/install/host_program.c", f"-L{library}", "-ldecree",
                        "-o", cls.program], check=True)

    def output_of(self, *command):
        with tempfile.TemporaryDirectory() as folder, tempfile.TemporaryFile("w+") as output:
            process = subprocess.Popen(command, cwd=folder, env=self.environment, stdout=output,
                                       stdin=subprocess.DEVNULL, stderr=subprocess.STDOUT,
                                       start_new_session=True)
            with contextlib.suppress(subprocess.TimeoutExpired):
                process.wait(int(os.environ.get("DECREE_HANG_SECONDS", 120)))
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            status = process.wait()
            output.seek(0)
            text = output.read()
        self.assertEqual(status, 0, text)
        return text

    def test_python_programs(self):
        for name in CASES:
            with self.subTest(name):
                self.output_of(sys.executable, Path(__file__).resolve(), "--case", name)

    def test_a_forked_c_program_exits(self):
        self.assertEqual(self.output_of(self.program, "fork", "data"),
                         "inherited: refused\ngoodbye\nchild: 7\n")

    def test_a_c_program_waits_for_its_signal(self):
        self.assertEqual(self.output_of(self.program, "signal", "data"), "taken\n")

    def test_a_store_can_be_used_and_closed_by_an_exit_handler(self):
        self.assertEqual(self.output_of(self.program, "close_at_exit", "data"),
                         "put at exit: 0\nclosed\n")


if __name__ == "__main__":
    sys.exit(CASES[sys.argv[2]]() if sys.argv[1:2] == ["--case"] else unittest.main())
