"""Several runs of one `decree bench rebalance` with --node-cpu or --paired, and their median."""
import json
from collections.abc import Sequence
from typing import Any

Report = dict[str, Any]


def read(path: str) -> Report:
    """Raises OSError or ValueError, whose message names the file."""
    with open(path, encoding="utf-8") as file:
        try:
            report = json.load(file)
        except (ValueError, RecursionError) as error:
            raise ValueError(f"{path} is not valid JSON: {error}") from error
    if not isinstance(report, dict) or "settings" not in report:
        raise ValueError(f"{path} is not a report of `decree bench rebalance --json`")
    return report


def load(paths: Sequence[str]) -> list[Report]:
    """Raises ValueError rather than leave a run out, which would flatter the others."""
    reports: list[Report] = []
    for path in paths:
        reports.append(read(path))
        if not reports[-1].get("capacity") and not reports[-1].get("paired"):
            raise ValueError(f"{path} has no throughput before and after a join")
        if reports[-1]["settings"] != reports[0]["settings"]:
            raise ValueError(f"{path} has other settings than {paths[0]}")
    if not reports:
        raise ValueError("no report was given")
    return reports


def result(report: Report) -> Report:
    """The part that has the run's main `ratio`."""
    paired = report.get("paired")
    return dict(paired.get("capacity", paired["throughput"]) if paired else report["capacity"])


def _ratio(report: Report) -> float:
    return float(result(report)["ratio"])


def median(reports: Sequence[Report]) -> Report:
    """Of two middle runs, the worse one."""
    return sorted(reports, key=_ratio)[(len(reports) - 1) // 2]


def spread(reports: Sequence[Report]) -> str:
    ratios = list(map(_ratio, reports))
    return (f"The median of {len(reports)} runs, whose ratios range from {min(ratios):.2f} to "
            f"{max(ratios):.2f}.")


def failed(report: Report) -> int:
    """Of a paired run, with those of its control cluster."""
    return int(report["failed"] + report.get("control_run", {}).get("failed", 0))


def _name(number: int, reports: Sequence[Report]) -> str:
    return f"{number}, the median" if reports[number - 1] is median(reports) else str(number)


def _paired_table(reports: Sequence[Report]) -> str:
    lines = ["| Run | Throughput ratio | 95% interval | Moved, MiB/s | Failed requests |",
             "|---|--:|--:|--:|--:|"]
    for number, report in enumerate(reports, 1):
        cells = [_name(number, reports), f"{_ratio(report):.2f}",
                 "{low:.2f} to {high:.2f}".format(**result(report)),
                 f"{report['paired']['bytes_per_s'] / 2**20:.1f}", f"{failed(report):,}"]
        lines.append(f"| {' | '.join(cells)} |")
    return "\n".join(lines)


def table(reports: Sequence[Report]) -> str:
    """Markdown, with one line per run, so that each ratio is that of the rates beside it."""
    if "paired" in reports[0]:
        return _paired_table(reports)
    lines = ["| Run | Requests/s before | Requests/s after | After / before | Seconds of moves "
             "| Failed requests | Steady |", "|---|--:|--:|--:|--:|--:|---|"]
    for number, report in enumerate(reports, 1):
        capacity = report["capacity"]
        cells = [_name(number, reports),
                 *(f"{capacity[side]['ops_per_s']:,.0f}" for side in ("before", "after")),
                 f"{_ratio(report):.2f}", f"{capacity['moves_end_s'] or 0:.0f}",
                 f"{report['failed']:,}", "no" if "not_judged" in capacity else "yes"]
        lines.append(f"| {' | '.join(cells)} |")
    return "\n".join(lines)
