#!/usr/bin/env python3
"""Runs short lives of new stores on real nodes, and compares them with a map of the expected keys.

A seed determines a life's features and steps. The lives of a run have consecutive seeds."""
import argparse
import collections
import itertools
import math
import multiprocessing
import os
import random
import shlex
import shutil
import sys
import tempfile
import time
import traceback
from concurrent import futures

from failing_calls import library_of
from harness import Cluster, Failure, die_with_parent
from stress_lib.life import Life
from stress_lib.plan import make_plan
from stress_lib.steps import FEATURES
from stress_lib.store import EMBEDDING_PROGRAM

# `failure` is its report, or None.
Outcome = collections.namedtuple("Outcome", "plan finished failure journal steps seconds")
_cancelled = None  # in a worker: the event that ends its life early


def _start_worker(cancelled):
    global _cancelled
    _cancelled = cancelled
    die_with_parent()


def replay_command(options, seed):
    features = [*(f"--with={feature}" for feature in options.required),
                *(f"--without={feature}" for feature in options.without)]
    return shlex.join([sys.argv[0], "--build", options.build, "--seed", str(seed), "--lives", "1",
                       *features, "--keep"])


def failure_report(life, error, options):
    lines = [f"features: {' '.join(life.plan.features)}", *life.journal]
    for store in life.stores:
        for node in store.nodes:
            lines += [f"---- log of {os.path.relpath(node.folder, life.folder)} ----",
                      node.log(3000).rstrip()]
    what = str(error) if isinstance(error, Failure) else traceback.format_exc()
    return "\n".join([*lines, f"FAILED: seed {life.plan.seed}: {what}",
                      f"replay: {replay_command(options, life.plan.seed)}"])


def run_life(options, seed):
    began, finished, failure = time.monotonic(), False, None
    life = Life(options.build, tempfile.mkdtemp(prefix=f"decree-stress-{seed}-"),
                make_plan(seed, options.required, options.without))
    try:
        finished = life.run(_cancelled.is_set)
    except Exception as error:
        failure = failure_report(life, error, options)
    finally:
        life.close()
        if failure and options.keep:
            failure += f"\nfiles: {life.folder}"
        else:
            shutil.rmtree(life.folder, ignore_errors=True)
    return Outcome(life.plan, finished, failure, life.journal, life.begun, time.monotonic() - began)


def run_lives(options):
    """Yields the outcome of each life. Those that have begun in time run to their end."""
    deadline = time.monotonic() + options.minutes * 60
    seeds = itertools.islice(itertools.count(options.seed), options.lives)
    cancelled, running = multiprocessing.Event(), set()
    with futures.ProcessPoolExecutor(options.jobs, initializer=_start_worker,
                                     initargs=(cancelled,)) as pool:
        while True:
            if time.monotonic() < deadline and not cancelled.is_set():
                running |= {pool.submit(run_life, options, seed)
                            for seed in itertools.islice(seeds, options.jobs - len(running))}
            if not running:
                return
            done, running = futures.wait(running, return_when=futures.FIRST_COMPLETED)
            for outcome in (future.result() for future in done):
                if outcome.failure and not options.keep_going:
                    cancelled.set()
                yield outcome


def parse_options():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", required=True, type=os.path.abspath,
                        help="folder with decreed and decree")
    parser.add_argument("--minutes", type=float,
                        help="begin no life after this time (default: 2, or none with --lives)")
    parser.add_argument("--seed", type=int, default=random.randrange(10**9),
                        help="seed of the first life (default: random)")
    parser.add_argument("--lives", type=int, help="stop after this many lives")
    parser.add_argument("--jobs", type=int, default=2, help="lives at a time (default: 2)")
    parser.add_argument("--with", action="append", default=[], choices=FEATURES, dest="required",
                        metavar="FEATURE", help=f"always enable one of: {', '.join(FEATURES)}")
    parser.add_argument("--without", action="append", default=[], choices=FEATURES,
                        metavar="FEATURE", help="never enable this feature")
    parser.add_argument("--keep", action="store_true", help="keep the files of a failed life")
    parser.add_argument("--keep-going", action="store_true", help="go on after a failure")
    parser.add_argument("--verbose", action="store_true", help="print the steps of every life")
    options = parser.parse_args()
    if options.minutes is None:
        options.minutes = math.inf if options.lives else 2
    return options


def main():
    options, began = parse_options(), time.monotonic()
    if "faults" not in options.without and not library_of(Cluster(options.build, options.build)):
        print("SKIPPED: failing system calls, because this build lacks their library")
        options.without.append("faults")
    if "embedded" not in options.without and not os.path.exists(
            os.path.join(options.build, EMBEDDING_PROGRAM)):
        print(f"SKIPPED: embedded nodes, because this build lacks {EMBEDDING_PROGRAM}")
        options.without.append("embedded")
    print(f"seeds from {options.seed}", flush=True)
    passed, failed, steps = 0, [], collections.Counter()
    for outcome in run_lives(options):
        plan = outcome.plan
        if outcome.failure:
            failed.append(plan.seed)
            print(f"[FAILED] seed {plan.seed}, {time.monotonic() - began:.0f} s into the run\n"
                  f"{outcome.failure}", flush=True)
        elif outcome.finished:
            passed += 1
            steps.update(outcome.steps)
            print(f"[  OK  ] seed {plan.seed} ({outcome.seconds:.1f} s): {' '.join(plan.features)}",
                  *(outcome.journal if options.verbose else ()), sep="\n", flush=True)
    print("steps:", ", ".join(f"{count} {name}" for name, count in steps.most_common()))
    print(f"{passed} lives passed and {len(failed)} failed in {time.monotonic() - began:.0f} s",
          *failed)
    return 1 if failed or not passed else 0


if __name__ == "__main__":
    sys.exit(main())
