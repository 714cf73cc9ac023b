#!/usr/bin/env python3
"""Measure the performance targets that large.py leaves out, and report whether they are met:
bench/table.py [--build build] [--runs 3] [--seconds 4] [--kills 10] [--all] [--json FILE]"""
import argparse
import json
import os
import statistics
import subprocess
import sys
import tempfile

import calm

_OF_A_ROW = ("ops_per_s", "p50_ms", "p99_ms", "cpu_us_per_op")
# Scripts select rows of the JSON report by label, so it keeps the labels of earlier releases.
_JSON_LABELS = {
    "64 groups, times 1 group, 64 in flight": "64 groups, times 1 group, 64 under way",
    "64 groups, times 1 group, 1,024 in flight": "the same, 1,024 under way",
    "write outage, median, s": "longest silence, median, s",
    "1,024 idle shards per node": "1,024 idle shards a node",
    "write amplification per replica": "bytes written by a replica for each put",
}


def _program(build, name, *arguments):
    """What the program reports as JSON."""
    with tempfile.NamedTemporaryFile(suffix=".json") as report:
        flag = "--benchmark_out=" if name == "decree-bench-micro" else "--json="
        subprocess.run([os.path.join(build, name), *arguments, flag + report.name], timeout=1200,
                       check=True, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
                       env={k: v for k, v in os.environ.items() if k != "DECREE_ENDPOINTS"})
        return json.load(report)


class Figures:
    """All that was measured, by name: a list with one figure of each run."""

    def __init__(self, options):
        self.options = options
        self.build = os.path.abspath(options.build)
        self.machine = {}
        self.of = {}
        self.works = {}  # the names of rows, in their order

    def note(self, name, value):
        self.of.setdefault(name, []).append(value)

    def note_row(self, name, row):
        self.works[name] = None
        for figure in _OF_A_ROW:
            self.note(f"{name} {figure}", row[figure])

    def measure(self):
        steps = [self._micro] * self.options.runs + [self._amplification, self._calm]
        steps += [self._untargeted] * self.options.all
        for number, step in enumerate(steps, 1):
            print(f"{number} of {len(steps)}: {step.__name__[1:]}", file=sys.stderr, flush=True)
            step()

    def _micro(self):
        report = _program(self.build, "decree-bench-micro", "--benchmark_out_format=json",
                          "--benchmark_filter=ChosenOnDisk|Embedded|RocksAlone")
        for one in report["benchmarks"]:
            name = one["name"].replace("/process_time", "").replace("/real_time", "")
            self.note(f"{name} ops_per_s", one.get("items_per_second", 0))
            self.note(f"{name} us", 1e6 / max(1e-9, one.get("items_per_second", 0)))

    def _serve(self, names, *arguments):
        """`decree bench` on its usual 50,000 keys: a row for each of its results."""
        how = ("--runs", str(self.options.runs), "--seconds", str(self.options.seconds))
        told = _program(self.build, "decree", "bench", *arguments, "--in-flight", "64", *how)
        self.machine, results = told["machine"], told["results"]
        for name, result in zip(names, results):
            for run in result["runs"]:
                cpu = run["server_cpu_us_per_op"]
                self.note_row(name, {**run, **run["all"], "cpu_us_per_op": cpu})
        return results

    def _amplification(self):
        told = self._serve(["put of 1024 B"], "put", "--value-bytes", "1024")[0]
        self.of["disk"] = [run["disk_bytes_per_byte_put"] / 3 for run in told["runs"]]

    def _untargeted(self):
        self._serve(["put of 128 B"], "put", "--value-bytes", "128")
        self._serve([f"YCSB {letter}" for letter in "ABCDEF"], "ycsb", *"abcdef")

    def _calm(self):
        idle = calm.idle(self.build, 1024)
        for figure in ("cpu_percent_of_a_core", "resident_mib", "ready_after_s"):
            self.note(f"idle {figure}", idle[figure])
        killed = calm.failover(self.build, self.options.kills)
        self.note("killed median", killed["median_s"])
        self.note("killed worst", killed["worst_s"])

    def ratio(self, name, other):
        """Run by run, as both were measured side by side."""
        return [ours / theirs for ours, theirs in zip(self.of[name], self.of[other])]

    def groups_apart(self, under_way):
        return self.ratio(*(f"ChosenOnDisk/groups:{groups}/under_way:{under_way}/batched:1 "
                            "ops_per_s" for groups in (64, 1)))


def rows(figures):
    """(work, figure, wanted, its values); wanted is (">=" or "<=", number)."""
    of, ratio = figures.of, figures.ratio
    return [
        ("embedded, one replica, durable", "put, 64 in flight, times RocksDB's 64 synced threads",
         (">=", 1), ratio("EmbeddedPut/in_flight:64 ops_per_s",
                          "RocksAlone/SyncedPut/threads:64 ops_per_s")),
        ("", "cached get, times RocksDB's time", ("<=", 2),
         ratio("EmbeddedBlockingGet us", "RocksAlone/Get us")),
        ("consensus only, batched", "64 groups, times 1 group, 64 in flight", (">=", 1),
         figures.groups_apart(64)),
        ("", "64 groups, times 1 group, 1,024 in flight", (">=", 1), figures.groups_apart(1024)),
        (f"leader killed, {figures.options.kills} times", "write outage, median, s",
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
    figures = Figures(parser.parse_args())
    figures.measure()
    told = []
    print("| workload | figure | target | median | min | max | met |\n"
          "| --- | --- | --: | --: | --: | --: | --- |")
    for work, figure, (sign, wanted), values in rows(figures):
        median = statistics.median(values)
        met = median >= wanted if sign == ">=" else median <= wanted
        told.append({"work": _JSON_LABELS.get(work, work) or told[-1]["work"],
                     "figure": _JSON_LABELS.get(figure, figure), "wanted": [sign, wanted],
                     "values": values, "median": median, "met": met})
        cells = [f"{value:,.0f}" if value >= 1000 else f"{value:.2f}"
                 for value in (median, min(values), max(values))]
        print(f"| {work} | {figure} | {sign} {wanted:,} | {' | '.join(cells)} "
              f"| {'yes' if met else '**no**'} |")
    print("\n| workload | ops/s | p50 ms | p99 ms | CPU us |\n| --- | --: | --: | --: | --: |")
    for work in figures.works:
        ops, p50, p99, cpu = (statistics.median(figures.of[f"{work} {one}"]) for one in _OF_A_ROW)
        print(f"| {work} | {ops:,.0f} | {p50:.2f} | {p99:.2f} | {cpu:.1f} |")
    if figures.options.json:
        with open(figures.options.json, "w", encoding="utf-8") as file:
            json.dump({"benchmark": "table", "machine": figures.machine, "rows": told,
                       "figures": figures.of}, file)


if __name__ == "__main__":
    main()
