#!/usr/bin/env python3
"""Print the median and range of several reports of one benchmark as a Markdown table:
bench/summary.py rebalance-*.json"""
import json
import statistics
import sys

_STAGES = ("up_to_catch_up", "up_to_verify", "verified", "done")


def _phases(report):
    for base in ("ratios_to_baseline", "ratios_to_control"):
        for phase, ratios in report.get(base, {}).items():
            for figure in ("throughput", "p99"):
                if figure in ratios:
                    yield f"{phase}: {figure}, {base.replace('_', ' ')}", ratios[figure]


def _paired(paired):
    for figure in ("capacity", "throughput", "p99"):
        if figure in paired:
            yield f"paired: {figure}", paired[figure]["ratio"]
    yield "paired: MiB/s", paired["bytes_per_s"] / 2**20
    if "cpu_ns_per_byte" in paired:
        yield "paired: extra CPU ns per byte moved", paired["cpu_ns_per_byte"]["mean"]


def _rebalance(report):
    if "paired" in report:
        yield from _paired(report["paired"])
        return
    yield "peak, operations/s", report["most_ops_per_s"]
    yield "offered, operations/s", report["offered_ops_per_s"]
    yield from _phases(report)
    for name in ("moves", "add_node", "drain"):
        moves = report[name]
        yield f"{name}: MiB/s", moves["bytes_per_s"] / 2**20
        yield f"{name}: seconds per move, median", moves["move_median_s"]
        yield f"{name}: cutovers", moves["switch_pauses"]
        yield f"{name}: cutovers with waiting writes", moves["switch_pauses_waited"]
        yield f"{name}: cutover pause, median ms", moves["switch_pause_waited_median_ms"]
        yield f"{name}: longest pause, ms", moves["switch_pause_max_ms"]
    yield "scale-out: bytes moved vs minimum", report["filling"].get("bytes_of_least", 0)
    yield "scale-out: replicas from the mean", report["filling"].get("furthest_from_mean", 0)
    between = [one for one in report.get("intervals", []) if one["phase"] in ("calm", "balance")]
    for figure in ("failed", "retries", "redirects"):
        yield f"{figure}, all phases", sum(phase[figure] for phase in report["phases"] + between)


def _move(report):
    yield "cp and sync, MiB/s", report["copy_mib_per_s"]
    for stage in _STAGES:
        for figure in ("mib_per_s", "of_copy"):
            yield f"{stage}: {figure}", report[stage][figure]


def main(paths):
    reports = []
    for path in paths:
        with open(path, encoding="utf-8") as file:
            reports.append(json.load(file))
    if not reports or len({report["benchmark"] for report in reports}) != 1:
        sys.exit(__doc__)
    figures = {}
    for report in reports:
        for name, value in (_move if report["benchmark"] == "move" else _rebalance)(report):
            figures.setdefault(name, []).append(value)
    machine = reports[0]["machine"]
    syncs = [report["machine"]["fdatasync_4k_median_us"] for report in reports]
    print(f"{len(reports)} runs on {machine['cpus']} x {machine['processor']}, "
          f"fdatasync of 4 KiB {min(syncs):.0f}-{max(syncs):.0f} us, "
          f"{json.dumps(reports[0]['settings'])}\n")
    print("| figure | median | min | max |\n| --- | --: | --: | --: |")
    for name, values in figures.items():
        print(f"| {name} | {statistics.median(values):.2f} | {min(values):.2f} "
              f"| {max(values):.2f} |")


if __name__ == "__main__":
    main(sys.argv[1:])
