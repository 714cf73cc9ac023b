"""Adds a fourth node under load and drains it again, with a calm interval around each step.

Half of the requests are puts and half are gets, of uniformly random keys. The rows differ in their
`Scenario`. Ratios and targets are those of `decree bench rebalance`. The tables are locked in the
page cache. A step's seconds run from starting the node, or requesting the drain, to the end of its
last move. Row tail-idle has no load, and counts the CPU time. These rows need a quiet host: stolen
CPU time slows the calm intervals too, which flatters the ratios.

In the Valkey cluster, three primaries migrate a quarter of the slots to a fourth with CLUSTER
MIGRATESLOTS, and get them back. Each has one replica and `appendfsync always`, but writes do not
wait for the replica. The fourth primary has joined beforehand.
"""
import contextlib
import statistics
import time
from collections.abc import Callable, Iterator, Sequence
from typing import Any, NamedTuple

from . import harness, intervals, valkey
from .cluster import Cluster
from .memory import rss_target
from .node import wait_until
from .page_cache import locked_tables
from .report import Figure, Target, at_most
from .subject import Subject

_PUT_PERCENT = 50
_TRANSFERS_S = 3
_LABELS = {"calm_ops_per_s": "control requests/s", "rate": "requests/s",
           "throughput": "rate / control", "worst_second": "worst second / control",
           "calm_p99_ms": "control p99, ms", "p99_ms": "p99, ms", "put_p99_ms": "put p99, ms",
           "p99": "p99 / control", "pause_ms": "median pause, ms", "max_pause_ms": "max pause, ms"}


class Outcome(NamedTuple):
    seconds: float
    pauses_ms: Sequence[float] = ()


def outcome(moves: list[dict[str, Any]], started_ms: float) -> Outcome:
    """Of the moves that were created since the start."""
    own = [move for move in moves if move["created"] >= started_ms and move["finished"]]
    if not own:
        raise RuntimeError("no replica was moved")
    return Outcome((max(move["finished"] for move in own) - started_ms) / 1000,
                   [move["switch_pause_ms"] for move in own if move["switch_pause_ms"] is not None])


def run_step(cluster: Cluster, action: Callable[[], None]) -> Outcome:
    started_ms = int(time.time() * 1000)
    cluster.set_balancer(True)
    action()
    # The leader transfers that follow belong to the step, but under load they need not end.
    with contextlib.suppress(harness.Failure):
        wait_until("the leaders are balanced", cluster.is_balanced, _TRANSFERS_S, every=0.25)
    cluster.set_balancer(False)  # Nothing may move during a control interval.
    wait_until("the last move has ended", cluster.is_healthy, every=0.25)
    return outcome(cluster.moves(), started_ms)


def run_steps(subject: Subject, load: intervals.Load, steps: Sequence[Callable[[], Outcome]]
              ) -> tuple[list[intervals.Interval], list[Outcome]]:
    """The intervals are: warm-up, calm, and then each step and another calm one."""
    outcomes = []
    with load:
        intervals.end_interval_after(subject.sizes.warm_up_s, load)
        time.sleep(subject.sizes.control_s)
        for step in steps:
            load.next_interval(judged=True)
            outcomes.append(step())
            load.next_interval()
            time.sleep(subject.sizes.control_s)
        return load.finish(), outcomes


def timed(action: Callable[[], object]) -> Outcome:
    return Outcome(intervals.seconds_of(action))


def figures(name: str, measured: Sequence[intervals.Interval],
            outcomes: Sequence[Outcome]) -> Iterator[Figure]:
    yield Figure(f"{name}: failed requests", sum(one.failed for one in measured), at_most(0))
    control_ms = statistics.median(one.put_p99_ms for one in measured[1::2])
    yield Figure(f"{name}: control put p99, ms", control_ms)
    phases = ("fill" if name.startswith("tail") else "add", "drain")  # as released
    for phase, during, (seconds, pauses) in zip(phases, measured[2::2], outcomes):
        prefix = f"{name}, {phase}"
        yield Figure(f"{prefix}: s", seconds, Target(1.5, False, of_other=True))
        yield Figure(f"{prefix}: put p99 / control", during.put_p99_ms / control_ms)
        values = during._asdict() | during.to_calm
        if pauses:
            # A move that no write met reports 0, which would hide the pauses of the others.
            waits = [pause for pause in pauses if pause > 0]
            values |= {"pause_ms": statistics.median(waits or [0]), "max_pause_ms": max(pauses)}
            yield Figure(f"{prefix}: cutovers with a pause", len(waits))
        for key in filter(values.__contains__, _LABELS):
            limit = [Target(n, kind == "min") for kind, n in during.limits.get(key, {}).items()]
            yield Figure(f"{prefix}: {_LABELS[key]}", values[key], *limit)


