"""Computes a row's figures from its requests, and compares them with the targets. No I/O."""
import dataclasses
import math
from collections.abc import Iterable, Sequence
from typing import NamedTuple

GRACE_S = 15
NORMAL_FOR_S = 5  # A shorter calm period at the end could be the gap between two pauses.
LEASE_S = 0.2  # the default of --lease-ms
REPAIR_WITHIN_S = 60


class Sample(NamedTuple):
    node: int
    kind: str  # put, get or list
    began_s: float  # since the fault began
    took_s: float
    error: str = ""
    is_local: bool = False  # The client's own node produced the answer.


class Repair(NamedTuple):
    equal_after_s: float | None  # None if the replicas did not become equal


@dataclasses.dataclass
class Result:
    samples: list[Sample]  # of the nodes that the target covers
    seconds: int
    failed_at_sick: int = 0
    exits: int = 0
    alarms: Sequence[str] = ()
    lease_wait_s: float | None = None
    repair: Repair | None = None
    failures_allowed_s: int = GRACE_S
    notes: Sequence[str] = ()


def since(samples: Iterable[Sample], start_s: float) -> list[Sample]:
    return [sample for sample in samples if sample.began_s >= start_s]


def failed(samples: Iterable[Sample]) -> int:
    return sum(bool(sample.error) for sample in samples)


def percentile_ms(samples: Iterable[Sample], percent: int) -> float:
    """By nearest rank, including failed requests. Infinite without samples."""
    times = sorted(sample.took_s for sample in samples)
    return 1000 * times[math.ceil(len(times) * percent / 100) - 1] if times else math.inf


def late_p99_ms(result: Result) -> float:
    return percentile_ms(since(result.samples, GRACE_S), 99)


def p99_limit_ms(node_off: Result) -> float:
    return 2 * late_p99_ms(node_off) + 5


def local_share(samples: Iterable[Sample]) -> float:
    gets = [sample.is_local for sample in samples if sample.kind == "get"]
    return sum(gets) / max(1, len(gets))


def seconds_until_normal(result: Result, limit_ms: float) -> int | None:
    """The first whole second from which no request fails and p99 is within the limit.

    The p99 of the next 5 s must be within it too, or a long run would hide a short stall.
    """
    for second in range(result.seconds - NORMAL_FOR_S + 1):
        rest = since(result.samples, second)
        first = [sample for sample in rest if sample.began_s < second + NORMAL_FOR_S]
        if not failed(rest) and max(percentile_ms(rest, 99), percentile_ms(first, 99)) <= limit_ms:
            return second
    return None


def lease_wait_s(samples: Iterable[Sample]) -> float:
    """How long any put was open that took at least half a lease.

    Concurrent puts wait for the same lease, so overlaps count once. A client cannot see why a put
    was slow, so other stalls count too.
    """
    total, covered = 0.0, -math.inf
    for start, end in sorted((s.began_s, s.began_s + s.took_s) for s in samples
                             if s.kind == "put" and s.took_s >= LEASE_S / 2):
        total += max(0, end - max(start, covered))
        covered = max(covered, end)
    return total


def missed_targets(result: Result, limit_ms: float) -> list[str]:
    equal_after_s = result.repair.equal_after_s if result.repair else 0
    missed = {
        "failures": failed(since(result.samples, result.failures_allowed_s)) > 0,
        "p99": late_p99_ms(result) > limit_ms,
        "lease waits": (result.lease_wait_s or 0) > 2 * LEASE_S,
        "exits": result.exits > 0,
        "repair": equal_after_s is None or equal_after_s > REPAIR_WITHIN_S,
    }
    return [name for name, is_missed in missed.items() if is_missed]


def verdict(missed: Sequence[str]) -> str:
    return "MISSED: " + ", ".join(missed) if missed else "met"


COLUMNS = ("Normal after", "Failed", f"Failed from {GRACE_S} s", f"p99 from {GRACE_S} s",
           "Failed at the sick node", "Lease waits", "Exits", "Equal after", "Alarms", "Target")


def _seconds(value: float | None) -> str:
    return "never" if value is None else f"{value:.0f} s"


def cells(result: Result, limit_ms: float) -> list[str]:
    return [_seconds(seconds_until_normal(result, limit_ms)), str(failed(result.samples)),
            str(failed(since(result.samples, GRACE_S))), f"{late_p99_ms(result):.1f} ms",
            str(result.failed_at_sick),
            "-" if result.lease_wait_s is None else f"{result.lease_wait_s:.2f} s",
            str(result.exits), _seconds(result.repair.equal_after_s) if result.repair else "-",
            ", ".join(result.alarms) or "none", verdict(missed_targets(result, limit_ms))]
