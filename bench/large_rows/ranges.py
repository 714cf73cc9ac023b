"""Transactions that scan ten keys, beside those that get one (bench/range/main.cc)."""
from collections.abc import Iterator

from .report import Figure, at_least
from .subject import Subject


def measure(subject: Subject) -> Iterator[Figure]:
    seconds = subject.sizes.seconds
    for clients in (1, 64):
        get, scan, untagged = (
            int(subject.run("decree-bench-range", f"decree://{subject.cluster.entry.rpc}",
                            str(seconds), str(clients), kind))
            for kind in ("get", "scan", "untagged"))
        yield Figure(f"range, {clients} at once: transactions/s with a scan", scan / seconds)
        yield Figure(f"range, {clients} at once: the same without a tag", untagged / seconds)
        yield Figure(f"range, {clients} at once: transactions/s with a get", get / seconds)
        yield Figure(f"range, {clients} at once: with a scan / with a get", scan / get,
                     at_least(0.5))
