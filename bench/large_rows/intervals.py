"""Loads that run until they are stopped, and are measured in consecutive intervals."""
import contextlib
import json
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any, NamedTuple


class Interval(NamedTuple):
    rate: float  # of successful requests
    failed: int
    p50_ms: float
    p99_ms: float
    put_p99_ms: float
    # Of a judged interval; see bench/cluster/results/bench_targets.h.
    to_calm: dict[str, Any] = {}
    limits: dict[str, dict[str, float]] = {}


class Workload(NamedTuple):
    system: str  # decree, http or valkey
    port: int | str  # for http, several with commas
    keys: int
    value_bytes: int
    put_percent: int


class Load:
    """decree-bench-load: an open loop if `rate` is given, and otherwise a closed one."""

    def __init__(self, program: Path, workload: Workload, *, rate: int | None = None,
                 in_flight: int = 64) -> None:
        pace = ["rate", str(rate)] if rate else ["in-flight", str(in_flight)]
        self._process = subprocess.Popen([str(program), *map(str, workload), *pace], text=True,
                                         stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        assert self._process.stdout
        if self._process.stdout.readline() != "ready\n":
            self.close()
            raise RuntimeError(f"{program.name} failed to start")

    def next_interval(self, judged: bool = False) -> None:
        print("judge" if judged else "", file=self._process.stdin, flush=True)

    def finish(self) -> list[Interval]:
        output = self._process.communicate(timeout=300)[0]
        if self._process.returncode != 0:
            raise RuntimeError(f"decree-bench-load exited with status {self._process.returncode}")
        return [Interval(**json.loads(line)) for line in output.splitlines()]

    def close(self) -> None:
        with self._process:
            self._process.kill()

    def __enter__(self) -> "Load":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


def end_interval_after(seconds: float, *loads: Load) -> None:
    time.sleep(seconds)
    for load in loads:
        load.next_interval()


def seconds_of(job: Callable[[], object]) -> float:
    started = time.monotonic()
    job()
    return time.monotonic() - started


def measure(load: Load, warm_up_s: float, seconds: float) -> Interval:
    """Runs and closes the load. Failures during the warm-up count."""
    with load:
        end_interval_after(warm_up_s, load)
        time.sleep(seconds)
        warm_up, measured = load.finish()
    return measured._replace(failed=warm_up.failed + measured.failed)


@contextlib.contextmanager
def repeating(action: Callable[[int], object], pause_s: float, threads: int = 1) -> Iterator[None]:
    """Each thread pauses and calls `action` with its number, until the `with` block ends."""
    stop = threading.Event()

    def run(number: int) -> None:
        while not stop.wait(pause_s):
            action(number)

    with ThreadPoolExecutor(threads) as pool:
        try:
            runs = pool.map(run, range(threads))
            yield
        finally:
            stop.set()
        list(runs)  # raises what a thread raised
