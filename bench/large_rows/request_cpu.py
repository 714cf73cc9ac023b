"""The CPU time of all nodes per HTTP request, with the tables locked in the page cache.

Rows cpu-hot and cpu: 64 connections to one node of the filled cluster. Hot gets read 100,000 keys
that are spread evenly over the store, and the other loads use all keys.
"""
from collections.abc import Iterator

from .page_cache import locked_tables
from .report import Figure
from .subject import Subject

_HOT_KEYS = 100_000
_WARM_UP_READS_PER_KEY = 4


def _hot_load(subject: Subject) -> tuple[str, int]:
    keys = min(_HOT_KEYS, subject.sizes.keys // 10)
    return f"get-every-{subject.sizes.keys // keys}", keys


def _microseconds(subject: Subject, kind: str, keys: int | None = None) -> float:
    with locked_tables(subject.cluster):
        before = subject.cluster.cpu_seconds()
        result = subject.load(kind, subject.sizes.seconds, keys=keys).wait()
        if result.failed:
            raise RuntimeError(f"{result.failed} requests failed")
        return (subject.cluster.cpu_seconds() - before) / result.requests * 1e6


def warm_up(subject: Subject) -> Iterator[Figure]:
    kind, keys = _hot_load(subject)
    requests = 0
    while requests < _WARM_UP_READS_PER_KEY * keys:
        requests += subject.load(kind, subject.sizes.seconds, keys=keys).wait().requests
    yield from ()


def hot_get(subject: Subject) -> Iterator[Figure]:
    yield Figure("cpu: hot get, us", _microseconds(subject, *_hot_load(subject)))


def uniform(kind: str, subject: Subject) -> Iterator[Figure]:
    yield Figure(f"cpu: uniform {kind}, us", _microseconds(subject, kind))
