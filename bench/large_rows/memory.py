"""Peak RSS of the filled cluster under a memory budget.

Row memory: the nodes restart with each budget. Puts and gets run for 8 s each, and then for 8 s
beside 60 scans of 1,024 values of 256 KiB. The figure is the highest peak RSS of a node.
"""
import re
from collections.abc import Iterator

from . import records
from .report import Figure, Target, at_most
from .subject import Subject

_BUDGETS = ("256MiB", "1GiB")
_LARGE_VALUE_BYTES = 256 << 10
_PREFIX = "big/"  # sorts before the keys that the scans of other rows read


def mib(size: str) -> int:
    match = re.fullmatch(r"(\d+)([MG])iB", size)
    if not match:
        raise ValueError(f"expected a size such as 256MiB or 1GiB, found {size}")
    return int(match[1]) * (1024 if match[2] == "G" else 1)


def rss_target(budget: str | None) -> Target | None:
    return at_most(1.25 * mib(budget)) if budget else None


def _measure(subject: Subject, budget: str | None) -> Iterator[Figure]:
    yield from subject.start(budget)  # new processes, so that the peak is that of this budget
    cluster, seconds = subject.cluster, subject.sizes.memory_phase_s
    name = f"memory, {budget or 'no --memory flag'}"
    keys = [f"{_PREFIX}{number:06d}" for number in range(subject.sizes.large_values)]
    failed = sum(subject.load(kind, seconds).wait().failed for kind in ("put", "get"))
    yield Figure(f"{name}: peak RSS after puts and gets, MiB", cluster.peak_rss_mib())
    subject.fill(cluster, (b"%s\t%s\n" % (key.encode(), records.random_text(_LARGE_VALUE_BYTES))
                           for key in keys), in_flight=16)
    with (subject.load(f"/v1/kv?prefix={_PREFIX}&timeout=9s", seconds, 60) as scans,
          subject.load("mixed", seconds) as mixed):
        scanned = scans.wait()
        failed += mixed.wait().failed
    yield Figure(f"{name}: peak RSS, MiB", cluster.peak_rss_mib(), rss_target(budget))
    yield Figure(f"{name}: failed puts and gets", failed)
    yield Figure(f"{name}: scans/s", scanned.rate)
    yield Figure(f"{name}: failed scans", scanned.failed)
    for key in keys:
        cluster.entry.call("DELETE", f"/v1/kv/{key.replace('/', '%2F')}?timeout=60s")
    subject.stop()


def measure(subject: Subject) -> Iterator[Figure]:
    for budget in _BUDGETS if subject.has_memory_flag else (None,):
        yield from _measure(subject, budget)
