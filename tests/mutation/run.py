#!/usr/bin/env python3
"""Mutates conditions at random, and reports which mutants the simulator and unit tests catch.

It builds one copy of the sources in which any condition can be negated, or made always true or
always false. A first pass records the values that each condition takes in each test. A mutant then
runs only against the tests in which it changes a value, the fastest first.
"""
import argparse
import concurrent.futures
import dataclasses
import hashlib
import os
import pathlib
import pickle
import random
import re
import signal
import subprocess
import sys
import tempfile
import time

import conditions

ROOT = pathlib.Path(__file__).resolve().parents[2]
COPY = ROOT / "build-mutants"
AREAS = ("kv/txn/", "kv/routing/", "kv/engine/", "server/node/")
UNITS = ("api", "store", "txn", "node", "backup", "client", "net", "formats", "sim")
KINDS = ("negated", "true", "false")
NUMBERS_PER_FILE = 512  # so that an edit of one file renumbers no other
SEEDS = ([("--small", "--seed", str(seed)) for seed in range(1, 81)] +
         [("--small", "--storage", "files", "--seed", str(seed)) for seed in range(81, 91)] +
         [("--seed", str(seed)) for seed in range(91, 111)])
EXHAUSTIVE = ("Every/", "EveryStage/", "SeedsTest.")  # of sim_test; SEEDS stands for them


@dataclasses.dataclass
class Test:
    command: tuple
    seconds: float
    coverage: bytes

    def differs(self, number, kind):
        was_false, was_true = self.coverage[2 * number:2 * number + 2]
        return (was_false and kind != "false") or (was_true and kind != "true")


def copy_sources():
    """Returns the description of each condition, by number."""
    listed = subprocess.check_output(["git", "ls-files", "-co", "--exclude-standard"], cwd=ROOT,
                                     text=True)
    paths = sorted(path for path in listed.splitlines() if (ROOT / path).is_file())
    mutated = [path for path in paths if path.startswith(AREAS) and path.endswith(".cc")]
    described = {}
    for stale in {str(path.relative_to(COPY)) for path in COPY.rglob("*.cc")} - set(paths):
        if not stale.startswith("build/"):
            (COPY / stale).unlink()
    for path in paths:
        content = (ROOT / path).read_bytes()
        if path in mutated:
            text = content.decode()
            spans, first = conditions.find(text), mutated.index(path) * NUMBERS_PER_FILE
            assert len(spans) <= NUMBERS_PER_FILE
            for number, (begin, end) in enumerate(spans, first):
                line = text.count("\n", 0, end) + 1
                described[number] = f"{path}:{line} `{' '.join(text[begin:end].split())}`"
            content = conditions.wrap(text, spans, first).encode()
        target = COPY / path
        if not target.exists() or target.read_bytes() != content:
            target.parent.mkdir(parents=True, exist_ok=True)
            target.write_bytes(content)
    return described


def build(jobs):
    targets = ["decree-sim"] + [f"{unit}_test" for unit in UNITS]
    for command in (["cmake", "--preset", "release"],
                    ["ninja", "-C", "build", f"-j{jobs}", *targets]):
        subprocess.run(command, cwd=COPY, check=True, stdout=sys.stderr)


def passes(command, timeout, **environment):
    """A test that hangs or exhausts its memory fails."""
    with tempfile.TemporaryDirectory() as scratch:
        environment.update(TMPDIR=scratch, TEST_TMPDIR=scratch, DECREE_TEST_PERCENT="15")
        with subprocess.Popen(["prlimit", "--data=8000000000", "--core=0", *command], cwd=COPY,
                              env={**os.environ, **environment}, start_new_session=True,
                              stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
            try:
                return process.wait(timeout) == 0
            except subprocess.TimeoutExpired:
                os.killpg(process.pid, signal.SIGKILL)
                return False


def commands():
    found = [("build/decree-sim", "--no-shorten", *seed) for seed in SEEDS]
    for unit in UNITS:
        program = f"build/tests/{unit}/{unit}_test"
        listed = subprocess.check_output([program, "--gtest_list_tests"], cwd=COPY, text=True)
        found += [(program, "--gtest_fail_fast", f"--gtest_filter={suite}*")
                  for suite in re.findall(r"^\S+\.(?=\s)", listed, re.M)
                  if unit != "sim" or not suite.startswith(EXHAUSTIVE)]
    return found


def record(command, numbers):
    with tempfile.NamedTemporaryFile() as coverage:
        coverage.truncate(2 * numbers)
        started = time.monotonic()
        if not passes(command, 1800, DECREE_MUTANT_COVERAGE=coverage.name):
            print("fails without a mutant:", *command, file=sys.stderr)
            return None
        return Test(command, time.monotonic() - started, coverage.read())


def record_all(pool, numbers):
    """A program that has not changed keeps its records."""
    cache = COPY / "build/coverage.pickle"
    known = pickle.loads(cache.read_bytes()) if cache.exists() else {}
    wanted = commands()
    digests = {program: hashlib.sha256((COPY / program).read_bytes()).digest()
               for program in {command[0] for command in wanted}}
    keys = [(digests[command[0]], command) for command in wanted]
    tests = list(pool.map(lambda key: known.get(key) or record(key[1], numbers), keys))
    cache.write_bytes(pickle.dumps(dict(zip(keys, tests))))
    if None in tests:
        sys.exit(1)
    return sorted(tests, key=lambda test: test.seconds)


def judge(tests, number, kind):
    """Whether the mutant is caught, and by what or why not."""
    reaching = [test for test in tests if test.differs(number, kind)]
    for test in reaching:
        # Two failures, so that a busy machine catches no mutant.
        if not any(passes(test.command, 5 + 4 * test.seconds, DECREE_MUTANT=f"{number}:{kind}")
                   for _ in range(2)):
            return True, " ".join(test.command[2:]).removeprefix("--gtest_filter=")
    return False, f"passes {len(reaching)} tests" if reaching else "no test reaches it"


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("mutants", nargs="*", metavar="NUMBER:KIND", help="instead of a sample")
    parser.add_argument("--count", type=int, default=70, help="mutants in the sample")
    parser.add_argument("--seed", type=int, default=random.randrange(10**9), help="of the sample")
    parser.add_argument("--jobs", type=int, default=os.cpu_count())
    arguments = parser.parse_args()
    described = copy_sources()
    build(arguments.jobs)
    dice = random.Random(arguments.seed)
    mutants = [(int(name.split(":")[0]), name.split(":")[1]) for name in arguments.mutants] or [
        (number, dice.choice(KINDS)) for number in dice.sample(sorted(described), arguments.count)]
    if not mutants:
        return
    caught = 0
    with concurrent.futures.ThreadPoolExecutor(arguments.jobs) as pool:
        tests = record_all(pool, max(described) + 1)
        verdicts = {pool.submit(judge, tests, *mutant): mutant for mutant in mutants}
        for verdict in concurrent.futures.as_completed(verdicts):
            (number, kind), (was_caught, why) = verdicts[verdict], verdict.result()
            caught += was_caught
            print("caught  " if was_caught else "SURVIVED", f"{number}:{kind}",
                  f"{described[number]}: {why}", flush=True)
    print(f"seed {arguments.seed}, conditions {len(described)}, mutants {len(mutants)}, "
          f"caught {caught}")


if __name__ == "__main__":
    main()
