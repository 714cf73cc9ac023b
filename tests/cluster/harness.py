"""Processes of a cluster under test: on kernel ports, in fresh folders, ended by their pid."""
import contextlib
import ctypes
import http.client
import json
import os
import re
import shutil
import signal
import socket
import subprocess
import tempfile
import time

_PR_SET_PDEATHSIG = 1
_SANITIZER_REPORT = re.compile(r"(WARNING|ERROR): \w+Sanitizer|runtime error: ")
_libc = ctypes.CDLL("libc.so.6")


class Failure(Exception):
    """What a test says when the programs do not do what they should."""


class Skipped(Exception):
    """What a test says where it cannot be run."""


def expect(condition, text):
    if not condition:
        raise Failure(text)


def wait_until(what, condition, seconds=300, every=0.1, retry_on=()):
    """Asks until the answer is true (and returns it), or fails naming what was waited for."""
    deadline = time.monotonic() + seconds
    while True:
        with contextlib.suppress(*retry_on):
            if answer := condition():
                return answer
        if time.monotonic() > deadline:
            raise Failure(f"after {seconds} s still not: {what}")
        time.sleep(every)


def die_with_parent():
    _libc.prctl(_PR_SET_PDEATHSIG, signal.SIGKILL)


class Answer:
    def __init__(self, status, headers, body):
        self.status, self.headers, self.body = status, headers, body

    @property
    def etag(self):
        return self.headers.get("ETag")

    def json(self):
        return json.loads(self.body)

    def __repr__(self):
        return f"{self.status} {self.body[:200]!r}"


def http_call(port, method, target, body=None, headers=None, timeout=10, tls=None,
              host="127.0.0.1"):
    """One request on a connection of its own; with an ssl.SSLContext it is HTTPS."""
    if tls:
        connection = http.client.HTTPSConnection(host, port, timeout=timeout, context=tls)
    else:
        connection = http.client.HTTPConnection(host, port, timeout=timeout)
    try:
        connection.request(method, target, body=body, headers=headers or {})
        response = connection.getresponse()
        return Answer(response.status, response.headers, response.read())
    finally:
        connection.close()


class Node:
    """One decreed. Its folder and, once known, its ports stay the same over restarts."""

    def __init__(self, cluster, number, flags=()):
        self.cluster = cluster
        self.number = number
        self.program = cluster.program("decreed")
        self.flags = list(flags)
        self.folder = os.path.join(cluster.folder, f"node{number}")
        self.log_path = self.folder + ".log"
        self.ports_path = self.folder + ".ports"
        self.process = None
        self.host = "127.0.0.1"
        self.rpc = self.http = 0
        self.id = None
        self.serving = False  # its ports are known and open
        self.preexec = die_with_parent
        self.environment = {}  # beside our own
        self.needs_init = False  # before its first start, unless it then has --join

    def command(self):
        return [*(self.cluster.decreed or [self.program]), "--data", self.folder,
                "--listen", f"{self.host}:{self.rpc}", "--http", f"{self.host}:{self.http}",
                "--ports-file", self.ports_path, *self.flags]

    def init(self, *flags):
        """Runs decreed --init with the node's flags, and returns the finished process."""
        return subprocess.run([*self.command(), *flags, "--init"], stdin=subprocess.DEVNULL,
                              capture_output=True, timeout=60, check=False)

    def spawn(self):
        if self.needs_init and "--join" not in self.flags:
            done = self.init()
            expect(done.returncode == 0, f"{done}")
        self.needs_init = False
        if os.path.exists(self.ports_path):
            os.unlink(self.ports_path)
        if self.host == "127.0.0.1":
            self.rpc = self.rpc or self.cluster.free_port()
            self.http = self.http or self.cluster.free_port()
        # decreed warns of a variable that is not one of its settings.
        inherited = {name: value for name, value in os.environ.items()
                     if name != "DECREE_TEST_PERCENT"}
        with open(self.log_path, "ab") as log:
            self.process = subprocess.Popen(
                self.command(), stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                preexec_fn=self.preexec, env={**inherited, **self.environment})

    def start(self, seconds=20):
        """Starts the process and waits for its ports file."""
        self.spawn()
        return self.await_ports(seconds)

    def await_ports(self, seconds=20):
        wait_until(f"node {self.number} listens", self._has_ports, seconds, every=0.02)
        with open(self.ports_path, encoding="utf-8") as f:
            ports = json.load(f)
        self.rpc, self.http, self.id = ports["rpc"], ports["http"], ports["node"]
        self.serving = True
        return self

    def _has_ports(self):
        if self.process.poll() is not None:
            raise Failure(f"node {self.number} ended with {self.process.returncode}: {self.log()}")
        return os.path.exists(self.ports_path)

    def alive(self):
        return self.process is not None and self.process.poll() is None

    def kill(self):
        self.serving = False
        if self.alive():
            os.kill(self.process.pid, signal.SIGKILL)
        if self.process:
            self.process.wait()

    def terminate(self, seconds=15):
        """SIGTERM; returns the exit status."""
        self.serving = False
        os.kill(self.process.pid, signal.SIGTERM)
        return self.process.wait(seconds)

    def ended(self, seconds=60):
        """Waits for an end of its own accord; returns the exit status (negative: a signal)."""
        try:
            return self.process.wait(seconds)
        except subprocess.TimeoutExpired:
            raise Failure(f"node {self.number} should have ended: {self.log()}") from None

    def peak_memory(self):
        """In bytes. None if it has ended, or if its allocator is not mimalloc."""
        try:
            with open(f"/proc/{self.process.pid}/maps", encoding="utf-8") as maps, \
                    open(f"/proc/{self.process.pid}/status", encoding="utf-8") as status:
                found = "libmimalloc" in maps.read() and re.search(r"VmHWM:\s*(\d+)", status.read())
        except (FileNotFoundError, ProcessLookupError):
            return None
        return int(found[1]) << 10 if found else None

    def log(self, size=1500):
        return self._whole_log()[-size:]

    def sanitizer_report(self, size=12000):
        """What a sanitizer found in this process, in any of its lives, or nothing."""
        log = self._whole_log()
        found = _SANITIZER_REPORT.search(log)
        return log[found.start():found.start() + size] if found else ""

    def _whole_log(self):
        try:
            with open(self.log_path, encoding="utf-8", errors="replace") as f:
                return f.read()
        except FileNotFoundError:
            return ""

    def call(self, method, target, body=None, headers=None, timeout=10):
        return http_call(self.http, method, target, body, headers, timeout, self.cluster.tls,
                         self.host)

    def set(self, **settings):
        """As patient as an operator: the machine is busy, and the placement group may have to find
        a leader first."""
        answer = self.call("PATCH", "/v1/admin/settings?timeout=20s",
                           json.dumps(settings).encode(), timeout=30)
        expect(answer.status == 200, f"settings: {answer}")

    def get_json(self, target, seconds=10):
        """A 503 says that one may ask again, and so does this: nodes are busy in some tests."""
        deadline = time.monotonic() + seconds
        answer = self.call("GET", target)
        while answer.status == 503 and time.monotonic() < deadline:
            time.sleep(0.1)
            answer = self.call("GET", target)
        expect(answer.status == 200, f"GET {target} on node {self.number}: {answer}")
        return answer.json()


