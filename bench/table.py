#!/usr/bin/env python3
"""Run large.py's rows micro, amplification, calm and failover, and report on their targets:
bench/table.py [--build build] [--runs 3] [--seconds 4] [--kills 10] [--all] [--json FILE]"""
import argparse
import collections
import json
import statistics
import sys

from large_rows import failover, idle, small
from large_rows.subject import standalone

_OF_A_ROW = ("ops_per_s", "p50_ms", "p99_ms", "cpu_us_per_op")


def measure(options):
    """The machine, the micro benchmarks' ratios, and a list by name with one figure of each run."""
    subject, ratios, of = standalone(options.build), [], collections.defaultdict(list)
    steps = ["micro"] * options.runs + ["amplification", "calm"] + ["untargeted"] * options.all
    workloads = {"amplification": [small.KIB_PUTS], "untargeted": small.OTHERS}
    for number, step in enumerate(steps, 1):
        print(f"{number} of {len(steps)}: {step}", file=sys.stderr, flush=True)
        if step == "micro":
            rates = small.micro_rates(subject)
            ratios.append([figure.value for figure in small.micro_ratios(rates)])
            for name, rate in rates.items():
                of[f"{name} ops_per_s"].append(rate)
                of[f"{name} us"].append(1e6 / max(1e-9, rate))
        elif step == "calm":
            calm, killed = idle.calm_report(subject, 1024), failover.report(subject, options.kills)
            for figure in ("cpu_percent_of_a_core", "resident_mib", "ready_after_s"):
                of[f"idle {figure}"] = [calm[figure]]
            of["killed median"], of["killed worst"] = [killed["median_s"]], [killed["worst_s"]]
        for workload in workloads.get(step, []):
            machine, runs = small.serve(subject, workload, options.seconds, options.runs)
            for name, run in runs:
                for figure in _OF_A_ROW:
                    of[f"{name} {figure}"].append(run[figure])
                if step == "amplification":
                    of["disk"].append(small.amplification(run))
    return machine, ratios, dict(of)


def rows(ratios, of, kills):
    """(work, figure, wanted, its values); wanted is (">=" or "<=", number)."""
    put, get, few, many = zip(*ratios)
    return [
        ("embedded, one replica, durable", "put, 64 in flight, times RocksDB's 64 synced threads",
         (">=", 1), put),
        ("", "cached get, times RocksDB's time", ("<=", 2), get),
        ("consensus only, batched", "64 groups, times 1 group, 64 in flight", (">=", 1), few),
        ("", "64 groups, times 1 group, 1,024 in flight", (">=", 1), many),
        (f"leader killed, {kills} times", "write outage, median, s",
         ("<=", 0.5), of["killed median"]),
        ("", "worst, s", ("<=", 1), of["killed worst"]),
        ("1,024 idle shards per node", "% of a core", ("<=", 1), of["idle cpu_percent_of_a_core"]),
        ("", "resident, MiB", ("<=", 256), of["idle resident_mib"]),
        ("", "restart to ready, s", ("<=", 5), of["idle ready_after_s"]),
        ("values of 1 KiB", "write amplification per replica", ("<=", 4), of["disk"]),
    ]


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", default="build", help="Build directory.")
    parser.add_argument("--runs", type=int, default=3, help="Runs per measurement.")
    parser.add_argument("--seconds", type=float, default=4, help="Duration of each run.")
    parser.add_argument("--kills", type=int, default=10, help="Number of leader kills.")
    parser.add_argument("--all", action="store_true",
                        help="Also measure small values and YCSB.")
    parser.add_argument("--json", help="Write the report to this file.")
    options = parser.parse_args()
    machine, ratios, of = measure(options)
    told = []
    print("| workload | figure | target | median | min | max | met |\n"
          "| --- | --- | --: | --: | --: | --: | --- |")
    for work, figure, (sign, wanted), values in rows(ratios, of, options.kills):
        median = statistics.median(values)
        met = median >= wanted if sign == ">=" else median <= wanted
        told.append({"work": work or told[-1]["work"], "figure": figure, "wanted": [sign, wanted],
                     "values": values, "median": median, "met": met})
        cells = [f"{value:,.0f}" if value >= 1000 else f"{value:.2f}"
                 for value in (median, min(values), max(values))]
        print(f"| {work} | {figure} | {sign} {wanted:,} | {' | '.join(cells)} "
              f"| {'yes' if met else '**no**'} |")
    print("\n| workload | ops/s | p50 ms | p99 ms | CPU us |\n| --- | --: | --: | --: | --: |")
    for work in [name.removesuffix(" p50_ms") for name in of if name.endswith(" p50_ms")]:
        ops, p50, p99, cpu = (statistics.median(of[f"{work} {one}"]) for one in _OF_A_ROW)
        print(f"| {work} | {ops:,.0f} | {p50:.2f} | {p99:.2f} | {cpu:.1f} |")
    if options.json:
        with open(options.json, "w", encoding="utf-8") as file:
            json.dump({"benchmark": "table", "machine": machine, "rows": told, "figures": of}, file)


if __name__ == "__main__":
    main()
