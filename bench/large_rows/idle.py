"""Clusters of many idle shards: with a flushed key in every replica, or almost empty.

Row idle: the CPU time of each node over 10 s, after 1,024 shards have gone to sleep and closed
their databases. The busiest node leads the placement group, whose heartbeats, reports and planner
never stop.

Row shards: 4,096 shards are replicated and then serve puts and gets, with a limit of 20,000 open
files. Row calm: CPU, memory and restart time with 1,024 shards and 64 keys.
"""
import contextlib
import math
import time
from collections.abc import Iterator
from typing import Any

from . import wrk
from .cluster import Cluster
from .failover import restart_s
from .node import process_cpu_seconds, resident_mib, wait_until
from .report import Figure, at_most
from .subject import Subject

_OPEN_FILES = 20_000
_CPU_TARGET = at_most(0.5)
_SLEEP_AFTER_S = 10  # the default of --sleep-after-ms


def _key_count(shards: int) -> int:
    """Leaves a shard empty with a probability of e**-12."""
    return round(shards * (math.log(shards) + 12))


@contextlib.contextmanager
def _flushed_cluster(subject: Subject, shards: int) -> Iterator[Cluster]:
    """Nodes that join after the writes get each shard as a snapshot, which flushes both ends."""
    with subject.temporary_cluster(shards, ["prlimit", f"--nofile={_OPEN_FILES}"]) as cluster:
        subject.fill_keys(cluster, _key_count(shards), 16)
        wait_until("every shard has a key", lambda: all(s["keys"] for s in cluster.shards()), 30)
        cluster.grow_to(3, timeout_s=1800)
        for node in cluster.nodes:
            if (flushed := len(node.table_bytes())) != shards:
                raise RuntimeError(f"{node.data.name} has tables for {flushed} of {shards} shards")
        yield cluster


def _await_closed_databases(cluster: Cluster, shards: int) -> None:
    """Each writable database holds a descriptor. Release 0.1.0 never closes one."""
    descriptors = math.inf
    for _ in range(30):
        before, descriptors = descriptors, cluster.metric("process_open_fds")
        if before - descriptors < shards / 100:
            return
        time.sleep(4)


def _cpu_percent(pids: list[int], seconds: int) -> list[float]:
    """Of a core, for each process."""
    before = [process_cpu_seconds(pid) for pid in pids]
    time.sleep(seconds)
    return [100 * (process_cpu_seconds(pid) - start) / seconds for pid, start in zip(pids, before)]


def idle_cpu(subject: Subject) -> Iterator[Figure]:
    shards = subject.sizes.idle_shards
    with _flushed_cluster(subject, shards) as cluster:
        time.sleep(_SLEEP_AFTER_S + 2)
        _await_closed_databases(cluster, shards)
        percent = _cpu_percent(cluster.pids(), subject.sizes.idle_s)
        name = f"{shards:,} idle shards"
        yield Figure(f"{name}: CPU of the busiest node, % of a core", max(percent), _CPU_TARGET)
        yield Figure(f"{name}: CPU per node, % of a core", sum(percent) / len(percent))
        yield Figure(f"{name}: peak RSS, MiB", cluster.peak_rss_mib())


def calm_report(subject: Subject, shards: int) -> dict[str, Any]:
    """A cluster with 64 keys, in the JSON format of bench/calm.py."""
    with subject.harness_cluster() as cluster:
        nodes = [cluster.new_node("--shards", str(shards)).start(300), cluster.join(),
                 cluster.join()]
        cluster.wait_healthy(900)
        for number in range(64):
            nodes[0].call("PUT", f"/v1/kv/k{number}", b"v")
        time.sleep(subject.sizes.calm_s)
        pids = [node.process.pid for node in nodes]
        percent, mib = _cpu_percent(pids, subject.sizes.idle_s), max(map(resident_mib, pids))
        nodes[2].terminate()
        return {"shards": shards, "cpu_percent_of_a_core": max(percent),
                "cpu_percent_of_each": percent, "resident_mib": mib,
                "ready_after_s": restart_s(nodes[2])}


def calm(subject: Subject) -> Iterator[Figure]:
    report = calm_report(subject, subject.sizes.idle_shards)
    name = f"{report['shards']:,} idle shards, 64 keys"
    yield Figure(f"{name}: CPU of the busiest node, % of a core", report["cpu_percent_of_a_core"],
                 _CPU_TARGET)
    yield Figure(f"{name}: RSS, MiB", report["resident_mib"], at_most(256))
    yield Figure(f"{name}: restart to ready, s", report["ready_after_s"], at_most(5))


def many_shards(subject: Subject) -> Iterator[Figure]:
    """The cluster must form, and then serve gets and puts in all shards."""
    shards = subject.sizes.many_shards
    name = f"{shards:,} shards, {_OPEN_FILES:,} open files"
    started = time.monotonic()
    with _flushed_cluster(subject, shards) as cluster:
        yield Figure(f"{name}: s to fill and replicate", time.monotonic() - started)
        result = wrk.Load(cluster.entry.http, "mixed", 64, 2 * subject.sizes.seconds,
                          _key_count(shards), 16).wait()
        yield Figure(f"{name}: puts and gets/s", result.rate)
        yield Figure(f"{name}: failed requests", result.failed, at_most(0))
        yield Figure(f"{name}: descriptors per node",
                     cluster.metric("process_open_fds") / len(cluster.nodes))
        yield Figure(f"{name}: peak RSS, MiB", cluster.peak_rss_mib())
