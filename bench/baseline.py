#!/usr/bin/env python3
"""Compares this build with release 0.1.0 in interleaved runs of `decree bench put|get|ycsb`.

Example: bench/baseline.py --pairs 3 put --keys 5000000 --in-flight 64
"""
import argparse
import json
import statistics
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
METRICS = ("ops_per_s", "p50_ms", "p99_ms")


def output_of(*command: str) -> str:
    done = subprocess.run(command, text=True, stdout=subprocess.PIPE, check=False)
    if done.returncode != 0:
        sys.exit(f"error: {' '.join(command)} exited with status {done.returncode}")
    return done.stdout


def measure(build: Path, arguments: list[str]) -> dict[str, float]:
    report = json.loads(output_of(str(build / "decree"), "-o", "json", "bench", *arguments))
    return {f"{result['workload']}, {result.get('in_flight', 'any number')} in flight, {metric}":
            result[metric]["median"] for result in report["results"] for metric in METRICS}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", type=Path, default=ROOT / "build", help="build to measure")
    parser.add_argument("--pairs", type=int, default=3, help="pairs of runs (default: 3)")
    parser.add_argument("workload", choices=("put", "get", "ycsb"))
    parser.add_argument("options", nargs=argparse.REMAINDER, help="passed to decree bench")
    args = parser.parse_args()
    if args.pairs < 1:
        parser.error(f"--pairs must be at least 1, got {args.pairs}")
    if not (args.build / "decree").is_file():
        parser.error(f"{args.build}/decree does not exist; build it or pass --build")
    release = Path(output_of(str(ROOT / "scripts/build-release.sh")).strip())
    old: list[dict[str, float]] = []
    new: list[dict[str, float]] = []
    order = [(release, old), (args.build.resolve(), new)]
    for _ in range(args.pairs):
        for build, runs in order:
            runs.append(measure(build, [args.workload, *args.options]))
        order.reverse()  # Cancels a steady drift in the machine's speed.
    print("| figure | release | this build | ratio: median (min to max) |")
    print("| --- | --: | --: | --: |")
    for name in old[0]:
        ratios = [after[name] / before[name] for before, after in zip(old, new)]
        medians = [statistics.median(run[name] for run in runs) for runs in (old, new)]
        print(f"| {name} | {medians[0]:.6g} | {medians[1]:.6g} "
              f"| {statistics.median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f}) |")


if __name__ == "__main__":
    main()
