"""An empty embedded store with default options, measured by bench/micro/open_bench.cc.

Row embedded: allocated disk space, descriptors, and the time to open relative to RocksDB. Also
the cost of the 120th run that opens a store, puts one key and closes it.
"""
import json
import statistics
from collections.abc import Iterator

from .report import Figure, at_most
from .subject import Subject


def figures(output: str) -> Iterator[Figure]:
    """From Google Benchmark's JSON, which is empty if no case matched."""
    runs = json.loads(output)["benchmarks"] if output.strip() else []

    def median(case: str, field: str) -> float:
        matching = [run for run in runs
                    if run["name"].startswith(case) and run["run_type"] == "iteration"]
        if not matching:
            raise RuntimeError(f"decree-bench-micro has no case {case}; rebuild it")
        for run in matching:
            if run.get("error_occurred"):
                raise RuntimeError(f"{case}: {run['error_message']}")
        return float(statistics.median(run[field] for run in matching))

    open_ms = median("OpenEmptyNode", "real_time")
    yield Figure("embedded: disk, MiB", median("OpenEmptyNode", "disk_bytes") / 2**20, at_most(32))
    yield Figure("embedded: descriptors", median("OpenEmptyNode", "descriptors"), at_most(40))
    yield Figure("embedded: open, ms", open_ms)
    yield Figure("embedded: open / RocksDB's", open_ms / median("OpenEmptyRocks", "real_time"),
                 at_most(6))
    yield Figure("embedded: CPU of run 120 / run 1",
                 median("ReopenNode", "last_cpu_ms") / median("ReopenNode", "first_cpu_ms"),
                 at_most(2))
    yield Figure("embedded: written by run 120, MiB",
                 median("ReopenNode", "last_written_bytes") / 2**20, at_most(2))


def measure(subject: Subject) -> Iterator[Figure]:
    yield from figures(subject.run(
        "decree-bench-micro", "--benchmark_filter=OpenEmpty|ReopenNode", "--benchmark_format=json",
        f"--benchmark_repetitions={3 * subject.sizes.rounds}",
        "--benchmark_enable_random_interleaving"))
