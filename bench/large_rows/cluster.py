"""What benchmarks add to a cluster of the harness: reopening, settling and slow reads."""
import re
import shutil
import struct
import time
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from . import harness
from .node import Node, process_cpu_seconds, resident_mib, wait_until

_REBALANCE_TIMEOUT_S = 4 * 3600


class Cluster:
    """`command` runs decreed. `close` kills the nodes, which is quick and loses no write."""

    def __init__(self, directory: Path, command: Sequence[str],
                 slow_reads_library: Path | None = None) -> None:
        self.nodes: list[Node] = []
        self._directory = directory
        self._control = directory / "slow-reads"
        if slow_reads_library:
            self._control.write_bytes(bytes(16))
            command = ["env", f"LD_PRELOAD={slow_reads_library}",
                       f"DECREE_SLOW_READS={self._control}", *command]
        self._cluster = harness.Cluster("", directory, command)

    def close(self) -> None:
        self._cluster.close()
        self.nodes.clear()

    @property
    def entry(self) -> Node:
        """The node that receives the load."""
        return self.nodes[0]

    def start_existing(self) -> None:
        for ports_file in sorted(self._directory.glob("ports*.json")):
            self.nodes.append(Node(self._cluster, int(ports_file.stem.removeprefix("ports"))))
            self.nodes[-1].start()
        # An interrupted run may have left the balancer off, or a fourth node.
        wait_until("the cluster is healthy", self.is_healthy)
        self.set_balancer(True)
        for node in self.nodes[3:]:
            self.drain(node)
            self.remove_drained(node)

    def add_node(self, *flags: str) -> Node:
        """The first node creates the cluster, and later ones join it."""
        join = ["--join", self.entry.rpc] if self.nodes else []
        node = Node(self._cluster, max((n.number + 1 for n in self.nodes), default=0))
        self.nodes.append(node)
        node.start(*join, *flags)
        return node

    def grow_to(self, nodes: int, timeout_s: float = 300) -> None:
        while len(self.nodes) < nodes:
            self.add_node()
        self.wait_until_settled(timeout_s=timeout_s)

    def configure(self, **settings: object) -> None:
        self.entry.admin("settings", "PATCH", settings)

    def set_balancer(self, on: bool) -> None:
        self.configure(rebalance="on" if on else "off")

    def _status(self, node: Node) -> dict[str, Any]:
        return dict(next(e for e in self.entry.admin("nodes")["nodes"] if e["id"] == node.id))

    def add_and_fill(self) -> None:
        """Leader transfers need not end under load, so only moves are awaited."""
        node = self.add_node()
        wait_until("the new node has its share of replicas",
                   lambda: (self.is_healthy() and self._status(node)["replicas"] > 0 and
                            not self.entry.admin("plan", "POST", {})["moves"]),
                   _REBALANCE_TIMEOUT_S, every=0.25)

    def drain(self, node: Node) -> None:
        if self._status(node)["state"] != "drained":
            self.entry.admin(f"nodes/{node.id}:drain", "POST", {})
        wait_until("the node is drained", lambda: self._status(node)["state"] == "drained",
                   _REBALANCE_TIMEOUT_S, every=0.25)

    def remove_drained(self, node: Node) -> None:
        self.entry.admin(f"nodes/{node.id}:remove", "POST", {})
        self.nodes.remove(node)
        node.kill()
        node.ports_file.unlink()
        shutil.rmtree(node.data)

    def shards(self) -> list[dict[str, Any]]:
        return list(self.entry.admin("shards")["shards"])

    def moves(self) -> list[dict[str, Any]]:
        return list(self.entry.admin("moves")["moves"])

    def key_count(self) -> int:
        """As of the nodes' last reports, which are up to 500 ms old."""
        return sum(shard["keys"] for shard in self.shards())

    def last_decree_slot(self) -> int:
        return int(self.entry.admin("decrees?last=1")["decrees"][-1]["slot"])

    def is_healthy(self) -> bool:
        summary = self.entry.admin("cluster")
        return (all(node.pid for node in self.nodes) and
                summary["nodes_up"] == len(self.nodes) and
                summary["shards_healthy"] == summary["shards"] and summary["moves_active"] == 0)

    def is_balanced(self) -> bool:
        """No leader transfer or move is running or planned."""
        if not self.is_healthy():
            return False
        plan = self.entry.admin("plan", "POST", {})
        return not plan["moves"] and not plan["transfers"]

    def _is_caught_up(self) -> bool:
        return all(len({replica["applied"] for replica in shard["replicas"]}) == 1
                   for shard in self.shards())

    def wait_until_settled(self, stable_s: float = 1, timeout_s: float = 300) -> None:
        """Until replicas have caught up, and the balancer has had nothing to do for `stable_s`."""
        def settled() -> bool:
            slot = self.last_decree_slot()
            if not self.is_balanced() or not self._is_caught_up():
                return False
            time.sleep(stable_s)
            return self.is_balanced() and self.last_decree_slot() == slot
        wait_until("the cluster has settled", settled, timeout_s, every=0.3)

    def metric(self, name: str) -> float:
        """The sum over all nodes and labels."""
        pages = b"".join(node.call("GET", "/metrics").body for node in self.nodes).decode()
        samples = re.findall(rf"(?m)^{name}(?:{{.*}})? (\S+)$", pages)
        if not samples:
            raise RuntimeError(f"no node reports the metric {name}")
        return sum(map(float, samples))

    def set_read_delay(self, microseconds: int) -> None:
        with self._control.open("r+b") as file:
            file.write(struct.pack("q", microseconds))

    def delayed_reads(self) -> int:
        return int(struct.unpack("qq", self._control.read_bytes())[1])

    def pids(self) -> list[int]:
        return [node.pid for node in self.nodes]

    def cpu_seconds(self) -> float:
        return sum(map(process_cpu_seconds, self.pids()))

    def peak_rss_mib(self) -> float:
        """Of the node that used the most."""
        return max(resident_mib(node.pid, "VmHWM") for node in self.nodes)
