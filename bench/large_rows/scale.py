"""Adds a node to the filled cluster and drains another, under load."""
import time
from collections.abc import Callable, Iterator

from . import wrk
from .cluster import Cluster
from .memory import rss_target
from .node import Node, wait_until
from .report import Figure, at_most
from .subject import Subject

_TIMEOUT_S = 4 * 3600


def _status(cluster: Cluster, node: Node) -> tuple[str, int]:
    """The node's state and number of replicas."""
    entries = cluster.entry.admin("nodes")["nodes"]
    return next((e["state"], e["replicas"]) for e in entries if e["id"] == node.id)


def _add(cluster: Cluster) -> None:
    node = cluster.add_node()
    # Leader transfers need not end under load, so only moves are awaited.
    wait_until("the new node has its share of replicas",
               lambda: (cluster.is_healthy() and _status(cluster, node)[1] > 0 and
                        not cluster.entry.admin("plan", "POST", {})["moves"]), _TIMEOUT_S, every=1)


def _drain(cluster: Cluster, node: Node) -> None:
    cluster.entry.admin(f"nodes/{node.id}:drain", "POST", {})
    wait_until("the node is drained", lambda: _status(cluster, node)[0] == "drained", _TIMEOUT_S,
               every=1)


def _under_load(subject: Subject, name: str, action: Callable[[], None]) -> Iterator[Figure]:
    with subject.load("mixed", wrk.UNTIL_STOPPED) as load:
        started = time.monotonic()
        action()
        seconds = time.monotonic() - started
        result = load.stop()
    yield Figure(f"scale, {name}: s", seconds)
    yield Figure(f"scale, {name}: puts and gets/s", result.rate)
    yield Figure(f"scale, {name}: failed requests", result.failed, at_most(0))
    yield Figure(f"scale, {name}: peak RSS, MiB", subject.cluster.peak_rss_mib(),
                 rss_target(subject.memory))


def measure(subject: Subject) -> Iterator[Figure]:
    """Leaves three nodes, so that the cluster can be used again."""
    cluster = subject.cluster
    leaving = cluster.nodes[1]
    yield Figure("scale: tables per node, MiB", sum(leaving.table_bytes().values()) / 2**20)
    yield from _under_load(subject, "before", lambda: time.sleep(3 * subject.sizes.seconds))
    yield from _under_load(subject, "add", lambda: _add(cluster))
    yield from _under_load(subject, "drain", lambda: _drain(cluster, leaving))
    cluster.remove_drained(leaving)
