"""Loads that run until they are stopped, and are measured in consecutive intervals."""
import contextlib
import json
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NamedTuple, Protocol

from . import wrk


class Interval(NamedTuple):
    rate: float  # of successful requests
    failed: int
    p50_ms: float
    p99_ms: float
    put_p99_ms: float = 0  # not measured by wrk


class Load(Protocol):
    """The first interval begins when the load is created."""

    def next_interval(self) -> None: ...

    def finish(self) -> list[Interval]: ...

    def close(self) -> None: ...


class Workload(NamedTuple):
    system: str  # decree, http or valkey
    port: int | str  # for http, several with commas
    keys: int
    value_bytes: int
    put_percent: int


class NativeLoad:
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

    def next_interval(self) -> None:
        print(file=self._process.stdin, flush=True)

    def finish(self) -> list[Interval]:
        output = self._process.communicate(timeout=300)[0]
        if self._process.returncode != 0:
            raise RuntimeError(f"decree-bench-load exited with status {self._process.returncode}")
        return [Interval(**json.loads(line)) for line in output.splitlines()]

    def close(self) -> None:
        with self._process:
            self._process.kill()


class HttpLoad:
    """One run of wrk per interval."""

    def __init__(self, start: Callable[[], wrk.Load]) -> None:
        self._start = start
        self._intervals: list[Interval] = []
        self._begin()

    def _begin(self) -> None:
        self._load = self._start()
        time.sleep(0.2)  # wrk generates its values before it connects.

    def next_interval(self) -> None:
        self.finish()
        self._begin()

    def finish(self) -> list[Interval]:
        result = self._load.stop()
        self._intervals.append(Interval(result.rate, result.failed, result.p50_ms, result.p99_ms))
        return self._intervals

    def close(self) -> None:
        self._load.close()


def measure(load: Load, warm_up_s: float, seconds: float) -> Interval:
    """Runs and closes the load. Failures during the warm-up count."""
    try:
        time.sleep(warm_up_s)
        load.next_interval()
        time.sleep(seconds)
        warm_up, measured = load.finish()
    finally:
        load.close()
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
