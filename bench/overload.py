#!/usr/bin/env python3
"""Overload three nodes tenfold in four ways, then measure a normal load alongside thousands of
idle and slow connections: bench/overload.py [--build build] [--seconds 60]
[--idle 5000,10000] [--json FILE]"""
import argparse
import json
import resource

from large_rows import tenfold
from large_rows.subject import standalone


def _show(overloads, crowds):
    print("| |", " | ".join(map(tenfold.title, overloads)), "| target |")
    print("| --- |" + " --: |" * (len(overloads) + 1))
    for row in zip(*map(tenfold.figures, overloads)):
        figure, _, wanted = row[0]
        cells = " | ".join(_cell(value, wanted) for _, value, _ in row)
        print(f"| {figure} | {cells} | {str(wanted or '').replace(',', '')} |")
    print("\n| extra connections | kept open | puts/s vs baseline | p99 vs baseline "
          "| probes rejected | no effect |\n| --- | --: | --: | --: | --: | --- |")
    for one in crowds:
        served = [f"{one['ratios'][figure]:.2f}" for figure in ("ops_per_s", "p99_ms")]
        if one["with"]["ops_per_s"] == 0:
            served = ["rejected", ""]
        print(f"| {one['crowd']} | {one['held']:,} | {' | '.join(served)} | {one['turned_away']} "
              f"| {'yes' if one['met'] else '**no**'} |")


def _cell(value, wanted):
    """What is missed is bold."""
    told = f"{value:,.0f}" if value >= 100 else f"{value:.2f}"
    return f"**{told}**" if wanted and not wanted.is_met([value]) else told


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", default="build", help="Directory with decreed and decree.")
    parser.add_argument("--seconds", type=float, default=60, help="Duration of each overload.")
    parser.add_argument("--idle", default="5000,10000", help="Total idle connection counts.")
    parser.add_argument("--json", help="Write the report to this file.")
    options = parser.parse_args()
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    with tenfold.pinned_cluster(standalone(options.build)) as cluster:
        overloads = [tenfold.overload(cluster, way, options.seconds) for way in tenfold.WAYS]
        crowds = list(tenfold.beside_crowds(cluster, options.seconds / 12,
                                            map(int, options.idle.split(","))))
    _show(overloads, crowds)
    if options.json:
        with open(options.json, "w", encoding="utf-8") as file:
            json.dump({"benchmark": "overload", "open_files": most, "overloads": overloads,
                       "crowds": crowds}, file)


if __name__ == "__main__":
    main()
