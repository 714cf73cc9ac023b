"""Adds a fourth node under load and drains it again, with a control interval around each step.

Half of the requests are puts and half are gets, of uniformly random keys. Rows rebalance (60,000
values of 1 KiB) and scale (the filled cluster) run an open loop through the native client, at half
of the peak rate or at --rate. Latency counts from each request's due time, and the timeout is 10 s.
Row rebalance-http uses wrk with 8 connections.

The control is the mean p99 of the intervals before and after a step, with the same load and the
balancer off. A step's seconds run from starting the node, or requesting the drain, to the end of
its last move. A pause is a move's `switch_pause_ms`; release 0.1.0 does not count the leadership
transfer in it.

Row rebalance puts the same load on a Valkey cluster. Three primaries migrate a quarter of the slots
to a fourth with CLUSTER MIGRATESLOTS, and get them back. Each has one replica and `appendfsync
always`, but writes do not wait for the replica. The fourth primary has joined beforehand, so its
time covers only the migration.
"""
import contextlib
import statistics
import time
from collections.abc import Callable, Iterator, Sequence
from typing import Any, NamedTuple

from . import harness, intervals, valkey, wrk
from .cluster import Cluster
from .memory import rss_target
from .node import wait_until
from .report import Figure, Target, at_most
from .subject import Subject

_SMALL_VALUE_BYTES = 1024
_PUT_PERCENT = 50
_HTTP_CONNECTIONS = 8
_TRANSFERS_S = 3
_PHASES = ("add", "drain")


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
    return outcome(cluster.entry.admin("moves")["moves"], started_ms)


def run_steps(subject: Subject, load: intervals.Load, steps: Sequence[Callable[[], Outcome]]
              ) -> tuple[list[intervals.Interval], list[Outcome]]:
    """The intervals are: warm-up, control, add, control, drain, control."""
    outcomes = []
    with contextlib.closing(load):
        time.sleep(subject.sizes.warm_up_s)
        load.next_interval()
        time.sleep(subject.sizes.control_s)
        for step in steps:
            load.next_interval()
            outcomes.append(step())
            load.next_interval()
            time.sleep(subject.sizes.control_s)
        return load.finish(), outcomes


def figures(name: str, measured: Sequence[intervals.Interval], outcomes: Sequence[Outcome],
            judged: bool = True) -> Iterator[Figure]:
    def target(limit: float, of_release: bool = False) -> Target | None:
        return at_most(limit, of_release) if judged else None

    yield Figure(f"{name}: failed requests", sum(one.failed for one in measured), target(0))
    for number, (phase, (seconds, pauses)) in enumerate(zip(_PHASES, outcomes, strict=True)):
        before, during, after = measured[2 * number + 1:2 * number + 4]
        control_ms = (before.p99_ms + after.p99_ms) / 2
        prefix = f"{name}, {phase}"
        yield Figure(f"{prefix}: requests/s", during.rate)
        yield Figure(f"{prefix}: control p99, ms", control_ms)
        yield Figure(f"{prefix}: p99, ms", during.p99_ms)
        yield Figure(f"{prefix}: p99 / control", during.p99_ms / control_ms, target(1.3))
        yield Figure(f"{prefix}: s", seconds, target(1, of_release=True))
        if pauses:
            # A cutover that no write met reports 0, which would hide the pauses of the others.
            waits = [pause for pause in pauses if pause > 0]
            yield Figure(f"{prefix}: cutovers with a pause", len(waits))
            yield Figure(f"{prefix}: median pause, ms", statistics.median(waits or [0]), target(5))
            yield Figure(f"{prefix}: max pause, ms", max(pauses), target(50))


def _grow_and_shrink(subject: Subject, name: str, cluster: Cluster,
                     start_load: Callable[[], intervals.Load]) -> Iterator[Figure]:
    """Leaves three nodes, so that the cluster can be used again."""
    cluster.set_balancer(False)
    measured, outcomes = run_steps(subject, start_load(), [
        lambda: run_step(cluster, cluster.add_and_fill),
        lambda: run_step(cluster, lambda: cluster.drain(cluster.nodes[-1]))])
    yield from figures(name, measured, outcomes)
    yield Figure(f"{name}: peak RSS, MiB", cluster.peak_rss_mib(), rss_target(subject.memory))
    cluster.remove_drained(cluster.nodes[-1])
    cluster.set_balancer(True)


class OpenLoop(NamedTuple):
    name: str
    filled: bool

    def _data(self, subject: Subject) -> tuple[Cluster, int, int]:
        """The cluster, its number of keys and the size of their values."""
        sizes = subject.sizes
        if self.filled:
            return subject.cluster, sizes.keys, sizes.value_bytes
        data = sizes.rebalance_keys, _SMALL_VALUE_BYTES
        return subject.small_cluster(*data), *data

    def rate(self, subject: Subject) -> int:
        return subject.sizes.rate or max(1, round(subject.shared[f"{self.name}: lowest peak"] / 2))

    def find_peak(self, subject: Subject) -> Iterator[Figure]:
        """All builds are offered half of the lowest peak, so that each can sustain the rate."""
        sizes, lowest = subject.sizes, f"{self.name}: lowest peak"
        load = subject.native_load(*self._data(subject), _PUT_PERCENT)
        peak = intervals.measure(load, sizes.warm_up_s, sizes.seconds).rate
        subject.shared[lowest] = min(peak, subject.shared.get(lowest, peak))
        yield Figure(f"{self.name}: peak requests/s", peak)

    def measure(self, subject: Subject) -> Iterator[Figure]:
        data, rate = self._data(subject), self.rate(subject)
        yield Figure(f"{self.name}: offered requests/s", rate)
        yield from _grow_and_shrink(subject, self.name, data[0],
                                    lambda: subject.native_load(*data, _PUT_PERCENT, rate=rate))


SMALL = OpenLoop("rebalance", filled=False)
FILLED = OpenLoop("scale", filled=True)


def measure_http(subject: Subject) -> Iterator[Figure]:
    data = subject.sizes.rebalance_keys, _SMALL_VALUE_BYTES
    cluster = subject.small_cluster(*data)
    yield from _grow_and_shrink(subject, "HTTP rebalance", cluster, lambda: intervals.HttpLoad(
        lambda: wrk.Load(cluster.entry.http, "mixed", _HTTP_CONNECTIONS, wrk.UNTIL_STOPPED, *data)))


def timed(action: Callable[[], None]) -> Outcome:
    started = time.monotonic()
    action()
    return Outcome(time.monotonic() - started)


def measure_valkey(subject: Subject) -> Iterator[Figure]:
    data = subject.sizes.rebalance_keys, _SMALL_VALUE_BYTES
    servers = subject.keep("valkey", lambda: valkey.cluster(subject.row_directory(), *data))
    workload = intervals.Workload("valkey", servers.primaries[0], *data, _PUT_PERCENT)
    load = intervals.NativeLoad(subject.tools.load, workload, rate=SMALL.rate(subject))
    measured, outcomes = run_steps(subject, load, [lambda: timed(servers.fill_spare),
                                                   lambda: timed(servers.drain_spare)])
    yield from figures("Valkey rebalance", measured, outcomes, judged=False)
