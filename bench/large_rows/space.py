"""The table space that is still held some time after all keys were deleted or expired."""
import time
from collections.abc import Iterator

from . import records
from .cluster import Cluster
from .report import Figure, at_most
from .subject import Subject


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
    with (subject.temporary_cluster(sizes.space_shards) as deleting,
          subject.temporary_cluster(sizes.space_shards) as expiring):
        deleting.grow_to_three()
        expiring.grow_to_three()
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
