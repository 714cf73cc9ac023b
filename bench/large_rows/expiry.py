"""The rate of other writers while many keys expire at once.

Row expiry: 150,000 keys expire in the same second, first in one shard and then across all. Puts to
1,000 other keys are counted per second until the keys are gone, for up to 20 s. Removal is paced,
so one shard can take longer than that. Row expiry-1 writes over one connection.
"""
import math
import statistics
import time
import urllib.parse
from collections.abc import Iterator

from . import records, wrk
from .cluster import Cluster
from .report import Figure, at_least, at_most
from .subject import Subject

_WRITTEN_KEYS = 1000
_MAX_WAIT_S = 20


def rates(per_second: dict[int, int], first: int, end: int) -> list[int]:
    """wrk prints nothing for a second without a response."""
    return [per_second.get(second, 0) for second in range(first, end)]


def _expiry_spread_s(cluster: Cluster, keys: records.Batches) -> float:
    """A TTL counts from when its batch is proposed, so the keys of a late batch expire late."""
    times = [int(cluster.entry.call("GET", f"/v1/kv/{urllib.parse.quote(key, safe='')}")
                 .headers["Decree-Expires-At"])
             for batch in keys for key in (batch[0], batch[-1])]
    return (max(times) - min(times)) / 1000


def _sleep_until(unix_s: float) -> None:
    time.sleep(max(0, unix_s - time.time()))


def _measure(subject: Subject, cluster: Cluster, one_shard: bool,
             connections: int) -> Iterator[Figure]:
    name = f"expiry in {'one shard' if one_shard else 'all shards'}"
    name += ", one connection" if connections == 1 else ""
    before_s = subject.sizes.seconds
    keys = records.batches("expiring", subject.sizes.removed_keys, one_shard)
    expiry = records.put_expiring(cluster.entry, keys, spare_s=before_s + 3)
    yield Figure(f"{name}: spread of expiry times, s", _expiry_spread_s(cluster, keys), at_most(1))
    if time.time() > expiry - before_s - 0.5:
        raise RuntimeError("too little time is left to measure the rate before the expiry")
    _sleep_until(expiry - before_s - 1)
    with wrk.Load(cluster.entry.http, "timed-put", connections, wrk.UNTIL_STOPPED,
                  _WRITTEN_KEYS) as load:
        _sleep_until(expiry)
        while (left := cluster.key_count() > _WRITTEN_KEYS) and time.time() < expiry + _MAX_WAIT_S:
            time.sleep(0.2)
        ended = time.time()
        _sleep_until(math.ceil(ended) + 1)  # A second's count is printed at a later response.
        result = load.stop()
    before = statistics.mean(rates(result.per_second, expiry - before_s, expiry))
    during = rates(result.per_second, expiry, math.ceil(ended))
    yield Figure(f"{name}: puts/s before", before)
    yield Figure(f"{name}: puts meanwhile / before", statistics.mean(during) / before,
                 at_least(0.5))
    yield Figure(f"{name}: worst second / before", min(during) / before, at_least(0.5))
    yield Figure(f"{name}: failed puts", result.failed, at_most(0))
    yield Figure(f"{name}: s until all are deleted", math.inf if left else ended - expiry)


def measure(subject: Subject, one_shard: bool = False, connections: int = 64) -> Iterator[Figure]:
    with subject.settled_cluster(keys=_WRITTEN_KEYS) as cluster:
        yield from _measure(subject, cluster, one_shard, connections)
