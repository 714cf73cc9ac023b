"""Put latency over HTTP during compactions and backups.

Rows tail-compact and tail-backup run those commands under 1,000 requests/s, half of them puts. Row
sustained sends saturated puts for --sustained-s, and samples the compaction debt. The relative
targets refer to release 0.2.0, passed with --against.
"""
import time
from collections.abc import Iterator

from .page_cache import locked_tables
from .rebalance import run_steps, timed
from .report import Figure, Target, at_most
from .subject import Subject

_RATE = 1000
_DEBT_SAMPLES = 20


def _beside_command(subject: Subject, name: str, limit: float, *arguments: str) -> Iterator[Figure]:
    cluster, sizes = subject.cluster, subject.sizes
    cluster.set_balancer(False)
    with locked_tables(cluster):
        load = subject.start_load(cluster, sizes.keys, sizes.value_bytes, 50,
                                  rate=sizes.rate or _RATE, http=True)
        measured, outcomes = run_steps(
            subject, load, [lambda: timed(lambda: subject.command(cluster, *arguments))])
    yield Figure(f"{name}: failed requests", sum(one.failed for one in measured), at_most(0))
    yield Figure(f"{name}: control put p99, ms", measured[1].put_p99_ms)
    yield Figure(f"{name}: put p99, ms", measured[2].put_p99_ms,
                 Target(limit, False, of_other=True))
    yield Figure(f"{name}: s", outcomes[0].seconds)


def compact(subject: Subject) -> Iterator[Figure]:
    yield from _beside_command(subject, "compact", 0.25, "compact")


def backup(subject: Subject) -> Iterator[Figure]:
    with subject.scratch() as directory:
        yield from _beside_command(subject, "backup", 0.5, "backup", str(directory / "backup"))


def sustained_puts(subject: Subject) -> Iterator[Figure]:
    cluster, sizes = subject.cluster, subject.sizes
    debts = []
    with subject.start_load(cluster, sizes.keys, sizes.value_bytes, 100, http=True) as load:
        for _ in range(_DEBT_SAMPLES):
            time.sleep(sizes.sustained_s / _DEBT_SAMPLES)
            debts.append(cluster.metric("decree_disk_pending_compaction_bytes") / 2**20)
        [puts] = load.finish()
    yield Figure("sustained: puts/s", puts.rate, Target(0.95, True, of_other=True))
    yield Figure("sustained: failed requests", puts.failed, at_most(0))
    yield Figure("sustained: put p99, ms", puts.put_p99_ms)
    yield Figure("sustained: largest compaction debt, MiB", max(debts))
    yield Figure("sustained: final compaction debt, MiB", debts[-1])
