"""Row defaults: three nodes without options, beside 64 shards with and without leases.

The clusters hold 10,000 keys, and take turns under each load of wrk. It goes to the leader of
shard 0, unless its name says otherwise. Transfers add to two random accounts.
"""
import functools
from collections.abc import Iterator
from typing import NamedTuple

from .cluster import Cluster
from .report import Figure, at_least, at_most
from .subject import Subject

_KEYS = 10_000
_DEFAULT, _QUORUM, _LEASES = "no option", "64 shards", "64 shards and leases"
_LAYOUTS: dict[str, tuple[int | str, tuple[str, ...]]] = {
    _DEFAULT: ("auto", ()), _LEASES: (64, ("--leases", "on")), _QUORUM: (64, ())}


class _Case(NamedTuple):
    name: str
    kind: str
    minimums: dict[str, float]  # of a layout's rate, relative to that with leases
    connections: int = 64
    at_leader: bool = True


# Reads come first, because the compactions of writes outlast their turn.
_CASES = (_Case("gets", "get", {_DEFAULT: 0.9, _QUORUM: 0.7}),
          _Case("gets at a follower", "get", {_DEFAULT: 0.9, _QUORUM: 0.7}, at_leader=False),
          _Case("gets on one connection", "get", {}, connections=1),
          _Case("scans of 50 rows", "scan", {_DEFAULT: 6}),
          _Case("transfers", "transfer", {_DEFAULT: 3.5}),
          _Case("puts", "put", {_DEFAULT: 1.5}))


def _cluster(subject: Subject, layout: str) -> Cluster:
    shards, flags = _LAYOUTS[layout]
    return subject.keep(layout, lambda: subject.settled_cluster(
        shards, flags=flags, keys=_KEYS, value_bytes=subject.sizes.value_bytes))


def _address(cluster: Cluster, at_leader: bool) -> str:
    leader = cluster.shards()[0]["leader"]
    return next(node.http for node in cluster.nodes if (node.id == leader) == at_leader)


def _compare(case: _Case, subject: Subject) -> Iterator[Figure]:
    clusters = {layout: _cluster(subject, layout) for layout in _LAYOUTS}
    results = {layout: subject.load(case.kind, subject.sizes.seconds, case.connections, _KEYS,
                                    _address(cluster, case.at_leader)).wait()
               for layout, cluster in clusters.items()}
    yield Figure(f"{case.name}: failed requests", sum(one.failed for one in results.values()),
                 at_most(0))
    for layout, result in results.items():
        yield Figure(f"{case.name}, {layout}: requests/s", result.rate)
    for layout in (_DEFAULT, _QUORUM):
        minimum = case.minimums.get(layout)
        yield Figure(f"{case.name}: {layout} / {_LEASES}",
                     results[layout].rate / results[_LEASES].rate,
                     at_least(minimum) if minimum else None)


def count_shards(subject: Subject) -> Iterator[Figure]:
    yield Figure(f"{_DEFAULT}: shards at the end", len(_cluster(subject, _DEFAULT).shards()))


STEPS = tuple(functools.partial(_compare, case) for case in _CASES)
