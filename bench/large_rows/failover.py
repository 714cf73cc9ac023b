"""The write outage of a shard whose leader is killed with SIGKILL."""
import contextlib
import itertools
import statistics
import time
from collections.abc import Iterator
from typing import Any

from .intervals import repeating
from .node import wait_until
from .report import Figure, at_most
from .subject import Subject


def restart_s(node: Any) -> float:
    """From the start of the process until it serves."""
    started = time.monotonic()
    node.start(120)
    wait_until("readiness", lambda: node.call("GET", "/readyz").status == 200, 120, every=0.01)
    return time.monotonic() - started


def _outage_s(leader: Any, entry: Any) -> float:
    acknowledged: list[float] = []

    def write(_: int) -> None:
        with contextlib.suppress(OSError):
            if entry.call("PUT", "/v1/kv/k?timeout=500ms", b"v").status in (200, 201):
                acknowledged.append(time.monotonic())

    with repeating(write, pause_s=0):
        wait_until("some writes", lambda: len(acknowledged) > 50, 30, every=0.01)
        leader.kill()
        later = time.monotonic() + 0.1
        wait_until("writes again", lambda: sum(at > later for at in acknowledged[-50:]) > 20, 60,
                   every=0.01)
    return max(end - start for start, end in itertools.pairwise(acknowledged))


def report(subject: Subject, kills: int) -> dict[str, float]:
    """In the JSON format of bench/calm.py."""
    outages = []
    with subject.harness_cluster() as cluster:
        nodes = cluster.of(3, subject.sizes.shards)
        shard = int(nodes[0].call("PUT", "/v1/kv/k", b"v").headers["Decree-Shard"])
        for _ in range(kills):
            leader_id = wait_until("a leader", lambda: cluster.shards()[shard]["leader"], 30)
            leader, entry, _ = sorted(nodes, key=lambda node: bool(node.id != leader_id))
            outages.append(_outage_s(leader, entry))
            restart_s(leader)
            cluster.wait_healthy()
    return {"kills": kills, "median_s": statistics.median(outages), "worst_s": max(outages)}


def measure(subject: Subject) -> Iterator[Figure]:
    outages = report(subject, subject.sizes.kills)
    yield Figure("leader killed: median write outage, s", outages["median_s"], at_most(0.5))
    yield Figure("leader killed: worst write outage, s", outages["worst_s"], at_most(1))