class Cluster:
    """A test's processes and folders; everything is gone when it ends."""

    def __init__(self, build, folder=None, decreed=None):
        self.build = build
        self.folder = folder or tempfile.mkdtemp(prefix="decree-cluster-")
        self.decreed = decreed  # a command that replaces the program of every node
        self.nodes = []
        self.tls = None  # of HTTPS
        self.cli_flags = []
        self.outfit = lambda node: None  # for each new node, before it starts
        self._held_ports = []

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()
        shutil.rmtree(self.folder, ignore_errors=True)

    def close(self):
        """Ends the processes and keeps the folder."""
        for node in self.nodes:
            node.kill()
        for held in self._held_ports:
            held.close()

    def free_port(self, port=0):
        """A port of the kernel's that is ours until the test ends, also while its node is down: on
        one that is bound, but not listened on, a node may listen, and the kernel gives it to nobody
        else."""
        held = socket.socket()
        held.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        held.bind(("127.0.0.1", port))
        self._held_ports.append(held)
        return held.getsockname()[1]

    def program(self, name):
        return os.path.join(self.build, name)

    def path(self, name):
        return os.path.join(self.folder, name)

    def new_node(self, *flags):
        """A node that is not started yet."""
        node = Node(self, len(self.nodes) + 1, flags)
        self.outfit(node)
        self.nodes.append(node)
        return node

    def first(self, shards=8, *flags):
        return self.new_node("--shards", str(shards), *flags).start()

    def join(self, *flags):
        live = [n for n in self.nodes if n.alive()]
        addresses = ",".join(f"{n.host}:{n.rpc}" for n in live)
        return self.new_node("--join", addresses, *flags).start()

    def of(self, count, shards=8, *flags):
        """A cluster of `count` nodes with min(3, count) healthy copies of every shard."""
        first = self.first(shards, *flags)
        for _ in range(count - 1):
            self.join(*flags)
        self.wait_healthy()
        # Its last move may not have begun yet.
        wanted = min(count, first.get_json("/v1/admin/cluster")["placement_replicas"])
        wait_until("the placement group has its replicas", lambda: len(
            first.get_json("/v1/admin/shards/placement")["replicas"]) >= wanted, 40)
        self.wait_healthy()
        return self.nodes

    def gatherers(self, count, shards):
        """Nodes with --bootstrap-expect, not started yet. The first will found the cluster."""
        ports = sorted((self.free_port() for _ in range(count)), key=str)
        join = ",".join(f"127.0.0.1:{port}" for port in ports)
        for port in ports:
            self.new_node("--bootstrap-expect", str(count), "--join", join,
                          "--shards", str(shards)).rpc = port
        return self.nodes[-count:]

    def live(self):
        return [n for n in self.nodes if n.alive()]

    def shards(self):
        return self.live()[0].get_json("/v1/admin/shards")["shards"]

    def leads_nothing(self, node):
        return all(shard["leader"] != node.id for shard in self.shards())

    def wait_healthy(self, seconds=40):
        wait_until("every shard has its voters and a leader", self.healthy, seconds)

    def healthy(self):
        try:
            facts = self.live()[0].get_json("/v1/admin/cluster")
        except (Failure, OSError):
            return False
        return (facts["shards_under_replicated"] == 0 and facts["shards_leaderless"] == 0 and
                facts["moves_active"] == 0)

    def cli(self, *arguments, node=None, stdin=None, seconds=60, program=None):
        """Runs `decree` against all live nodes, or one."""
        nodes = [node] if node else self.live()
        endpoints = ",".join(f"{n.host}:{n.rpc}" for n in nodes)
        return subprocess.run(
            [program or self.program("decree"), "--endpoints", endpoints, *self.cli_flags,
             *arguments],
            input=stdin, stdin=None if stdin is not None else subprocess.DEVNULL,
            stdout=subprocess.PIPE, stderr=subprocess.PIPE, timeout=seconds, check=False)

    def expect_equal_replicas(self):
        done = self.cli("check")
        expect(done.returncode == 0, f"decree check: {done.stdout!r} {done.stderr!r}")
