"""HTTP puts and gets relative to bench/floor, the least work that three durable replicas need.

Row floor: wrk loads the floor program and one Decree node in turn, with the keys of the filled
cluster. The floor has no shards, elections or sessions, writes one batch per turn and forwards
nothing. The CPU targets refer to release 0.2.0, passed with --against.
"""
import contextlib
from collections.abc import Callable, Iterator
from typing import NamedTuple

from . import wrk
from .page_cache import locked_tables
from .peer import Peer
from .report import Figure, Target, at_least, at_most
from .subject import Subject


class Floor(Peer):
    """Its directory is filled once, and kept for later runs."""

    def __init__(self, subject: Subject) -> None:
        sizes = subject.sizes
        self._directory = subject.directory / f"floor-{sizes.keys}x{sizes.value_bytes}"
        self._directory.mkdir(exist_ok=True)
        super().__init__(self._directory)
        port = self.reserve()
        self.address = f"127.0.0.1:{port}"
        self.spawn("floor", str(subject.tools.load.with_name("decree-bench-floor")), ".",
                   str(port), str(sizes.keys), str(sizes.value_bytes))

    def is_ready(self) -> bool:
        return (self._directory / "floor/log").read_text() == "ready\n"


@contextlib.contextmanager
def _started(subject: Subject) -> Iterator[Floor]:
    with contextlib.closing(Floor(subject)) as floor:
        floor.wait_until("the floor program is ready", floor.is_ready)
        yield floor


class Case(NamedTuple):
    name: str
    kind: str
    connections: int
    to_floor: Target  # for the rate, or with one connection for p50
    cpu_to_other: float | None = None

    def _run(self, subject: Subject, address: str,
             cpu_seconds: Callable[[], float]) -> tuple[wrk.Result, float]:
        """With the servers' CPU time per request, in microseconds."""
        seconds, before = subject.sizes.seconds, cpu_seconds()
        result = subject.load(self.kind, seconds, self.connections, address=address).wait()
        return result, 1e6 * (cpu_seconds() - before) / result.requests

    def _headline(self, result: wrk.Result) -> tuple[str, float]:
        return ("p50, ms", result.p50_ms) if self.connections == 1 else ("requests/s", result.rate)

    def measure_floor(self, subject: Subject) -> Iterator[Figure]:
        floor = subject.keep("floor", lambda: _started(subject))
        result, cpu_us = self._run(subject, floor.address, floor.cpu_seconds)
        unit, value = self._headline(result)
        yield Figure(f"{self.name}: the floor's {unit}", value)
        yield Figure(f"{self.name}: the floor's server CPU, us", cpu_us)
        yield Figure(f"{self.name}: the floor's failed requests", result.failed, at_most(0))

    def measure(self, subject: Subject) -> Iterator[Figure]:
        cluster = subject.cluster
        with locked_tables(cluster):
            result, cpu_us = self._run(subject, cluster.entry.http, cluster.cpu_seconds)
        unit, value = self._headline(result)
        cpu_target = Target(self.cpu_to_other, False, of_other=True) if self.cpu_to_other else None
        yield Figure(f"{self.name}: {unit}", value)
        yield Figure(f"{self.name}: p99, ms", result.p99_ms)
        yield Figure(f"{self.name}: server CPU, us", cpu_us, cpu_target)
        yield Figure(f"{self.name}: failed requests", result.failed, at_most(0))
        if baseline := subject.shared.get(f"{self.name}: the floor's {unit}"):
            yield Figure(f"{self.name}: {unit} / the floor's", value / baseline, self.to_floor)


CASES = (Case("gets", "get", 64, at_least(0.75), 0.65), Case("puts", "put", 64, at_least(0.8), 0.7),
         Case("puts over one connection", "put", 1, at_most(1.35)))
