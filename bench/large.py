#!/usr/bin/env python3
"""Measures three nodes with millions of keys, slow disks, mass deletes and bounded memory.

The first run fills a cluster in DIRECTORY, and later runs reuse it. With --baseline, release 0.1.0
gets a second cluster, and the two take turns with each load. docs/benchmarks.md describes the rows.
Needs wrk and the build of scripts/test.sh. Exits with 1 if a row fails to run on the current build.
"""
import argparse
import dataclasses
import shutil
import signal
import subprocess
import sys
from pathlib import Path

from large_rows import memory
from large_rows.report import CURRENT, RELEASE, Report
from large_rows.runner import DEFAULT_ROWS, ROWS, Runner
from large_rows.subject import TINY, Sizes, Subject

ROOT = Path(__file__).resolve().parents[1]
SIZE_OPTIONS = {"keys": "keys in the filled cluster", "value_bytes": "size of their values",
                "rounds": "rounds of the rows that measure rates", "seconds": "duration of a load"}


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("directory", type=Path, help="5 million keys take 5 GB per cluster")
    parser.add_argument("--build", type=Path, default=ROOT / "build", help="build to measure")
    parser.add_argument("--baseline", action="store_true", help="also measure release 0.1.0")
    parser.add_argument("--rows", type=lambda text: text.split(","), default=DEFAULT_ROWS,
                        metavar="A,B", help=f"any of {', '.join(ROWS)} (default: all but scale)")
    parser.add_argument("--memory", metavar="SIZE", help="for decreed --memory, such as 1GiB")
    parser.add_argument("--tiny", action="store_true", help="tiny sizes, to test this program")
    for name, text in SIZE_OPTIONS.items():
        parser.add_argument(f"--{name.replace('_', '-')}", type=int, metavar="N",
                            help=f"{text} (default: {getattr(Sizes(), name)})")
    args = parser.parse_args()
    given = {name: value for name in SIZE_OPTIONS if (value := getattr(args, name)) is not None}
    args.sizes = dataclasses.replace(TINY if args.tiny else Sizes(), **given)
    if args.sizes.keys < 1000 or min(given.values(), default=1) < 1:
        parser.error("--keys must be at least 1000, and the other numbers at least 1")
    if unknown := [name for name in args.rows if name not in ROWS]:
        parser.error(f"unknown row '{unknown[0]}'; the rows are {', '.join(ROWS)}")
    try:
        memory.rss_target(args.memory)
    except ValueError as error:
        parser.error(f"--memory: {error}")
    args.library = args.build.resolve() / "tests/cluster/libslow_reads.so"
    if not args.library.exists() or not shutil.which("wrk"):
        parser.error(f"wrk or {args.library} is missing; run scripts/test.sh first")
    return args


def main() -> int:
    args = parse_arguments()
    builds = {CURRENT: args.build.resolve()}
    if args.baseline:
        release = subprocess.check_output([ROOT / "scripts/build-release.sh"], text=True)
        builds = {RELEASE: Path(release.strip())} | builds
    subjects = [Subject(name, build, args.directory.resolve(), args.sizes, args.library,
                        args.memory) for name, build in builds.items()]
    if args.memory and not subjects[-1].has_memory_flag:
        sys.exit(f"error: {args.build / 'decreed'} has no --memory option")
    args.directory.mkdir(parents=True, exist_ok=True)
    report = Report(list(builds))
    runner = Runner(subjects, report)
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the nodes are stopped
    try:
        for name, row in ROWS.items():
            if name in args.rows:
                runner.run(name, row, args.sizes.rounds)
    except KeyboardInterrupt:
        return 130
    finally:
        runner.stop()
        print(f"\n{report.table()}")
    return int(any(build == CURRENT for build, _, _ in report.failures))


if __name__ == "__main__":
    sys.exit(main())
