"""What garbage and snapshots cost in table space and memory, on single nodes.

reclaim: each case fills a store of four shards with 40 MB, and leaves garbage. A minute later, its
tables are compared with their size after `decree compact`.
snapshot-memory: the peak memory with --memory 128MiB and one snapshot, while one shard after the
other is filled.
compacted: the bytes that compactions write under steady puts, per byte put.
"""
import contextlib
import json
import time
from collections.abc import Callable, Iterator

from . import records, wrk
from .cluster import Cluster
from .node import resident_mib, wait_until
from .report import Figure, at_most
from .subject import Subject

_SHARDS = 4
_SLACK_BYTES = _SHARDS * (2 << 20)
_MEMORY_MIB = 128
Fill = Callable[[], object]


def _take_snapshot(cluster: Cluster) -> str:
    return str(json.loads(cluster.entry.call("POST", "/v1/snapshots?ttl=1h", b"").body)["id"])


def _restart(cluster: Cluster) -> None:
    cluster.entry.kill()
    cluster.entry.start()
    wait_until("the node serves", cluster.is_healthy)


def _overwrite(_subject: Subject, _cluster: Cluster, fill: Fill) -> None:
    fill()


def _overwrite_in_snapshot(subject: Subject, cluster: Cluster, fill: Fill) -> None:
    snapshot = _take_snapshot(cluster)
    fill()
    time.sleep(subject.sizes.overwrite_wait_s / 4)
    cluster.entry.call("DELETE", f"/v1/snapshots/{snapshot}")


def _delete_in_snapshot(subject: Subject, cluster: Cluster, _fill: Fill) -> None:
    _take_snapshot(cluster)
    subject.command(cluster, "--timeout", "60s", "del", "--prefix", "key")
    subject.command(cluster, "compact")
    _restart(cluster)


def _overwrite_and_restart(_subject: Subject, cluster: Cluster, fill: Fill) -> None:
    fill()
    _restart(cluster)


_CASES = (("overwrites of 100 B", 100, _overwrite),
          ("overwrites of 2 kB in a snapshot", 2000, _overwrite_in_snapshot),
          ("overwrites of 16 kB in a snapshot", 16_000, _overwrite_in_snapshot),
          ("deletes in a snapshot, and a restart", 2000, _delete_in_snapshot),
          ("overwrites of 16 kB, and a restart", 16_000, _overwrite_and_restart))


def space(subject: Subject) -> Iterator[Figure]:
    """The stores are prepared in turn, and wait together."""
    size = min(40_000_000, subject.sizes.keys * subject.sizes.value_bytes // 3)
    with contextlib.ExitStack() as stack:
        waiting = []
        for name, value_bytes, leave_garbage in _CASES:
            cluster = stack.enter_context(subject.settled_cluster(_SHARDS, nodes=1))

            def fill() -> float:
                return subject.fill_keys(cluster, size // value_bytes, value_bytes)
            fill()
            subject.command(cluster, "compact")
            leave_garbage(subject, cluster, fill)
            waiting.append((name, cluster, time.monotonic() + subject.sizes.overwrite_wait_s))
        for name, cluster, due in waiting:
            time.sleep(max(0, due - time.monotonic()))
            held = sum(cluster.entry.table_bytes().values())
            subject.command(cluster, "compact")
            compacted = sum(cluster.entry.table_bytes().values())
            yield Figure(f"after {name}: tables, MiB", held / 2**20,
                         at_most((1.3 * compacted + _SLACK_BYTES) / 2**20))
            yield Figure(f"after {name}: compacted, MiB", compacted / 2**20)


def snapshot_memory(subject: Subject) -> Iterator[Figure]:
    flags = ("--memory", f"{_MEMORY_MIB}MiB")
    with subject.settled_cluster(nodes=1, flags=flags) as cluster:
        subject.fill_keys(cluster, subject.sizes.space_keys)
        subject.command(cluster, "compact")
        _restart(cluster)  # its databases are now read-only
        _take_snapshot(cluster)
        for tag in range(2 * subject.sizes.shards):
            chunks = records.tsv(range(1000), 3500)
            subject.fill(cluster, (chunk.replace(b"key0", b"{%d}0" % tag) for chunk in chunks))
        yield Figure("one snapshot beside writes: peak memory, to --memory",
                     resident_mib(cluster.entry.pid, "VmHWM") / _MEMORY_MIB, at_most(1))


def compacted_bytes(subject: Subject) -> Iterator[Figure]:
    """The load stops after a number of bytes, so that the speed of a build does not matter."""
    sizes = subject.sizes
    keys = sizes.keys // 25
    with subject.settled_cluster(8, nodes=1, keys=keys, value_bytes=sizes.value_bytes) as cluster:
        def written(kind: str) -> float:
            return cluster.metric(f"decree_disk_{kind}_bytes_total")
        before = written("flushed"), written("compacted")
        with wrk.Load(cluster.entry.http, "put", 64, wrk.UNTIL_STOPPED, keys, sizes.value_bytes):
            wait_until("the data was flushed eight times",
                       lambda: written("flushed") - before[0] >= 8 * keys * sizes.value_bytes, 1200)
            yield Figure("steady puts: bytes compacted per byte flushed",
                         (written("compacted") - before[1]) / (written("flushed") - before[0]))
