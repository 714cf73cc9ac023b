"""An idle, unthrottled move, measured by `decree bench move`.

Row move: a shard of 256 MiB moves between two nodes. Its speed is compared with `cp` and sync.
"""
from collections.abc import Iterator

from .report import Figure, at_least
from .subject import Subject


def measure(subject: Subject) -> Iterator[Figure]:
    sizes = subject.sizes
    report = subject.bench("move", "--mib", str(sizes.move_mib),
                           "--moves", str(2 * sizes.rounds - 1))
    yield Figure("idle move: cp and sync, MiB/s", report["copy_mib_per_s"])
    yield Figure("idle move: speed up to catch-up / cp and sync",
                 report["up_to_catch_up"]["of_copy"], at_least(0.6))
    yield Figure("idle move: speed with verification / cp and sync", report["verified"]["of_copy"],
                 at_least(0.3))
