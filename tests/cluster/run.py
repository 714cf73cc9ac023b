#!/usr/bin/env python3
"""Runs the cluster tests: python3 tests/cluster/run.py --build build [-k PART] [-j N]."""
import argparse
import collections
import contextlib
import importlib
import io
import multiprocessing.connection
import os
import sys
import time
import traceback
from pathlib import Path

from harness import Cluster, Failure, Skipped, die_with_parent, expect

HERE = os.path.dirname(os.path.abspath(__file__))


def discover(directory):
    """Gives "subject/module.case" and its function, or "module.case" without subject folders."""
    sys.path.append(directory)
    root = Path(directory)
    for path in sorted([*root.glob("test_*.py"), *root.glob("*/test_*.py")]):
        file = path.relative_to(root).with_suffix("")
        module = importlib.import_module(".".join(file.parts))
        for name, value in vars(module).items():
            if name.startswith("test_") and callable(value):
                yield f"{file.with_name(file.name[5:])}.{name[5:]}", value


def run_one(name, test, build):
    """What became of it: "passed", "failed" or "skipped". A test gets a cluster of its own."""
    started = time.monotonic()
    with Cluster(build) as cluster:
        try:
            test(cluster)
            for node in cluster.nodes:  # also of a process that was killed before it could say so
                expect(not node.sanitizer_report(), "a sanitizer has something to say")
            print(f"[  OK  ] {name} ({time.monotonic() - started:.1f} s)")
            return "passed"
        except Skipped as why:
            print(f"[SKIPPED] {name}: {why}")
            return "skipped"
        except Exception as error:
            print(f"[FAILED] {name} ({time.monotonic() - started:.1f} s): {error}")
            if not isinstance(error, Failure):
                traceback.print_exc(file=sys.stdout)
            for node in cluster.nodes:
                print(f"---- log of node {node.number} ----\n{node.log()}")
                if node.sanitizer_report():
                    print(f"---- sanitizer, node {node.number} ----\n{node.sanitizer_report()}")
            return "failed"


def run_in_child(name, test, build, results):
    """Sends its outcome and its output, in one piece. The threads that a failed test leaves behind
    would keep an ordinary exit waiting for ever."""
    die_with_parent()
    with contextlib.redirect_stdout(io.StringIO()) as output:
        outcome = run_one(name, test, build)
    results.send((outcome, output.getvalue()))
    os._exit(0)


def run_batch(tests, build, jobs):
    """Yields the outcomes. Each test has a process of its own."""
    waiting, running = collections.deque(tests), {}
    while waiting or running:
        while waiting and len(running) < jobs:
            name, test = waiting.popleft()
            reader, writer = multiprocessing.Pipe(duplex=False)
            child = multiprocessing.get_context("fork").Process(
                target=run_in_child, args=(name, test, build, writer))
            child.start()
            writer.close()
            running[reader] = name, child
        for reader in multiprocessing.connection.wait(running):
            name, child = running.pop(reader)
            try:
                outcome, output = reader.recv()
            except EOFError:
                outcome, output = "failed", f"[FAILED] {name}: its process died\n"
            child.join()
            print(output, end="", flush=True)
            yield outcome


def run_all(tests, build, jobs):
    """How many ended in each way. Most of a test is waiting, so several run at a time; those that
    want the machine for themselves come last, one by one."""
    together = [(name, test) for name, test in tests if group_of(test) != "alone"]
    alone = [(name, test) for name, test in tests if group_of(test) == "alone"]
    return collections.Counter([*run_batch(together, build, jobs), *run_batch(alone, build, 1)])


def group_of(test):
    """"hurt" breaks what processes stand on: a sanitizer does not go with that."""
    if getattr(test, "needs_the_machine", False):
        return "alone"
    return getattr(sys.modules[test.__module__], "GROUP", "plain")


def slow_cases():
    with open(os.path.join(HERE, "slow_cases.txt"), encoding="utf-8") as lines:
        return {name for line in lines if (name := line.partition("#")[0].strip())}


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", required=True, help="folder with decreed and decree")
    parser.add_argument("-k", default="", help="only tests whose name contains this")
    parser.add_argument("-j", type=int, default=2, help="tests at a time (default: 2)")
    parser.add_argument("--group", choices=("plain", "hurt", "alone"),
                        help="only tests of this kind")
    parser.add_argument("--speed", choices=("quick", "slow"),
                        help="only tests outside, or in, slow_cases.txt")
    parser.add_argument("--modules", nargs="+", help="only these files, such as placement/moves")
    parser.add_argument("--directory", default=HERE, help="where the test_*.py files are")
    parser.add_argument("--list", action="store_true")
    options = parser.parse_args()
    tests = [(name, test) for name, test in discover(os.path.abspath(options.directory))
             if options.k in name and options.group in (None, group_of(test))]
    if options.speed:
        slow = slow_cases()
        if unknown := slow - {name for name, _ in discover(HERE)}:
            parser.error(f"slow_cases.txt names tests that do not exist: {sorted(unknown)}")
        tests = [test for test in tests if (test[0] in slow) == (options.speed == "slow")]
    if options.modules:
        tests = [(name, test) for name, test in tests if name.split(".")[0] in options.modules]
        if unknown := set(options.modules) - {name.split(".")[0] for name, _ in tests}:
            parser.error(f"no selected test in {sorted(unknown)}")
    if options.list:
        print("\n".join(name for name, _ in tests))
        return 0
    ended = run_all(tests, os.path.abspath(options.build), options.j)
    skipped = f", {ended['skipped']} skipped" if ended["skipped"] else ""
    print(f"{ended['passed']} passed, {ended['failed']} failed{skipped}")
    return 0 if tests and not ended["failed"] else 1


if __name__ == "__main__":
    sys.exit(main())
