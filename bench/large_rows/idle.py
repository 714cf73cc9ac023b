"""Clusters of many idle shards, with a flushed key in every replica."""
import contextlib
import math
import time
from collections.abc import Iterator

from . import records, wrk
from .cluster import Cluster
from .node import wait_until
from .report import Figure, at_most
from .subject import Subject

_OPEN_FILES = 20_000
_SLEEP_AFTER_S = 10  # the default of --sleep-after-ms


def _key_count(shards: int) -> int:
    """Leaves a shard empty with a probability of e**-12."""
    return round(shards * (math.log(shards) + 12))


@contextlib.contextmanager
def _flushed_cluster(subject: Subject, shards: int) -> Iterator[Cluster]:
    """Nodes that join after the writes get each shard as a snapshot, which flushes both ends."""
    with subject.temporary_cluster(shards, ["prlimit", f"--nofile={_OPEN_FILES}"]) as cluster:
        subject.fill(cluster, records.tsv(range(_key_count(shards)), 16))
        wait_until("every shard has a key", lambda: all(s["keys"] for s in cluster.shards()), 30)
        cluster.grow_to_three(timeout_s=1800)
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


def idle_cpu(subject: Subject) -> Iterator[Figure]:
    shards, seconds = subject.sizes.idle_shards, subject.sizes.idle_s
    with _flushed_cluster(subject, shards) as cluster:
        time.sleep(_SLEEP_AFTER_S + 2)
        _await_closed_databases(cluster, shards)
        before = [node.cpu_seconds() for node in cluster.nodes]
        time.sleep(seconds)
        percent = [100 * (node.cpu_seconds() - start) / seconds
                   for node, start in zip(cluster.nodes, before)]
        name = f"{shards:,} idle shards"
        yield Figure(f"{name}: CPU of the busiest node, % of a core", max(percent), at_most(0.5))
        yield Figure(f"{name}: CPU per node, % of a core", sum(percent) / len(percent))
        yield Figure(f"{name}: peak RSS, MiB", cluster.peak_rss_mib())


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
