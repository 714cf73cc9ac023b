"""HTTP puts, linearizable gets and transfers, relative to etcd with the same keys.

Rows http (the filled cluster) and http-small (10,000 keys): wrk uses 64 connections. They go to one
Decree node, which forwards two thirds of the requests, or to the JSON gateway of the leader of
three etcd members. Apart from a larger quota, etcd has its default settings. Its gets start
without the buffer that earlier writes leave, which would slow them by a varying amount.

Row http-txn sends transfers between 10,000 accounts in the same way. etcd cannot add to a value, so
its transaction only writes two keys. Release 0.1.0 cannot run this row.
"""
from collections.abc import Iterator
from typing import NamedTuple

from . import etcd, wrk
from .report import Figure, at_least, at_most
from .subject import Subject

_SMALL_KEYS = 10_000
_CONNECTIONS = 64


class Comparison(NamedTuple):
    kind: str  # put, get or transfer
    filled: bool
    minimum: float | None = None

    def _keys(self, subject: Subject) -> int:
        return subject.sizes.keys if self.filled else _SMALL_KEYS

    def _name(self, subject: Subject) -> str:
        return f"HTTP {self.kind}, {self._keys(subject):,} keys"

    def _load(self, subject: Subject, address: str, kind: str) -> wrk.Result:
        return wrk.Load(address, kind, _CONNECTIONS, subject.sizes.seconds, self._keys(subject),
                        subject.sizes.value_bytes).wait()

    def measure_etcd(self, subject: Subject) -> Iterator[Figure]:
        members = subject.keep("etcd", lambda: etcd.filled(
            subject.directory, self._keys(subject), subject.sizes.value_bytes))
        if self.kind == "get":
            members.release_read_buffer()
        result = self._load(subject, f"127.0.0.1:{members.leader_port()}", f"etcd-{self.kind}")
        yield Figure(f"{self._name(subject)}: etcd's requests/s", result.rate)
        yield Figure(f"{self._name(subject)}: etcd's failed requests", result.failed, at_most(0))

    def measure(self, subject: Subject) -> Iterator[Figure]:
        cluster = subject.cluster if self.filled else subject.small_cluster(
            _SMALL_KEYS, subject.sizes.value_bytes)
        name, result = self._name(subject), self._load(subject, cluster.entry.http, self.kind)
        yield Figure(f"{name}: requests/s", result.rate)
        yield Figure(f"{name}: failed requests", result.failed, at_most(0))
        if theirs := subject.shared.get(f"{name}: etcd's requests/s"):
            yield Figure(f"{name}: rate / etcd's", result.rate / theirs,
                         at_least(self.minimum) if self.minimum else None)


FILLED = (Comparison("get", True), Comparison("put", True))
SMALL = (Comparison("get", False), Comparison("put", False))
TRANSFERS = (Comparison("transfer", False, 1),)
