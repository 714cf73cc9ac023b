"""Figures, their targets, and the table of results."""
import statistics
from typing import NamedTuple

CURRENT, RELEASE, OTHER = "current", "release", "other"


class Target(NamedTuple):
    limit: float
    is_minimum: bool
    of_release: bool = False  # the limit applies to the ratio of the current build to the release
    of_other: bool = False  # likewise, to the build of --against

    def __str__(self) -> str:
        unit = " x release" if self.of_release else " x other" if self.of_other else ""
        return f"{'>=' if self.is_minimum else '<='} {number(self.limit)}{unit}"

    def is_met(self, values: list[float]) -> bool:
        """By the median, except that a count that must be zero is judged by the worst round."""
        value = max(values) if self.limit == 0 else statistics.median(values)
        return value >= self.limit if self.is_minimum else value <= self.limit


def at_least(limit: float, of_release: bool = False) -> Target:
    return Target(limit, True, of_release)


def at_most(limit: float, of_release: bool = False) -> Target:
    return Target(limit, False, of_release)


class Figure(NamedTuple):
    name: str
    value: float
    target: Target | None = None


def number(value: float) -> str:
    return f"{value:,.0f}" if abs(value) >= 100 else f"{value:.3g}"


def _spread(values: list[float]) -> str:
    if not values:
        return "-"
    median = number(statistics.median(values))
    low, high = number(min(values)), number(max(values))
    return median if low == high else f"{median} ({low} to {high})"


class Report:
    def __init__(self, builds: list[str]) -> None:
        self._builds = builds
        self._values: dict[str, dict[str, list[float]]] = {}
        self._targets: dict[str, Target | None] = {}
        self.failures: list[tuple[str, str, str]] = []

    def add(self, build: str, figure: Figure) -> None:
        self._values.setdefault(figure.name, {}).setdefault(build, []).append(figure.value)
        self._targets[figure.name] = figure.target

    def fail(self, build: str, row: str, reason: str) -> None:
        self.failures.append((build, row, reason))

    def _ratios(self, name: str) -> list[float]:
        """Within each round, because the machine's speed drifts."""
        values = self._values[name]
        pairs = zip(values.get(self._builds[0], []), values.get(CURRENT, []))
        return [new / old for old, new in pairs if old]

    def verdict(self, name: str) -> str:
        target = self._targets[name]
        if target is None:
            return ""
        if target.of_release and RELEASE not in self._builds:
            return "needs --baseline"
        if target.of_other and OTHER not in self._builds:
            return "needs --against"
        relative = target.of_release or target.of_other
        values = self._ratios(name) if relative else self._values[name].get(CURRENT)
        if not values:
            return "not measured"
        return "met" if target.is_met(values) else "MISSED"

    def table(self) -> str:
        compared = len(self._builds) > 1
        lines = [["median (min to max)", *self._builds, *["ratio"] * compared, "target", ""]]
        for name, values in self._values.items():
            lines.append([name, *(_spread(values.get(build, [])) for build in self._builds),
                          *[_spread(self._ratios(name))] * compared,
                          str(self._targets[name] or ""), self.verdict(name)])
        widths = [max(map(len, column)) for column in zip(*lines)]
        text = ["  ".join(map(str.ljust, line, widths)).rstrip() for line in lines]
        text += [f"{row} FAILED for {build}: {reason}" for build, row, reason in self.failures]
        return "\n".join(text)