def _steps(cluster: Cluster) -> list[Callable[[], Outcome]]:
    return [lambda: run_step(cluster, cluster.add_and_fill),
            lambda: run_step(cluster, lambda: cluster.drain(cluster.nodes[-1]))]


class Scenario(NamedTuple):
    name: str
    http: bool
    rate: int | None = None  # of an open loop, unless --rate is given; None: half of the peak
    in_flight: int = 0  # of a closed loop instead
    small_value_bytes: int = 0  # 60,000 such values instead of the filled cluster

    def _data(self, subject: Subject) -> tuple[int, int]:
        sizes, small = subject.sizes, self.small_value_bytes
        return (sizes.rebalance_keys, small) if small else (sizes.keys, sizes.value_bytes)

    def _cluster(self, subject: Subject) -> Cluster:
        small = self.small_value_bytes
        return subject.small_cluster(*self._data(subject)) if small else subject.cluster

    def _rate(self, subject: Subject) -> int | None:
        return None if self.in_flight else (
            subject.sizes.rate or self.rate or max(1, round(subject.shared[self.name] / 2)))

    def _load(self, subject: Subject, rate: int | None) -> intervals.Load:
        return subject.start_load(self._cluster(subject), *self._data(subject), _PUT_PERCENT,
                                  rate=rate, in_flight=self.in_flight or 64, http=self.http)

    def find_peak(self, subject: Subject) -> Iterator[Figure]:
        """All builds are offered half of the lowest peak, so that each can sustain the rate."""
        sizes = subject.sizes
        with locked_tables(self._cluster(subject)):
            peak = intervals.measure(self._load(subject, None), sizes.warm_up_s, sizes.seconds).rate
        subject.shared[self.name] = min(peak, subject.shared.get(self.name, peak))
        yield Figure(f"{self.name}: peak requests/s", peak)

    def measure(self, subject: Subject) -> Iterator[Figure]:
        """Leaves three nodes, so that the cluster can be used again."""
        cluster = self._cluster(subject)
        cluster.set_balancer(False)
        if rate := self._rate(subject):
            yield Figure(f"{self.name}: offered requests/s", rate)
        with locked_tables(cluster):
            load = self._load(subject, rate)
            yield from figures(self.name, *run_steps(subject, load, _steps(cluster)))
        yield Figure(f"{self.name}: peak RSS, MiB", cluster.peak_rss_mib(),
                     rss_target(subject.memory))
        cluster.remove_drained(cluster.nodes[-1])
        cluster.set_balancer(True)

    def measure_valkey(self, subject: Subject) -> Iterator[Figure]:
        data = self._data(subject)
        servers = subject.keep("valkey", lambda: valkey.cluster(subject.row_directory(), *data))
        workload = intervals.Workload("valkey", servers.primaries[0], *data, _PUT_PERCENT)
        load = intervals.Load(subject.tools.load, workload, rate=self._rate(subject),
                              in_flight=self.in_flight)
        steps = [lambda: timed(servers.fill_spare), lambda: timed(servers.drain_spare)]
        for figure in figures(f"Valkey {self.name}", *run_steps(subject, load, steps)):
            yield figure._replace(target=None)


def move_without_load(subject: Subject) -> Iterator[Figure]:
    cluster = subject.cluster
    fill, drain = _steps(cluster)
    with locked_tables(cluster):
        cpu_before = cluster.cpu_seconds()
        yield Figure("no load, fill: s", fill().seconds)
        moved_gib = 2 * sum(cluster.nodes[-1].table_bytes().values()) / 2**30
        yield Figure("no load, drain: s", drain().seconds)
        cpu_seconds = cluster.cpu_seconds() - cpu_before
    cluster.remove_drained(cluster.nodes[-1])
    if moved_gib:  # Tiny shards have no tables yet.
        yield Figure("no load: CPU s per GiB moved", cpu_seconds / moved_gib,
                     Target(0.8, False, of_other=True))
