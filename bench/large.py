#!/usr/bin/env python3
"""Measures three nodes against the performance targets, release 0.1.0, etcd and Valkey.

The first row that needs millions of keys fills a cluster in DIRECTORY, and later runs reuse it.
With --baseline or --against, the two builds take turns, and only one is under load at a time.
The modules in bench/large_rows describe the rows. A target applies to the median of the rounds.
Needs wrk and a full build: run scripts/test.sh, then `cmake --build build`.
Exits with 1 if a row fails to run on the current build.
"""
import argparse
import dataclasses
import fcntl
import os
import shlex
import shutil
import signal
import subprocess
import sys
from pathlib import Path

from large_rows import memory
from large_rows.report import CURRENT, OTHER, RELEASE, Report
from large_rows.runner import DEFAULT_ROWS, ROWS, Runner
from large_rows.subject import TINY, Build, Sizes, Subject, Tools

ROOT = Path(__file__).resolve().parents[1]
SIZE_OPTIONS = {"keys": "keys in the filled cluster", "value_bytes": "size of their values",
                "shards": "its shards",
                "rounds": "rounds of the rows that measure rates", "seconds": "duration of a load",
                "control_s": "seconds of each control interval of a rebalance",
                "sustained_s": "seconds of saturated puts in the row sustained",
                "rate": "requests/s during a rebalance"}
PEERS = {"etcd": (["etcd", "curl"], "run `apt-get install etcd-server curl`"),
         "valkey": (["valkey-server", "valkey-cli", "valkey-benchmark"],
                    "install Valkey 9.1 or later, for example with `micromamba create -p DIR -c "
                    "conda-forge valkey-server`, and pass --valkey DIR/bin")}


def make_parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("directory", type=Path, help="5 million keys take 5 GB per cluster")
    parser.add_argument("--build", type=Path, default=ROOT / "build", help="build to measure")
    other = parser.add_mutually_exclusive_group()
    other.add_argument("--baseline", action="store_true", help="compare with release 0.1.0")
    other.add_argument("--against", type=Path, metavar="BUILD",
                       help="compare with this build, which may be the same as --build")
    parser.add_argument("--flags", type=shlex.split, default=[], metavar="FLAGS",
                        help="for the decreed of --build only, as in --flags='--leases on'")
    parser.add_argument("--env", action="append", default=[], metavar="NAME=VALUE",
                        help="for the decreed of --build only; may be repeated")
    parser.add_argument("--workers", type=int, default=1, metavar="N",
                        help="worker threads of every node (default: 1)")
    parser.add_argument("--rows", type=lambda text: text.split(","), default=DEFAULT_ROWS,
                        metavar="A,B",
                        help=f"any of {', '.join(ROWS)} (default: all but "
                             f"{', '.join(name for name in ROWS if name not in DEFAULT_ROWS)})")
    parser.add_argument("--no-peers", action="store_true", help="leave out the other systems")
    parser.add_argument("--valkey", type=Path, metavar="DIR",
                        help="directory of valkey-server, if it is not on PATH")
    parser.add_argument("--memory", metavar="SIZE", help="for decreed --memory, such as 1GiB")
    parser.add_argument("--tiny", action="store_true", help="tiny sizes, to test this program")
    for name, text in SIZE_OPTIONS.items():
        parser.add_argument(f"--{name.replace('_', '-')}", type=int, metavar="N",
                            help=f"{text} (default: {getattr(Sizes(), name) or 'half the peak'})")
    return parser


def missing_program(args: argparse.Namespace) -> str | None:
    """Says what the selected rows lack, and how to get it."""
    for name in [] if args.no_peers else args.rows:
        for programs, remedy in (PEERS[peer] for peer in ROWS[name].peers & PEERS.keys()):
            if missing := [program for program in programs if not shutil.which(program)]:
                return f"the row {name} needs {missing[0]}; {remedy}, or pass --no-peers"
    for path in (*args.tools, (args.against or args.build) / "decreed"):
        if not path.exists():
            return f"{path} is missing; run scripts/test.sh, then `cmake --build build`"
    return None if shutil.which("wrk") else "wrk is missing; run scripts/test.sh first"


def parse_arguments() -> argparse.Namespace:
    parser = make_parser()
    args = parser.parse_args()
    given = {name: value for name in SIZE_OPTIONS if (value := getattr(args, name)) is not None}
    args.sizes = dataclasses.replace(TINY if args.tiny else Sizes(), **given)
    if args.sizes.keys < 1000 or min([args.workers, *given.values()]) < 1:
        parser.error("--keys must be at least 1000, and the other numbers at least 1")
    if unknown := [name for name in args.rows if name not in ROWS]:
        parser.error(f"unknown row '{unknown[0]}'; the rows are {', '.join(ROWS)}")
    if malformed := [text for text in args.env if text.find("=") < 1]:
        parser.error(f"--env must be NAME=VALUE, got '{malformed[0]}'")
    try:
        memory.rss_target(args.memory)
    except ValueError as error:
        parser.error(f"--memory: {error}")
    if args.valkey:
        os.environ["PATH"] = f"{args.valkey.resolve()}{os.pathsep}{os.environ['PATH']}"
    args.build = args.build.resolve()
    args.tools = Tools(args.build / "tests/cluster/libslow_reads.so",
                       args.build / "decree-bench-load", args.build / "decree-bench-quota")
    if problem := missing_program(args):
        parser.error(problem)
    return args


def builds_of(args: argparse.Namespace) -> dict[str, Build]:
    """The measured build comes last."""
    workers = [f"DECREE_WORKERS={args.workers}"]  # Unlike a flag, --flags can override it.
    builds = {}
    if args.baseline:
        release = subprocess.check_output([ROOT / "scripts/build-release.sh"], text=True)
        builds[RELEASE] = Build(Path(release.strip()), workers)
    if args.against:
        builds[OTHER] = Build(args.against.resolve(), workers)
    return builds | {CURRENT: Build(args.build, workers + args.env, args.flags)}


def lock_directory(directory: Path) -> None:
    """Until this process ends. A second run would overwrite files that the first one uses."""
    directory.mkdir(parents=True, exist_ok=True)
    try:
        fcntl.flock(os.open(directory, os.O_RDONLY), fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        sys.exit(f"error: another run is using {directory}")


def main() -> int:
    args = parse_arguments()
    builds = builds_of(args)
    subjects = [Subject(name, build, args.directory.resolve(), args.sizes, args.tools, args.memory)
                for name, build in builds.items()]
    if args.memory and not subjects[-1].has_memory_flag:
        sys.exit(f"error: {args.build / 'decreed'} has no --memory option")
    lock_directory(args.directory)
    report = Report(list(builds))
    runner = Runner(subjects, report, with_peers=not args.no_peers)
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
