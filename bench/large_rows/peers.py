"""Row peers: an embedded node beside RocksDB, LMDB and SQLite (bench/micro/embedded_bench.cc).

decree-N is a single node with N shards, and trio-N one of three with leases on. The stores take
turns, and the first round only warms them up.
"""
import collections
import json
import os
import statistics
from collections.abc import Iterator
from unittest import mock

from .report import Figure, at_least
from .subject import Subject

_RATIOS = (("multiget-hot/decree-1", "get-hot/decree-1", 0.7),
           ("scan-50/decree-1", "scan-50/rocksdb", 0.55),
           ("iterate/decree-1", "iterate/rocksdb", 0.7),
           ("get-hot/trio-4", "get-hot/decree-4", 0.7),
           ("read-95-x4/trio-4", "read-95-x4/decree-4", 0.25))


def measure(subject: Subject) -> Iterator[Figure]:
    with mock.patch.dict(os.environ, DECREE_BENCH_KEYS=str(subject.sizes.keys),
                         DECREE_BENCH_ROUNDS=str(1 + subject.sizes.rounds)):
        output = subject.run("decree-bench-micro", "--benchmark_filter=^Peers",
                             "--benchmark_format=json", "--benchmark_min_time=0.25",
                             timeout_s=1200 + subject.sizes.keys // 1000)  # most of it is loading
    rates: dict[str, list[float]] = collections.defaultdict(list)
    for case in json.loads(output)["benchmarks"]:
        name, _, rest = case["name"].removeprefix("Peers/").partition("/round:")
        if not rest.startswith("0/"):
            rates[name].append(case["items_per_second"])
    for name, values in rates.items():
        yield Figure(f"peers: {name}, thousands/s", statistics.median(values) / 1000)
    for name, baseline, target in _RATIOS:
        ratio = statistics.median(a / b for a, b in zip(rates[name], rates[baseline]))
        yield Figure(f"peers: {name} to {baseline}", ratio, at_least(target))
