"""Puts and gets through the C++ client.

Rows native-put and native-get: each build's own `decree bench` uses 1,000 keys, with 64 requests in
flight and with one. CPU time is summed over the nodes. Valkey runs a primary and a replica with
`appendfsync always`, and SET with WAIT 1 counts as one put. It thus keeps two copies, where Decree
keeps three.

Row latency has one put in flight over all keys of the filled cluster. Row large-values puts 16 KiB
values into 50,000 keys. Both rows load every build through the client of --build.

Row spread writes 50,000 keys in 1, 16, 64 and 256 shards, and the four clusters take turns. With 64
puts in flight, many shards are slower because each put has a slot almost to itself. With 1,000, one
shard is slower because its leader takes every request.
"""
import json
import statistics
from collections.abc import Iterator
from typing import Any

from . import intervals, valkey
from .cluster import Cluster
from .report import Figure, Target, at_least, at_most
from .subject import Subject

_HOT_KEYS = 1000
_LARGE_VALUE_BYTES = 16 << 10
_SHARDS_IN_FLIGHT = (64, 1000)


def _bench(subject: Subject, cluster: Cluster, kind: str, keys: int,
           *in_flight: int) -> list[dict[str, Any]]:
    """One run per concurrency, with the build's own client. Writing the keys is the warm-up."""
    report = subject.command(
        cluster, "-o", "json", "bench", kind, "--keys", str(keys), "--value-bytes",
        str(subject.sizes.value_bytes), "--seconds", str(subject.sizes.seconds), "--warm-up", "0",
        "--in-flight", ",".join(map(str, in_flight)))
    return [result["runs"][0] for result in json.loads(report)["results"]]


def valkey_put(subject: Subject) -> Iterator[Figure]:
    servers = subject.keep("valkey", lambda: valkey.pair(subject.row_directory()))
    yield Figure("Valkey SET and WAIT 1/s", servers.measure_puts(
        64, subject.sizes.seconds, _HOT_KEYS, subject.sizes.value_bytes))


def put(subject: Subject) -> Iterator[Figure]:
    cluster = subject.small_cluster()
    before = cluster.cpu_seconds()
    run, = _bench(subject, cluster, "put", _HOT_KEYS, 64)
    cpu_us = 1e6 * (cluster.cpu_seconds() - before) / (run["ops"] + _HOT_KEYS)
    yield Figure("native put/s", run["ops_per_s"])
    yield Figure("native put: p99, ms", run["all"]["p99_ms"])
    yield Figure("native put: server CPU, us", cpu_us, Target(0.65, False, of_other=True))
    if theirs := subject.shared.get("Valkey SET and WAIT 1/s"):
        yield Figure("native put: rate / Valkey's", run["ops_per_s"] / theirs, at_least(2))


def single_put(subject: Subject) -> Iterator[Figure]:
    run, = _bench(subject, subject.small_cluster(), "put", _HOT_KEYS, 1)
    yield Figure("one in flight, 1,000 keys: put p50, ms", run["all"]["p50_ms"],
                 at_most(0.7, of_release=True))


def single_put_filled(subject: Subject) -> Iterator[Figure]:
    sizes = subject.sizes
    load = subject.start_load(subject.cluster, sizes.keys, sizes.value_bytes, 100, in_flight=1)
    result = intervals.measure(load, sizes.warm_up_s, sizes.seconds)
    name = f"one in flight, {sizes.keys:,} keys"
    yield Figure(f"{name}: put p50, ms", result.p50_ms, at_most(0.7, of_release=True))
    yield Figure(f"{name}: failed requests", result.failed, at_most(0))


def get(subject: Subject) -> Iterator[Figure]:
    single, many = _bench(subject, subject.small_cluster(), "get", _HOT_KEYS, 1, 64)
    yield Figure("native get/s", many["ops_per_s"], at_least(100_000))
    yield Figure("one in flight, 1,000 keys: get p50, ms", single["all"]["p50_ms"], at_most(0.08))


def fill_large(subject: Subject) -> Iterator[Figure]:
    """A step of its own, so that the first round does not meet the compactions of the fill."""
    subject.small_cluster(subject.sizes.native_keys, _LARGE_VALUE_BYTES)
    yield from ()


def large_put(subject: Subject) -> Iterator[Figure]:
    """Not `decree bench`, which would write all keys again before each round."""
    sizes = subject.sizes
    cluster = subject.small_cluster(sizes.native_keys, _LARGE_VALUE_BYTES)
    load = subject.start_load(cluster, sizes.native_keys, _LARGE_VALUE_BYTES, 100)
    result = intervals.measure(load, sizes.warm_up_s, sizes.seconds)
    yield Figure("16 KiB put/s", result.rate, at_least(2, of_release=True))
    yield Figure("16 KiB put: failed requests", result.failed, at_most(0))


def _shards_name(shards: int, in_flight: int) -> str:
    return f"{in_flight:,} in flight, {shards} shards: put/s"


def put_in_shards(index: int, subject: Subject) -> Iterator[Figure]:
    shards = subject.sizes.shard_counts[index]
    # The other clusters of this row wait meanwhile, and their heartbeats would take CPU time.
    cluster = subject.small_cluster(shards=shards, flags=("--sleep-after-ms", "1000"))
    runs = _bench(subject, cluster, "put", subject.sizes.native_keys, *_SHARDS_IN_FLIGHT)
    for in_flight, run in zip(_SHARDS_IN_FLIGHT, runs):
        yield Figure(_shards_name(shards, in_flight), run["ops_per_s"])


def spread_percent(rounds_by_case: list[list[float]]) -> float:
    """Of the cases' medians, because noise would widen the spread within every single round."""
    medians = [statistics.median(rounds) for rounds in rounds_by_case]
    return 100 * (1 - min(medians) / max(medians))


def shard_spread(subject: Subject) -> Iterator[Figure]:
    for in_flight in _SHARDS_IN_FLIGHT:
        rates = [subject.history[_shards_name(shards, in_flight)]
                 for shards in subject.sizes.shard_counts]
        yield Figure(f"{in_flight:,} in flight: slowest shard count below fastest, %",
                     spread_percent(rates), at_most(20))
