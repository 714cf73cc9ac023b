"""Three nodes of Decree or etcd with default settings, each in its network namespace."""
import abc
import base64
import contextlib
import hashlib
import itertools
import json
import os
import subprocess
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Any
from urllib.parse import quote

from harness import Answer, Cluster, Failure, Node, die_with_parent, expect, wait_until
from network import Network

HOSTS = (1, 2, 3)
SHARDS = 64
KEYS = [f"key{number:010}" for number in range(10_000)]  # as in load.lua
LISTED_PREFIX = "listed/"
_LISTED = [f"{LISTED_PREFIX}{number}" for number in range(8)]
_VALUE_BYTES = {"listed": 16, "blob": 32 << 10, "bulk": 100_000}  # by key prefix
_READY_WITHIN_S = 120

Request = tuple[str, str, bytes]  # method, target and body


def value_of(key: str) -> bytes:
    """Every put of a key writes the same incompressible value, so every get can be verified."""
    return hashlib.shake_128(key.encode()).digest(_VALUE_BYTES.get(key.split("/")[0], 1000))


def _base64(data: bytes) -> str:
    return base64.b64encode(data).decode()


class Store(abc.ABC):
    def __init__(self, cluster: Cluster, network: Network) -> None:
        self.cluster, self.network = cluster, network
        self.nodes = cluster.nodes
        for host in HOSTS:
            self._plug_in(self._new_node(host))
        self.sick = self.nodes[-1]

    def _plug_in(self, node: Node) -> None:
        node.host = self.network.address(node.number)
        node.rpc, node.http = 4740, 4780
        node.preexec = lambda: (self.network.move_to(node.number), die_with_parent())
        self.nodes.append(node)

    def put(self, key: str) -> Answer:
        def attempt() -> Answer | None:
            answer = self.nodes[0].call(*self.request("put", key))
            return answer if answer.status < 300 else None
        return wait_until(f"{key} is written", attempt, _READY_WITHIN_S)

    @abc.abstractmethod
    def _new_node(self, host: int) -> Node:
        """Does not start it."""

    @abc.abstractmethod
    def start(self) -> None:
        """Starts the nodes, and writes the keys."""

    @abc.abstractmethod
    def request(self, kind: str, key: str) -> Request:
        """A put, or a linearizable get or list."""

    @abc.abstractmethod
    def is_value(self, body: bytes, key: str) -> bool:
        """Whether the response to a get has the right value."""

    @abc.abstractmethod
    def alarms(self) -> set[str]:
        """The kinds of the current alarms. Raises OSError or Failure if there is no answer."""

    @abc.abstractmethod
    def tag_led_by(self, node: Node) -> tuple[str, int]:
        """A hash tag whose shard the node leads, and that shard."""

    @abc.abstractmethod
    def flush(self) -> None:
        """Moves all values into the files that `files` lists, and out of the caches."""

    def lead(self, node: Node, shard: int) -> None:
        """Makes the node that shard's leader, in a store that has shards."""

    @abc.abstractmethod
    def files(self, node: Node, shard: int, suffix: str) -> Iterable[Path]:
        """The node's data files of that shard."""

    @abc.abstractmethod
    def are_equal(self, shards: Sequence[int] = ()) -> bool:
        """Whether these shards, or else all, have three equal replicas."""


