"""The figures and verdicts of `chaos.py --table`, on made-up requests."""
import math
from dataclasses import replace

from fault_table import figures
from fault_table.figures import Repair, Result, Sample
from harness import expect

_LIMIT_MS = 9


def _calm_with(*more: Sample) -> Result:
    return Result([*(Sample(1, "get", n / 100, 0.002) for n in range(3000)), *more], 30)


def _failure(at_s: float) -> Result:
    return _calm_with(Sample(1, "put", at_s, 0.001, "503"))


def _stalls(*seconds: int) -> Result:
    return _calm_with(*[Sample(1, "put", second, 0.3) for second in seconds] * 10)


def test_the_limit_is_twice_the_late_p99_plus_5_ms(_: object) -> None:
    samples = [Sample(1, "get", 0, took) for took in range(200, 0, -1)]
    expect(figures.percentile_ms(samples, 99) == 198_000, "the nearest rank")
    expect(figures.p99_limit_ms(_stalls(*range(15))) == _LIMIT_MS, "early stalls do not count")


def test_normal_service_begins_after_the_last_failure_or_stall(_: object) -> None:
    for result, wanted in ((_calm_with(), 0), (_failure(7.5), 8), (_failure(26), None),
                           (_stalls(0, 1), 2), (_stalls(*range(0, 30, 3)), None),
                           (_calm_with(Sample(1, "get", 20, 1)), 0), (Result([], 30), None)):
        found = figures.seconds_until_normal(result, _LIMIT_MS)
        expect(found == wanted, f"{found} instead of {wanted}")


def test_overlapping_lease_waits_count_once(_: object) -> None:
    puts = [Sample(1, "put", *times)
            for times in ((5, 0.2), (1, 0.2), (1.02, 0.1), (1.1, 0.15), (3, 0.01))]
    waited_s = figures.lease_wait_s([*puts, Sample(1, "get", 9, 1)])
    expect(math.isclose(waited_s, 0.45), f"{waited_s} s")


def test_the_local_share_counts_only_gets(_: object) -> None:
    samples = [Sample(1, "get", 0, 0, is_local=True), Sample(1, "get", 0, 0),
               Sample(1, "put", 0, 0)]
    expect(figures.local_share(samples) == 0.5, "one of two gets")


def test_each_target_can_be_missed(_: object) -> None:
    calm = _calm_with()
    for result, wanted in (
            (_failure(14.9), "met"),
            (replace(calm, lease_wait_s=0.4, repair=Repair(60)), "met"),
            (_failure(15), "MISSED: failures"),
            (replace(_failure(1), failures_allowed_s=0), "MISSED: failures"),
            (_stalls(16, 20), "MISSED: p99"),
            (Result([], 30), "MISSED: p99"),
            (replace(calm, lease_wait_s=0.41), "MISSED: lease waits"),
            (replace(calm, repair=Repair(61)), "MISSED: repair"),
            (replace(calm, repair=Repair(None), exits=1), "MISSED: exits, repair")):
        row = dict(zip(figures.COLUMNS, figures.cells(result, _LIMIT_MS)))
        expect(row["Target"] == wanted, f"{row} instead of {wanted}")
