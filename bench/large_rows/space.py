"""The space that is still held some time after all keys were deleted, expired or overwritten.

Row space: the size of the table files of four shards 30 s after all 150,000 keys were deleted or
expired, relative to their size before.

Rows overwrite-64 and overwrite-256: 190 MiB of large values are overwritten ten times in that many
shards. The figure is the size of the data directory relative to the live data.
"""
import random
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

from . import records
from .cluster import Cluster
from .node import allocated_mib
from .report import Figure, at_most
from .subject import Subject

_LARGE_VALUE_BYTES = 128 << 10
_OVERWRITES = 10
_MAX_SPACE_FACTOR = 3


def _table_bytes(cluster: Cluster) -> int:
    return sum(sum(node.table_bytes().values()) for node in cluster.nodes)


def _full_bytes(cluster: Cluster) -> int:
    time.sleep(1)  # for flushes that are running
    if not (size := _table_bytes(cluster)):
        raise RuntimeError("no table was written, so there is no space to reclaim")
    return size


def measure(subject: Subject) -> Iterator[Figure]:
    """The two clusters are loaded in turn, and then wait together."""
    sizes = subject.sizes
    keys = records.batches("removed", sizes.space_keys, one_shard=False)
    with (subject.settled_cluster(sizes.space_shards) as deleting,
          subject.settled_cluster(sizes.space_shards) as expiring):
        records.put(deleting.entry, keys)
        expired = records.put_expiring(expiring.entry, keys, spare_s=2)
        full = {cluster: _full_bytes(cluster) for cluster in (expiring, deleting)}
        records.delete(deleting.entry, keys)
        removals = [(time.time(), "deletes", deleting), (expired, "expiry", expiring)]
        for removed, cause, cluster in sorted(removals, key=lambda removal: removal[0]):
            time.sleep(max(0, removed + sizes.space_wait_s - time.time()))
            held = _table_bytes(cluster)
            yield Figure(f"space: tables before {cause}, MiB", full[cluster] / 2**20)
            yield Figure(f"space: held {sizes.space_wait_s} s after {cause}, %",
                         100 * held / full[cluster], at_most(20))


def after_overwrites(shard_factor: int, subject: Subject) -> Iterator[Figure]:
    """On one node, because every replica holds the same. It ends when the target is met."""
    sizes = subject.sizes
    shards, live_mib = shard_factor * sizes.shards, sizes.overwritten_mib
    keys = range((live_mib << 20) // _LARGE_VALUE_BYTES)
    value = random.randbytes(_LARGE_VALUE_BYTES)
    with subject.settled_cluster(shards, nodes=1) as cluster, ThreadPoolExecutor(8) as pool:
        node, started = cluster.entry, time.monotonic()
        for _ in range(1 + _OVERWRITES):
            list(pool.map(lambda key: node.call("PUT", f"/v1/kv/{key}?timeout=60s", value), keys))
        ended = time.monotonic()
        name = f"overwrites in {shards} shards"
        yield Figure(f"{name}: MiB/s", (1 + _OVERWRITES) * live_mib / (ended - started))
        yield Figure(f"{name}: MiB on disk at the end", allocated_mib(node.data))
        while ((held := allocated_mib(node.data)) > _MAX_SPACE_FACTOR * live_mib and
               time.monotonic() < ended + sizes.overwrite_wait_s):
            time.sleep(1)
        yield Figure(f"{name}: idle s", time.monotonic() - ended)
        yield Figure(f"{name}: then the log, MiB", allocated_mib(node.data / "log"))
        yield Figure(f"{name}: then on disk / live", held / live_mib, at_most(_MAX_SPACE_FACTOR))
