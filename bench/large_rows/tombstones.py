"""The first row of a prefix after many deletes before it, as in a queue.

Row deletes: in one shard, the 150,000 keys before the last key of a prefix are deleted. Latency is
sampled each second, at that shard's leader, until the first row takes at most three times as long
as before, for up to 12 s.

Row queue: beside 50 MB of other keys in one shard, a client puts 200 jobs, lists them and deletes
them, until 80,000 have passed. After each round it polls the empty queue and an unused prefix.
"""
import math
import random
import statistics
import time
from collections.abc import Iterator
from typing import NamedTuple

from . import records, wrk
from .cluster import Cluster
from .node import Node
from .report import Figure, at_most
from .subject import Subject

_MAX_SLOWDOWN = 3
_RECOVERY_S = 10
_OTHER_KEYS = 1000
_JOBS_PER_ROUND = 200


class Sample(NamedTuple):
    """Mean latencies in seconds."""
    first_row: float
    get: float


def _sample(node: Node) -> Sample:
    """For one second, one client reads the first row and another gets other keys."""
    with (wrk.Load(node.http, "/v1/kv?prefix=%7Bqueue%7D/&limit=1", 1, 1) as first_row,
          wrk.Load(node.http, "get", 1, 1, _OTHER_KEYS) as get):
        results = first_row.wait(), get.wait()
    if any(result.failed for result in results):
        raise RuntimeError("a read failed")
    return Sample(*(1 / max(1, result.rate) for result in results))


def measure(subject: Subject) -> Iterator[Figure]:
    sizes = subject.sizes
    # Reads go to the queue's leader, whose worker skips the tombstones. It must stay leader.
    with subject.settled_cluster(balancer=False, keys=_OTHER_KEYS) as cluster:
        keys = records.batches("queue", sizes.removed_keys, one_shard=True)
        records.put(cluster.entry, keys)
        last = cluster.entry.call("PUT", "/v1/kv/%7Bqueue%7D%2Flast", records.random_text(256))
        leader = cluster.shards()[int(last.headers["Decree-Shard"])]["leader"]
        node = next(node for node in cluster.nodes if node.id == leader)
        cluster.wait_until_settled()
        samples = [_sample(node) for _ in range(sizes.seconds)]
        before = Sample(statistics.median(sample.first_row for sample in samples),
                        statistics.median(sample.get for sample in samples))

        records.delete(node, keys)
        deleted, recovered_s = time.monotonic(), math.inf
        after: list[Sample] = []
        while recovered_s == math.inf and time.monotonic() - deleted < _RECOVERY_S + 2:
            after.append(_sample(node))
            if after[-1].first_row <= _MAX_SLOWDOWN * before.first_row:
                recovered_s = time.monotonic() - deleted
    yield Figure("deletes: first row before, ms", before.first_row * 1000)
    yield Figure("deletes: first row in the first second / before",
                 after[0].first_row / before.first_row)
    yield Figure("deletes: first row at the end / before", after[-1].first_row / before.first_row,
                 at_most(_MAX_SLOWDOWN))
    yield Figure(f"deletes: s until at most {_MAX_SLOWDOWN} times", recovered_s,
                 at_most(_RECOVERY_S))
    yield Figure("deletes: latency of other gets meanwhile / before",
                 statistics.harmonic_mean([sample.get for sample in after]) / before.get,
                 at_most(1.5))


def _poll_cpu_s(cluster: Cluster, tag: str) -> float:
    before = cluster.cpu_seconds()
    cluster.entry.call("GET", f"/v1/kv?prefix=%7B{tag}%7D/&limit=1")
    return cluster.cpu_seconds() - before


def busy_queue(subject: Subject) -> Iterator[Figure]:
    cluster = subject.small_cluster(subject.sizes.imported_keys, 256, shards=1)
    jobs = subject.sizes.queue_jobs
    for order, numbers in (("rising", range(jobs)), ("random", random.sample(range(jobs), jobs))):
        queue, unused = [], []
        for first in range(0, jobs, _JOBS_PER_ROUND):
            keys = [f"{{{order}}}/{n:010d}" for n in numbers[first:first + _JOBS_PER_ROUND]]
            records.put(cluster.entry, [keys])
            cluster.entry.call("GET", f"/v1/kv?prefix=%7B{order}%7D/&limit={_JOBS_PER_ROUND}")
            records.delete(cluster.entry, [keys])
            _poll_cpu_s(cluster, "unused")  # The first scan also hands the deletes to RocksDB.
            queue.append(_poll_cpu_s(cluster, order))
            unused.append(_poll_cpu_s(cluster, "unused"))
        yield Figure(f"queue, {order} keys: CPU of a poll / unused prefix",
                     statistics.median(queue) / statistics.median(unused), at_most(5))
