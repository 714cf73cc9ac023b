"""Throughput of the filled cluster: puts, gets, scans and imports.

Rows get, scan and put: wrk sends uniformly random keys to one node over 64 connections, or 16 for
scans of 50 rows. Each load runs on the local disk and on a slow one, where
tests/cluster/slow_reads.cc adds 1 ms to each random table read. Pass a --memory that is smaller
than the data, or the cache hides the slow disk. Hot puts write only 1,000 keys, and so avoid most
flushes and compactions.

Row import: `decree import` overwrites 200,000 random keys.

Row wrk checks the load engine: both send half puts over 48 connections to the three nodes.
"""
import random
from collections.abc import Iterator
from typing import NamedTuple

from . import intervals, records
from .report import Figure, Target, at_least, at_most
from .subject import Subject

SLOW_READ_US = 1000
_HOT_KEYS = 1000


class Rate(NamedTuple):
    name: str  # The kind of load, after "slow" or "hot".
    target: Target | None = None
    relative_to: str | None = None  # the name of an earlier rate; the target is then for the ratio

    def measure(self, subject: Subject) -> Iterator[Figure]:
        name, target, whole = self
        cluster, kind, slow = subject.cluster, name.split()[-1], name.startswith("slow")
        delayed = cluster.delayed_reads()
        cluster.set_read_delay(SLOW_READ_US if slow else 0)
        result = subject.load(kind, subject.sizes.seconds, 16 if kind == "scan" else 64,
                              _HOT_KEYS if name.startswith("hot") else None).wait()
        cluster.set_read_delay(0)
        yield Figure(f"{name}/s", result.rate, None if whole else target)
        yield Figure(f"{name}: failed requests", result.failed, at_most(0))
        if slow:
            yield Figure(f"{name}: delayed reads per request",
                         (cluster.delayed_reads() - delayed) / max(1, result.requests))
        if whole:
            yield Figure(f"{name} / {whole}", result.rate / subject.latest[f"{whole}/s"], target)


GETS = (Rate("get").measure, Rate("slow get", at_least(0.6), "get").measure)
SCANS = (Rate("scan", at_least(3, of_release=True)).measure,
         Rate("slow scan", at_least(10, of_release=True)).measure)
PUTS = (Rate("hot put").measure, Rate("put", at_least(0.8), "hot put").measure,
        Rate("slow put", at_least(0.6), "put").measure)


def import_existing(subject: Subject) -> Iterator[Figure]:
    """Default flags. The records come from a file, so that generating them is not timed."""
    sizes = subject.sizes
    numbers = random.sample(range(sizes.keys), min(sizes.keys, sizes.imported_keys))
    with subject.scratch() as directory:
        path = directory / "records.tsv"
        with path.open("wb") as file:
            file.writelines(records.tsv(numbers, sizes.value_bytes))
        seconds = records.run_import(subject.cli(subject.cluster, "import", str(path)))
    yield Figure("import: records/s", len(numbers) / seconds, at_least(3, of_release=True))


def beside_wrk(subject: Subject) -> Iterator[Figure]:
    sizes, data = subject.sizes, (subject.sizes.keys, subject.sizes.value_bytes)
    nodes = ",".join(node.http for node in subject.cluster.nodes)
    theirs = subject.load("mixed", sizes.seconds, 48, address=nodes).wait().rate
    load = subject.start_load(subject.cluster, *data, 50, in_flight=48, http=True)
    yield Figure("rate / wrk's", intervals.measure(load, 0, sizes.seconds).rate / theirs)