class Decree(Store):
    def _new_node(self, host: int) -> Node:
        peers = ",".join(f"{self.network.address(peer)}:4740" for peer in HOSTS)
        return Node(self.cluster, host, ["--insecure", "--shards", str(SHARDS), "--join", peers,
                                         "--bootstrap-expect", str(len(HOSTS))])

    def start(self) -> None:
        self._boot()
        rows = (json.dumps({"key": key, "value_b64": _base64(value_of(key))})
                for key in KEYS + _LISTED)
        self._run("import", "-", stdin="\n".join(rows).encode())

    def _boot(self) -> None:
        for node in self.nodes:
            node.spawn()
        for node in self.nodes:
            node.await_ports(_READY_WITHIN_S)
        self.cluster.wait_healthy(_READY_WITHIN_S)
        wait_until("the leaders are spread", lambda: all(
            len(self._led_by(node)) >= SHARDS // 4 for node in self.nodes), _READY_WITHIN_S, 0.5)

    def _run(self, *arguments: str, stdin: bytes | None = None) -> None:
        done = self.cluster.cli("--timeout", "60s", *arguments, stdin=stdin, seconds=300)
        expect(done.returncode == 0, f"decree {arguments[0]}: {done.stdout!r} {done.stderr!r}")

    def _led_by(self, node: Node) -> list[int]:
        return [shard["id"] for shard in self.cluster.shards() if shard["leader"] == node.id]

    def request(self, kind: str, key: str) -> Request:
        if kind == "list":
            return "GET", f"/v1/kv?prefix={quote(key)}", b""
        return kind.upper(), f"/v1/kv/{quote(key)}", value_of(key) if kind == "put" else b""

    def is_value(self, body: bytes, key: str) -> bool:
        return body == value_of(key)

    def alarms(self) -> set[str]:
        status = self.nodes[0].get_json("/v1/admin/cluster", 0)
        return {alarm["kind"] for alarm in status["alarms"]}

    def tag_led_by(self, node: Node) -> tuple[str, int]:
        led = self._led_by(node)
        expect(led, f"node {node.number} leads no shard")
        tags = (f"{{{node.number}-{number}}}" for number in itertools.count())
        return next((tag, shard) for tag in tags
                    if (shard := int(self.put(tag).headers["Decree-Shard"])) in led)

    def flush(self) -> None:
        for _ in range(2):  # For a small shard, the first one only creates the database.
            self._run("compact")
        for node in self.nodes:  # Writes have filled the row cache.
            node.process.terminate()
        for node in self.nodes:
            node.ended()
        self._boot()

    def lead(self, node: Node, shard: int) -> None:
        def leads() -> bool:
            self.cluster.cli("shard", "transfer-leader", str(shard), "--to", str(node.id))
            return shard in self._led_by(node)
        wait_until(f"node {node.number} leads shard {shard}", leads, _READY_WITHIN_S, 0.5)

    def files(self, node: Node, shard: int, suffix: str) -> Iterable[Path]:
        return Path(node.folder).glob(f"rows/{shard}-*/*.{suffix}")

    def are_equal(self, shards: Sequence[int] = ()) -> bool:
        checks = [("--shard", str(shard)) for shard in shards]
        with contextlib.suppress(subprocess.TimeoutExpired):
            return all(self.cluster.cli("check", *flags, seconds=20).returncode == 0
                       for flags in checks or [[]]) and bool(self.cluster.healthy())
        return False


class _EtcdMember(Node):
    def command(self) -> list[str]:
        peer, client = (f"http://{self.host}:{port}" for port in (self.rpc, self.http))
        members = ",".join(f"{n.number}=http://{n.host}:{n.rpc}" for n in self.cluster.nodes)
        return ["etcd", "--name", str(self.number), "--data-dir", self.folder,
                "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
                "--listen-client-urls", client, "--advertise-client-urls", client,
                "--initial-cluster", members, "--logger", "zap", "--log-level", "error"]


def _post(node: Node, path: str, **body: object) -> Any:
    answer = node.call("POST", f"/v3/{path}", json.dumps(body).encode())
    expect(answer.status == 200, f"etcd {path}: {answer}")
    return answer.json()


def _pair(key: str) -> dict[str, str]:
    return {"key": _base64(key.encode()), "value": _base64(value_of(key))}


class Etcd(Store):
    """The sick member leads at first, as Decree's sick node does for a third of the shards."""

    def _new_node(self, host: int) -> Node:
        member = _EtcdMember(self.cluster, host)
        member.environment = {"NO_PROXY": "*"}  # A namespace cannot reach the host's proxy.
        return member

    def start(self) -> None:
        for node in self.nodes:
            node.spawn()
        wait_until("the last member leads", self._sick_leads, _READY_WITHIN_S,
                   retry_on=(OSError, Failure))
        puts = [{"request_put": _pair(key)} for key in KEYS + _LISTED]
        for first in range(0, len(puts), 100):
            _post(self.sick, "kv/txn", success=puts[first:first + 100])

    def _sick_leads(self) -> bool:
        states = [_post(node, "maintenance/status") for node in self.nodes]
        ids, leader = [state["header"]["member_id"] for state in states], states[-1].get("leader")
        if leader in ids[:-1]:
            _post(self.nodes[ids.index(leader)], "maintenance/transfer-leadership",
                  targetID=ids[-1])
        return bool(leader == ids[-1])

    def request(self, kind: str, key: str) -> Request:
        body = _pair(key) if kind == "put" else {"key": _base64(key.encode())}
        if kind == "list":
            body["range_end"] = _base64(key.encode() + b"\xff")
        return "POST", "/v3/kv/put" if kind == "put" else "/v3/kv/range", json.dumps(body).encode()

    def is_value(self, body: bytes, key: str) -> bool:
        return _base64(value_of(key)).encode() in body

    def alarms(self) -> set[str]:
        answer = _post(self.nodes[0], "maintenance/alarm", action="GET")
        return {alarm["alarm"] for alarm in answer.get("alarms", [])}

    def tag_led_by(self, node: Node) -> tuple[str, int]:
        return str(node.number), 0  # etcd has no shards, so only the keys differ.

    def flush(self) -> None:
        for node in self.nodes:
            _post(node, "kv/range", key="AA==")  # waits until the member has applied all puts
            _post(node, "maintenance/defragment")  # leaves one copy of each value

    def files(self, node: Node, shard: int, suffix: str) -> Iterable[Path]:
        return [Path(node.folder, "member/snap/db")]

    def are_equal(self, shards: Sequence[int] = ()) -> bool:
        with contextlib.suppress(OSError, Failure):
            revision = min(int(_post(node, "maintenance/status")["header"]["revision"])
                           for node in self.nodes)
            endpoints = ",".join(f"{node.host}:{node.http}" for node in self.nodes)
            done = subprocess.run(
                ["etcdctl", "--endpoints", endpoints, "endpoint", "hashkv", f"--rev={revision}",
                 "--write-out=json"], capture_output=True, env=os.environ | self.sick.environment)
            return done.returncode == 0 and len(
                {member["HashKV"]["hash"] for member in json.loads(done.stdout)}) == 1
        return False
