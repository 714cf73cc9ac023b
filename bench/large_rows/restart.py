"""The time for a node to recover from kill -9 under write load.

Row restart: one key per shard is written while the node is down. The time runs from its start until
its own replicas have returned all those values to stale reads. A restart replays the unflushed log
per shard, so its time depends on the rows that ran before.
"""
import functools
import itertools
import time
from collections.abc import Iterator

from . import wrk
from .cluster import Cluster
from .node import Node, wait_until
from .report import Figure, at_most
from .subject import Subject


def _write(cluster: Cluster, target: str, value: bytes) -> str:
    """Returns the key's shard."""
    return str(cluster.entry.call("PUT", f"{target}?timeout=60s", value).headers["Decree-Shard"])


def _one_key_per_shard(cluster: Cluster) -> list[str]:
    """They sort before the keys that the scans of other rows read."""
    shards = len(cluster.shards())
    targets: dict[str, str] = {}
    numbers = itertools.count()
    while len(targets) < shards:
        target = f"/v1/kv/caught-up{next(numbers)}"
        targets[_write(cluster, target, b"")] = target
    return list(targets.values())


def _serves(node: Node, node_id: int, target: str, value: bytes) -> bool:
    """A node may forward a stale read to any replica, so only its own answer counts."""
    for _ in range(8):
        response = node.call("GET", f"{target}?consistency=stale&timeout=100ms")
        if int(response.headers["Decree-Node"]) == node_id:
            return response.body == value
    return False


def seconds_to_recover(subject: Subject, cluster: Cluster, keys: int) -> float:
    """A replica has caught up when it returns a value that was written while it was down."""
    cluster.wait_until_settled()
    targets, node = _one_key_per_shard(cluster), cluster.nodes[-1]
    with subject.load("put", wrk.UNTIL_STOPPED, keys=keys, address=cluster.entry.http):
        time.sleep(subject.sizes.seconds)
        node.kill()
    value = b"%d" % time.time_ns()  # differs from the values of earlier rounds
    for target in targets:
        _write(cluster, target, value)
    started = time.monotonic()
    node.start()
    for target in targets:
        wait_until(f"the restarted node serves {target}",
                   functools.partial(_serves, node, node.id, target, value), every=0.02)
    return time.monotonic() - started


def measure(subject: Subject) -> Iterator[Figure]:
    yield Figure("restart: s", seconds_to_recover(subject, subject.cluster, subject.sizes.keys),
                 at_most(1 / 3, of_release=True))
