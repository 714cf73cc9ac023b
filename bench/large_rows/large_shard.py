"""One large shard: moving it while it is written, importing into it, and restarting.

Rows busy-paced, busy-small and busy-large: three nodes with --memory 512MiB hold one shard of
2 GiB. A fourth node joins and the third is drained; then the same again, but it is killed instead.
The writers overwrite random keys through the native client. Paced ones write values of 100 kB at
half of the move's rate limit, which is lowered to what a disk shared by four nodes sustains. The
others keep 64 puts of 256 bytes or of 100 kB in flight. Their rate is compared with that of the
interval before the move.

Row one-shard: one node imports 1 GB in random order, into one shard and into 64. Table bytes are
counted once compactions have ended. The node is then killed under saturated puts, and timed until
it answers a scan of all shards.
"""
import functools
import random
import statistics
import time
from collections.abc import Iterator
from typing import Any, NamedTuple

from . import intervals, records, wrk
from .cluster import Cluster
from .node import wait_until
from .report import Figure, at_least, at_most
from .subject import Subject

_MEMORY_MIB = 512
_MOVE_TIMEOUT_S = 900
_LARGE_VALUE_BYTES = 100_000
_PACED_COPY_BYTES_PER_S = 24 << 20


class Writers(NamedTuple):
    name: str
    value_bytes: int
    paced: bool


PACED = Writers("busy-paced", _LARGE_VALUE_BYTES, True)
SMALL = Writers("busy-small", 256, False)
LARGE = Writers("busy-large", _LARGE_VALUE_BYTES, False)


def _shard_moves(cluster: Cluster) -> list[dict[str, Any]]:
    moves = [move for move in cluster.moves() if move["shard"] == 0]
    return sorted(moves, key=lambda move: int(move["id"]))


def _follow_move(cluster: Cluster, index: int) -> list[dict[str, Any]]:
    """Samples of the shard's move with that index, until it is done."""
    samples: list[dict[str, Any]] = []

    def ended() -> bool:
        samples.extend(_shard_moves(cluster)[index:index + 1])
        return bool(samples) and samples[-1]["finished"] is not None

    wait_until("the move has ended", ended, _MOVE_TIMEOUT_S, every=0.5)
    if samples[-1]["stage"] != "done":
        raise RuntimeError(f"the move was rolled back: {samples[-1]['error']}")
    return samples


def _replace_node(subject: Subject, cluster: Cluster, writers: Writers, keys: int,
                  cause: str) -> Iterator[Figure]:
    leaving, index = cluster.nodes[-1], len(_shard_moves(cluster))
    cluster.add_node()
    rate = None
    if writers.paced:
        cluster.configure(move_rate_bytes_per_s=_PACED_COPY_BYTES_PER_S)
        rate = _PACED_COPY_BYTES_PER_S // 2 // writers.value_bytes
    with subject.start_load(cluster, keys, writers.value_bytes, 100, rate=rate) as load:
        intervals.end_interval_after(subject.sizes.control_s, load)
        if cause == "drain":
            cluster.entry.admin(f"nodes/{leaving.id}:drain", "POST", {})
        else:
            cluster.nodes.remove(leaving)
            leaving.kill()
        samples = _follow_move(cluster, index)
        before, during = load.finish()
    name, last = f"{writers.name}, {cause}", samples[-1]
    yield Figure(f"{name}: s", (last["finished"] - last["created"]) / 1000)
    yield Figure(f"{name}: copies", max(one["copies"] or 1 for one in samples), at_most(1))
    yield Figure(f"{name}: failed puts", before.failed + during.failed, at_most(0))
    yield Figure(f"{name}: writes, MB/s", during.rate * writers.value_bytes / 1e6)
    yield Figure(f"{name}: writes / before", during.rate / before.rate)
    yield Figure(f"{name}: share of the time with a write limit",
                 statistics.mean(bool(one["write_limit_bytes_per_s"]) for one in samples))
    yield Figure(f"{name}: peak RSS / budget", cluster.peak_rss_mib() / _MEMORY_MIB, at_most(1.25))
    if cause == "drain":
        cluster.drain(leaving)
        cluster.remove_drained(leaving)


def move(writers: Writers, subject: Subject) -> Iterator[Figure]:
    keys = (subject.sizes.large_shard_mib << 20) // writers.value_bytes
    with subject.temporary_cluster(1, flags=["--memory", f"{_MEMORY_MIB}MiB"]) as cluster:
        subject.fill_keys(cluster, keys, writers.value_bytes)
        usual_rate = cluster.entry.admin("settings")["move_rate_bytes_per_s"]
        cluster.configure(move_rate_bytes_per_s=1 << 30)
        cluster.grow_to(3, _MOVE_TIMEOUT_S)
        cluster.configure(rebalance="off", dead_node_delay_s=5, move_rate_bytes_per_s=usual_rate)
        for cause in ("drain", "repair"):
            yield from _replace_node(subject, cluster, writers, keys, cause)


def _restart_s(subject: Subject, cluster: Cluster, keys: int) -> float:
    with wrk.Load(cluster.entry.http, "put", 64, wrk.UNTIL_STOPPED, keys):
        time.sleep(subject.sizes.seconds)
        cluster.entry.kill()
    started = time.monotonic()
    cluster.entry.start()
    wait_until("the node serves", functools.partial(cluster.entry.call, "GET", "/v1/kv?limit=1"),
               120, every=0.02)
    return time.monotonic() - started


def import_and_restart(subject: Subject) -> Iterator[Figure]:
    keys = subject.sizes.large_import_keys
    order = random.sample(range(keys), keys)
    rates, restarts = [], []
    for shards in (1, subject.sizes.shards):
        with subject.temporary_cluster(shards) as cluster:
            rates.append(keys / subject.fill(cluster, records.tsv(order, 256)))
            wait_until("compactions have ended",
                       lambda: cluster.metric("decree_disk_pending_compaction_bytes") == 0, 600)
            wait_until("the shards have reported their sizes",
                       lambda: all(shard["bytes"] for shard in cluster.shards()), 60)
            written = sum(cluster.metric(f"decree_disk_{kind}_bytes_total")
                          for kind in ("flushed", "compacted"))
            stored = sum(shard["bytes"] for shard in cluster.shards())
            restarts.append(statistics.mean(_restart_s(subject, cluster, keys)
                                            for _ in range(subject.sizes.restarts)))
        yield Figure(f"one-shard: import into {shards}, keys/s", rates[-1])
        yield Figure(f"one-shard: import into {shards}, table bytes per byte", written / stored,
                     at_most(4))
        yield Figure(f"one-shard: restart with {shards}, s", restarts[-1])
    yield Figure("one-shard: import rate / many shards", rates[0] / rates[1], at_least(0.7))
    yield Figure("one-shard: restart / many shards", restarts[0] / restarts[1], at_most(1.5))
