"""Small data sets, measured by decree-bench-micro and by `decree bench` on its 50,000 keys.

Rows micro, amplification and ycsb. YCSB uses the standard distributions and one value of 1,000
bytes per record. Its scans query every shard.
"""
import json
from collections.abc import Iterator
from typing import Any

from .report import Figure, at_least, at_most
from .subject import Subject

# The names of the results, and the arguments of `decree bench` that yield them.
Workload = tuple[list[str], list[str]]
KIB_PUTS = (["put of 1024 B"], ["put", "--value-bytes", "1024"])
OTHERS = [(["put of 128 B"], ["put", "--value-bytes", "128"]),
          ([f"YCSB {letter}" for letter in "ABCDEF"], ["ycsb", *"abcdef"])]


def micro_rates(subject: Subject) -> dict[str, float]:
    output = subject.run("decree-bench-micro", "--benchmark_format=json",
                         "--benchmark_filter=ChosenOnDisk|Embedded|RocksAlone")
    return {case["name"].replace("/process_time", "").replace("/real_time", ""):
            case.get("items_per_second", 0) for case in json.loads(output)["benchmarks"]}


def micro_ratios(rates: dict[str, float]) -> Iterator[Figure]:
    yield Figure("embedded: put rate, 64 in flight / RocksDB's with 64 synced threads",
                 rates["EmbeddedPut/in_flight:64"] / rates["RocksAlone/SyncedPut/threads:64"],
                 at_least(1))
    yield Figure("embedded: cached get time / RocksDB's",
                 rates["RocksAlone/Get"] / rates["EmbeddedBlockingGet"], at_most(2))
    for in_flight in (64, 1024):
        many, one = (rates[f"ChosenOnDisk/groups:{groups}/under_way:{in_flight}/batched:1"]
                     for groups in (64, 1))
        yield Figure(f"consensus, {in_flight:,} in flight: 64 groups / one", many / one,
                     at_least(1))


def micro(subject: Subject) -> Iterator[Figure]:
    yield from micro_ratios(micro_rates(subject))


def serve(subject: Subject, workload: Workload, seconds: float,
          runs: int = 1) -> tuple[Any, list[tuple[str, dict[str, Any]]]]:
    """The description of the machine, and each run with the name of its result."""
    names, arguments = workload
    report = subject.bench(*arguments, "--in-flight", "64", "--runs", str(runs),
                           "--seconds", str(seconds))
    return report["machine"], [
        (name, run | run["all"] | {"cpu_us_per_op": run["server_cpu_us_per_op"]})
        for name, result in zip(names, report["results"]) for run in result["runs"]]


def amplification(run: dict[str, Any]) -> float:
    """Per replica."""
    return float(run["disk_bytes_per_byte_put"] / 3)


def measure(workloads: list[Workload], subject: Subject) -> Iterator[Figure]:
    for workload in workloads:
        for name, run in serve(subject, workload, subject.sizes.seconds)[1]:
            yield Figure(f"{name}: requests/s", run["ops_per_s"])
            yield Figure(f"{name}: p50, ms", run["p50_ms"])
            yield Figure(f"{name}: p99, ms", run["p99_ms"])
            yield Figure(f"{name}: server CPU, us", run["cpu_us_per_op"])
            if workload == KIB_PUTS:
                yield Figure(f"{name}: write amplification", amplification(run), at_most(4))
