#!/usr/bin/env python3
"""Measures backups of three nodes to MinIO, and restores from it, against their targets.

The first run fills a cluster in DIRECTORY, and later runs reuse it. bench/large_rows/location.py
and redeploy.py describe the rows. Needs micromamba for MinIO, wrk and a full build: run
scripts/test.sh, then `cmake --build build`. Exits with 1 if a row fails to run.
"""
import argparse
import functools
import signal
import sys
from pathlib import Path

import large
from large_rows import location, redeploy
from large_rows.report import CURRENT, Report
from large_rows.runner import Row, Runner
from large_rows.subject import Build, Sizes, Subject, Tools

ROW_NAMES = ["cost", "restore", "disk", "start", "stop", "throughput", "tenfold"]


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("directory", type=Path, help="4 million keys take 40 GB with tenfold")
    parser.add_argument("--build", type=Path, default=large.ROOT / "build", help="build to measure")
    parser.add_argument("--keys", type=int, default=4_000_000, metavar="N",
                        help="keys in the filled cluster (default: 4,000,000)")
    parser.add_argument("--every", type=float, default=60, metavar="SECONDS",
                        help="interval of the backups under load (default: 60)")
    parser.add_argument("--rounds", type=int, default=3, metavar="N",
                        help="backups of the idle store, and under load (default: 3)")
    parser.add_argument("--rows", type=lambda text: text.split(","), default=ROW_NAMES,
                        metavar="A,B", help=f"any of {', '.join(ROW_NAMES)} (default: all)")
    args = parser.parse_args()
    if args.keys < 1000 or args.every < 1 or args.rounds < 1:
        parser.error("--keys must be at least 1000, and the other numbers at least 1")
    if unknown := [name for name in args.rows if name not in ROW_NAMES]:
        parser.error(f"unknown row '{unknown[0]}'; the rows are {', '.join(ROW_NAMES)}")
    args.build = args.build.resolve()
    args.tools = Tools(args.build / "tests/cluster/libslow_reads.so",
                       args.build / "decree-bench-load", args.build / "decree-bench-quota")
    for path in (*args.tools, args.build / "decreed", args.build / "decree"):
        if not path.exists():
            parser.error(f"{path} is missing; run scripts/test.sh, then `cmake --build build`")
    return args


def main() -> int:
    args = parse_arguments()
    large.lock_directory(args.directory)
    subject = Subject(CURRENT, Build(args.build, ["DECREE_WORKERS=1"]), args.directory.resolve(),
                      Sizes(keys=args.keys, rounds=args.rounds), args.tools, None)
    rows = {"cost": Row((location.cost,), filled=True),
            "restore": Row((location.restore,), filled=True),
            "disk": Row((location.disk,), filled=True),
            "start": Row((redeploy.start,), filled=True),
            "stop": Row((redeploy.stop,)),
            "throughput": Row((functools.partial(location.throughput, args.every),), filled=True),
            "tenfold": Row((location.tenfold,))}
    report = Report([CURRENT])
    runner = Runner([subject], report, with_peers=False)
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the nodes are stopped
    try:
        for name, row in rows.items():
            if name in args.rows:
                runner.run(name, row, 1)
    except KeyboardInterrupt:
        return 130
    finally:
        runner.stop()
        print(f"\n{report.table()}")
    return int(bool(report.failures))


if __name__ == "__main__":
    sys.exit(main())
