"""Put latency while background work runs: moves, compactions and backups.

The load is an open loop over HTTP at the first three nodes, half puts and half gets. The relative
targets refer to release 0.2.0, passed with --against.

Row tail offers 1,000 requests/s while a fourth node fills and drains, with the tables locked in the
page cache. Row tail-half offers half of the peak rate, tail-small has 60,000 keys, and tail-idle
times the same moves without load. Rows tail-compact and tail-backup run those commands instead of
the moves. Row sustained sends saturated puts for --sustained-s, and samples the compaction debt.

These rows need a quiet host. When the hypervisor takes 20% of the CPU time (`steal` in /proc/stat),
the control alone has a p99 of tens of milliseconds, which flatters the ratios.
"""
import contextlib
import functools
import statistics
import subprocess
import time
from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple

from . import intervals
from .cluster import Cluster
from .page_cache import locked_tables
from .rebalance import Outcome, run_step, run_steps, timed
from .report import Figure, Target, at_most
from .subject import Subject

_RATE = 1000
_PUT_PERCENT = 50
_PEAK_IN_FLIGHT = 64
_PHASES = ("fill", "drain")
_DEBT_SAMPLES = 20


def _of_other(limit: float, is_minimum: bool = False) -> Target:
    return Target(limit, is_minimum, of_other=True)


def http_load(subject: Subject, cluster: Cluster, keys: int, rate: int | None,
              put_percent: int = _PUT_PERCENT) -> intervals.Load:
    ports = ",".join(node.http.rpartition(":")[2] for node in cluster.nodes[:3])
    workload = intervals.Workload("http", ports, keys, subject.sizes.value_bytes, put_percent)
    return intervals.NativeLoad(subject.tools.load, workload, rate=rate, in_flight=_PEAK_IN_FLIGHT)


def _moves(cluster: Cluster) -> list[Callable[[], Outcome]]:
    return [lambda: run_step(cluster, cluster.add_and_fill),
            lambda: run_step(cluster, lambda: cluster.drain(cluster.nodes[-1]))]


def figures(name: str, measured: Sequence[intervals.Interval], outcomes: Sequence[Outcome],
            of_other: Target | None) -> Iterator[Figure]:
    """The intervals are: warm-up, control, fill, control, drain, control."""
    control_ms = statistics.median(one.put_p99_ms for one in measured[1::2])
    yield Figure(f"{name}: failed requests", sum(one.failed for one in measured), at_most(0))
    yield Figure(f"{name}: control put p99, ms", control_ms, of_other and _of_other(1))
    for phase, during, outcome in zip(_PHASES, measured[2::2], outcomes, strict=True):
        yield Figure(f"{name}, {phase}: put p99, ms", during.put_p99_ms, of_other)
        yield Figure(f"{name}, {phase}: put p99 / control", during.put_p99_ms / control_ms,
                     at_most(2.5))
        yield Figure(f"{name}, {phase}: s", outcome.seconds, _of_other(1))


class Moves(NamedTuple):
    name: str
    filled: bool = True
    half_peak: bool = False

    def find_peak(self, subject: Subject) -> Iterator[Figure]:
        """All builds are offered half of the lowest peak."""
        sizes = subject.sizes
        with locked_tables(subject.cluster):
            load = http_load(subject, subject.cluster, sizes.keys, None)
            peak = intervals.measure(load, sizes.warm_up_s, sizes.seconds).rate
        subject.shared[self.name] = min(peak, subject.shared.get(self.name, peak))
        yield Figure(f"{self.name}: peak requests/s", peak)

    def measure(self, subject: Subject) -> Iterator[Figure]:
        sizes = subject.sizes
        keys = sizes.keys if self.filled else sizes.rebalance_keys
        cluster = subject.cluster if self.filled else subject.small_cluster(keys, sizes.value_bytes)
        rate = round(subject.shared[self.name] / 2) if self.half_peak else sizes.rate or _RATE
        cluster.set_balancer(False)
        with locked_tables(cluster):
            measured, outcomes = run_steps(subject, http_load(subject, cluster, keys, rate),
                                           _moves(cluster))
        cluster.remove_drained(cluster.nodes[-1])
        headline = self.filled and not self.half_peak
        yield from figures(self.name, measured, outcomes, _of_other(0.25) if headline else None)


FILLED = Moves("tail")
HALF_PEAK = Moves("tail at half peak", half_peak=True)
SMALL = Moves("tail with few keys", filled=False)


def move_without_load(subject: Subject) -> Iterator[Figure]:
    cluster = subject.cluster
    fill, drain = _moves(cluster)
    with locked_tables(cluster):
        cpu_before = cluster.cpu_seconds()
        yield Figure("no load, fill: s", fill().seconds, _of_other(1))
        moved_gib = 2 * sum(cluster.nodes[-1].table_bytes().values()) / 2**30
        yield Figure("no load, drain: s", drain().seconds, _of_other(1))
        cpu_seconds = cluster.cpu_seconds() - cpu_before
    cluster.remove_drained(cluster.nodes[-1])
    if moved_gib:  # Tiny shards have no tables yet.
        yield Figure("no load: CPU s per GiB moved", cpu_seconds / moved_gib, _of_other(0.45))


def _beside_command(subject: Subject, name: str, limit: float, *arguments: str) -> Iterator[Figure]:
    cluster, sizes = subject.cluster, subject.sizes
    run = functools.partial(subprocess.run, subject.cli(cluster, *arguments), check=True,
                            capture_output=True)

    def step() -> None:
        run()

    cluster.set_balancer(False)
    with locked_tables(cluster):
        load = http_load(subject, cluster, sizes.keys, sizes.rate or _RATE)
        measured, outcomes = run_steps(subject, load, [lambda: timed(step)])
    yield Figure(f"{name}: failed requests", sum(one.failed for one in measured), at_most(0))
    yield Figure(f"{name}: control put p99, ms", measured[1].put_p99_ms)
    yield Figure(f"{name}: put p99, ms", measured[2].put_p99_ms, _of_other(limit))
    yield Figure(f"{name}: s", outcomes[0].seconds)


def compact(subject: Subject) -> Iterator[Figure]:
    yield from _beside_command(subject, "compact", 0.25, "compact")


def backup(subject: Subject) -> Iterator[Figure]:
    with subject.scratch() as directory:
        yield from _beside_command(subject, "backup", 0.5, "backup", str(directory / "backup"))


def sustained_puts(subject: Subject) -> Iterator[Figure]:
    cluster, sizes = subject.cluster, subject.sizes
    debts = []
    load = http_load(subject, cluster, sizes.keys, None, put_percent=100)
    with contextlib.closing(load):
        for _ in range(_DEBT_SAMPLES):
            time.sleep(sizes.sustained_s / _DEBT_SAMPLES)
            debts.append(cluster.metric("decree_disk_pending_compaction_bytes") / 2**20)
        [puts] = load.finish()
    yield Figure("sustained: puts/s", puts.rate, _of_other(0.95, is_minimum=True))
    yield Figure("sustained: failed requests", puts.failed, at_most(0))
    yield Figure("sustained: put p99, ms", puts.put_p99_ms)
    yield Figure("sustained: largest compaction debt, MiB", max(debts))
    yield Figure("sustained: final compaction debt, MiB", debts[-1])
