"""The systems that peers.py compares, each as fresh processes in a fresh folder that are ended by
their pid, whatever happens."""
import base64
import json
import os
import random
import shutil
import signal
import socket
import string
import subprocess
import sys

import peer_loads

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../tests/cluster"))
from harness import Cluster, die_with_parent, http_call, wait_until  # noqa: E402

KEYS = 1000
VALUE_BYTES = 256
_TICKS = os.sysconf("SC_CLK_TCK")


def _values():
    """A value for each key; of letters, which need no quoting anywhere."""
    chance = random.Random(1)
    return ["".join(chance.choices(string.ascii_letters, k=VALUE_BYTES)) for _ in range(KEYS)]


def _coded(text):
    return base64.b64encode(text.encode()).decode()


def cpu_us(pids):
    """User and system time of all threads, as the kernel counts it."""
    ticks = 0
    for pid in pids:
        with open(f"/proc/{pid}/stat", encoding="utf-8") as file:
            words = file.read().rpartition(")")[2].split()
        ticks += int(words[11]) + int(words[12])
    return ticks * 1e6 / _TICKS


class System:
    """Processes that live as long as the `with` block."""
    needs = ()  # programs
    part = ""  # of the system, if it is not the whole

    def __init__(self, build):
        self.cluster = Cluster(build)
        self.processes = []

    @classmethod
    def missing(cls):
        return [program for program in cls.needs if shutil.which(program) is None]

    def __enter__(self):
        try:
            self.start()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        for process in self.processes:
            if process.poll() is None:
                os.kill(process.pid, signal.SIGKILL)
            process.wait()
        self.cluster.__exit__()

    def spawn(self, name, *command):
        with open(self.cluster.path(name + ".log"), "ab") as log:
            self.processes.append(subprocess.Popen(
                command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd=self.cluster.folder,
                preexec_fn=die_with_parent))

    def free_ports(self, count):
        return [self.cluster.free_port() for _ in range(count)]

    def pids(self):
        return [process.pid for process in self.processes]

    def requests(self, name, port, lines):
        return peer_loads.Requests(port, self.cluster.path(name), lines)


class Decree(System):
    """Three nodes that hold every shard; leaderships are spread over them."""
    needs = ("wrk",)
    part = " over HTTP"

    def start(self):
        nodes = self.cluster.of(3, shards=64)
        wait_until("leaderships are spread", self._spread, 60)
        tags = self._tags_by_leader(nodes[0])
        keys = {node.id: [f"%7B{tags[node.id][i % len(tags[node.id])]}%7D{i}" for i in range(KEYS)]
                for node in nodes}
        every = random.Random(2).sample([key for own in keys.values() for key in own], KEYS)
        self.places = {}
        for verb in ("PUT", "GET"):
            self.places[verb, "its leader"] = [self._place(verb, n, keys[n.id]) for n in nodes]
            self.places[verb, "one node"] = [self._place(verb, nodes[0], every)]
        peer_loads.send_all(self.places["PUT", "its leader"])

    def _tags_by_leader(self, node):
        """Keys with the same {tag} are of one shard."""
        leaders = {shard["id"]: shard["leader"] for shard in self.cluster.shards()}
        tags = {}
        for tag in range(256):
            answer = node.call("PUT", f"/v1/kv/%7B{tag}%7D", b"where is it?")
            tags.setdefault(leaders[int(answer.headers["Decree-Shard"])], []).append(tag)
        return tags

    def _place(self, verb, node, keys):
        name = f"requests{len(os.listdir(self.cluster.folder))}"
        return self.requests(name, node.http, [
            (verb, f"/v1/kv/{key}", value if verb == "PUT" else "")
            for key, value in zip(keys, _values())])

    def _spread(self):
        leaders = [shard["leader"] for shard in self.cluster.shards()]
        counts = [leaders.count(node.id) for node in self.cluster.nodes]
        return sum(counts) == len(leaders) and max(counts) - min(counts) <= len(leaders) // 8

    def pids(self):
        return [node.process.pid for node in self.cluster.nodes]

    def works(self, connections, seconds):
        for (verb, where), places in self.places.items():
            yield (f"HTTP {verb.lower()}, at {where}",
                   lambda at=places: peer_loads.wrk(at, connections, seconds))


class Etcd(System):
    """Three members, asked through the JSON gateway of their leader."""
    needs = ("etcd", "wrk")

    def start(self):
        ports = self.free_ports(6)
        peers = [f"http://127.0.0.1:{port}" for port in ports[:3]]
        members = ",".join(f"m{i}={peer}" for i, peer in enumerate(peers))
        for i, peer in enumerate(peers):
            client = f"http://127.0.0.1:{ports[3 + i]}"
            self.spawn(f"etcd{i}", "etcd", "--name", f"m{i}", "--data-dir", f"etcd{i}",
                       "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
                       "--listen-client-urls", client, "--advertise-client-urls", client,
                       "--initial-cluster", members, "--initial-cluster-state", "new",
                       "--log-level", "error")
        leader = wait_until("etcd has a leader", lambda: self._leader(ports[3:]), 60)
        pairs = [{"key": _coded(f"key{i}"), "value": _coded(value)}
                 for i, value in enumerate(_values())]
        self.places = {
            "put": self.requests("put", leader, [
                ("POST", "/v3/kv/put", json.dumps(pair)) for pair in pairs]),
            "get": self.requests("get", leader, [
                ("POST", "/v3/kv/range", json.dumps({"key": pair["key"]})) for pair in pairs])}
        peer_loads.send_all([self.places["put"]])

    @staticmethod
    def _leader(ports):
        for port in ports:
            try:
                answer = http_call(port, "POST", "/v3/maintenance/status", b"{}")
            except OSError:
                return None
            status = answer.json() if answer.status == 200 else {}
            if status.get("leader", "0") == status.get("header", {}).get("member_id"):
                return port
        return None

    def works(self, connections, seconds):
        for verb, place in self.places.items():
            yield f"HTTP {verb}", lambda at=place: peer_loads.wrk([at], connections, seconds)


class Redis(System):
    """A master and a replica that both sync each write. WAIT 1 waits until the replica has received
    a write, not until it has synced it."""
    needs = ("redis-server", "redis-benchmark")

    def start(self):
        self.port, replica = self.free_ports(2)
        common = ("--save", "", "--appendonly", "yes", "--appendfsync", "always")
        follow = ("--replicaof", "127.0.0.1", str(self.port))
        for port, more in ((self.port, ()), (replica, follow)):
            os.mkdir(self.cluster.path(f"redis{port}"))
            self.spawn(f"redis{port}", "redis-server", "--port", str(port), "--bind", "127.0.0.1",
                       "--dir", self.cluster.path(f"redis{port}"), *common, *more)
        self.keys = [b"key:%012d" % i for i in range(KEYS)]  # as redis-benchmark asks for them
        self.value = _values()[0].encode()
        wait_until("the replica follows", self._follows, 60)

    def _follows(self):
        try:
            with socket.create_connection(("127.0.0.1", self.port), timeout=5) as asking:
                asking.sendall(b"INFO replication\r\n")
                return b"state=online" in asking.recv(65536)
        except OSError:
            return False

    def works(self, connections, seconds):
        yield "SET and WAIT 1", lambda: peer_loads.redis_set_and_wait(
            self.port, connections, seconds, self.keys, self.value)
        some = peer_loads.redis_get(self.port, connections, 2000, KEYS)
        count = max(2000, int(seconds * some["ops"] / some["seconds"]))
        yield "GET", lambda: peer_loads.redis_get(self.port, connections, count, KEYS)
