"""The options of `chaos.py --table`. Tables go to stdout as Markdown, and details to stderr."""
import argparse
import os
import shutil
import sys
from collections.abc import Collection, Iterable
from concurrent.futures import ProcessPoolExecutor

from harness import Failure, Skipped, die_with_parent

from . import figures, measure
from .rows import REFERENCE, ROWS

_SATURATED = "saturated"


def add_options(parser: argparse.ArgumentParser) -> None:
    group = parser.add_argument_group("benchmark of lasting faults")
    group.add_argument("--table", nargs="?", const=list(ROWS), type=lambda text: text.split(","),
                       metavar="ROW,...", help=f"run these rows: {', '.join(ROWS)}, {_SATURATED}. "
                       f"Default: all but {_SATURATED}. Any fault adds the reference, {REFERENCE}")
    group.add_argument("--etcd", action="store_true", help="also run etcd, where a row applies")
    group.add_argument("--jobs", type=int, default=1, help="faults at a time (default: 1)")
    group.add_argument("--seconds", type=int, default=30, help="of each fault (default: 30)")
    group.add_argument("--cores", type=float, help=f"CPU limit of each node in {_SATURATED}")


def check_options(parser: argparse.ArgumentParser, options: argparse.Namespace) -> None:
    if unknown := set(options.table) - {*ROWS, _SATURATED}:
        parser.error(f"unknown rows {sorted(unknown)}; see --help")
    if options.seconds < (shortest := figures.GRACE_S + figures.NORMAL_FOR_S):
        parser.error(f"--seconds must be at least {shortest}")
    for name in ("jobs", "cores", "minutes"):
        if (value := getattr(options, name)) is not None and value <= 0:
            parser.error(f"--{name} must be positive")
    programs = [os.path.join(options.build, name) for name in ("decreed", "decree")]
    programs += ["etcd", "etcdctl"] * options.etcd + ["wrk"] * (_SATURATED in options.table)
    if missing := [program for program in programs if not shutil.which(program)]:
        parser.error(f"not found: {', '.join(missing)}. Check --build, and run "
                     "scripts/install-deps.sh --tests")


def _print_row(cells: Iterable[str]) -> None:
    print("|", " | ".join(cells), "|", flush=True)


def _print_header(columns: Collection[str]) -> None:
    print()
    _print_row(columns)
    _print_row(["---"] * len(columns))


def _run_faults(names: list[str], build: str, options: argparse.Namespace) -> bool:
    rows = [(system, name) for name in dict.fromkeys([REFERENCE, *names])
            for system in ["Decree"] + ["etcd"] * (options.etcd and ROWS[name].with_etcd)]
    _print_header(["Fault", "System", *figures.COLUMNS])
    limits_ms, passed = {}, True
    pool = ProcessPoolExecutor(options.jobs, initializer=die_with_parent)
    try:
        runs = [pool.submit(measure.fault, *row, build, options.seconds) for row in rows]
        for (system, name), future in zip(rows, runs):
            try:
                result = future.result()
            except (Failure, Skipped, OSError) as error:
                _print_row([name, system, "not measured"])
                print(f"    {error}", file=sys.stderr)
                if name == REFERENCE:
                    return False
                passed = False
                continue
            if name == REFERENCE:
                limits_ms[system] = figures.p99_limit_ms(result)
            _print_row([name, system, *figures.cells(result, limits_ms[system])])
            for note in result.notes:
                print(f"    {note}", file=sys.stderr)
            if system == "Decree" and figures.missed_targets(result, limits_ms[system]):
                passed = False
    finally:
        pool.shutdown(cancel_futures=True)
    return passed


def run(options: argparse.Namespace) -> int:
    """Returns the exit status: 0 if every row ran and Decree met its targets."""
    build = os.path.abspath(options.build)
    faults = [name for name in options.table if name != _SATURATED]
    passed = not faults or _run_faults(faults, build, options)
    if _SATURATED in options.table:
        seconds = max(1, round(3600 * options.hours or 60 * (options.minutes or 10)))
        cells, missed = measure.saturated(build, seconds, options.cores)
        _print_header(cells)
        _print_row(cells.values())
        passed = passed and not missed
    return 0 if passed else 1
