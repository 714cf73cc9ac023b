#!/usr/bin/env python3
"""Draws a live rebalance into bench/rebalance.svg: picture.py [REPORT.json [OTHER.svg]]
Without a report, which `decree bench rebalance --json` writes, it runs that command.

picture.py --median CHART.svg REPORT.json... draws the median of several runs of one join, or of
one command with --paired, and prints a table of them all."""
import contextlib
import math
import os
import subprocess
import sys
import tempfile
from xml.sax.saxutils import escape

import joins

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
PICTURE = os.path.join(ROOT, "bench/rebalance.svg")
COMMAND = ["bench", "rebalance", "--nodes", "3", "--grow", "1", "--keys", "60000", "--shards", "64",
           "--phase-seconds", "10", "--no-control"]
SHOWN = {"baseline": "before", "add_node": "nodes join", "settle": "settling",
         "moves": "manual shard moves", "drain": "a node is drained", "after": "after",
         "split": "shards split", "calm": "no moves"}
WIDTH, LEFT, RIGHT = 860, 62, 846
DEFAULTS = {"grow": 1, "moves": 20, "keys": 20000, "value_bytes": 1024, "protocol": "native",
            "in_flight": 64, "share": 0.5, "rate": 0, "warm_up": 0, "phase_seconds": 10}
PAIRED_DEFAULTS = {"grow": 0, "moves": 2, "keys": 500000, "value_bytes": 256, "warm_up": 5,
                   "phase_seconds": 1, "seconds": 120}
PAIRED_JOIN_DEFAULTS = {"grow": None, "moves": 0, "keys": 200000}
STYLE = """
:root{--ground:#fff;--line:#dfe3e9;--ink:#18202b;--soft:#5a6676;--main:#0b4f8a;--thin:#5f9fd0;
--shade:#0b4f8a12;--move:#009e73;--back:#b8400e}
@media(prefers-color-scheme:dark){:root{
--ground:#12161c;--line:#2b333f;--ink:#e6eaf0;--soft:#98a4b3;
--main:#8ecbff;--thin:#4d88b8;--shade:#8ecbff17;--move:#1fc796;--back:#ff8b5c}}
text{font:13px system-ui,-apple-system,"Segoe UI",Roboto,"Noto Sans",sans-serif;fill:var(--soft)}
.title{font-size:19px;font-weight:600}.title,.ink{fill:var(--ink)}.end{text-anchor:end}
.middle{text-anchor:middle}path{fill:none;stroke:var(--main);stroke-width:2;stroke-linejoin:round}
.thin{stroke:var(--thin);stroke-width:1.3}.grid{stroke:var(--line)}.shade{fill:var(--shade)}
.ideal{stroke:var(--soft);stroke-width:1.3;stroke-dasharray:5 4}
.calm{fill:var(--soft);fill-opacity:.35}
.move{fill:var(--move)}.back{fill:var(--back)}.ground{fill:var(--ground);stroke:var(--line)}
"""


class Drawing:
    """The phases that are shown, from left to right."""

    def __init__(self, report):
        self.report, self.parts, self.phases = report, [], []
        # Without CPU limits, or at a fixed rate, a join cannot raise the throughput.
        capacity = report.get("capacity", {})
        self.capacity = capacity.get("ideal") and report["settings"]["closed_loop"] and capacity
        if paired := report.get("paired"):
            first, last = paired["windows"][0], paired["windows"][-1]
            self.begin, self.end = first["from_s"], last["from_s"] + last["seconds"]
            return
        at = 0
        for phase in report.get("intervals", report["phases"]):
            if phase["phase"] == "most":  # before the load that is drawn
                continue
            if phase["phase"] in SHOWN:
                self.phases.append((phase["phase"], at, at + phase["seconds"]))
            at += phase["seconds"]
        if self.capacity:  # The last windows of the warm-up show that the rate was steady.
            name, begin, end = self.phases[0]
            self.phases[0] = (name, max(0, begin - 2 * (end - begin)), end)
        self.begin, self.end = self.phases[0][1], self.phases[-1][2]

    def x(self, second):
        return round(LEFT + (second - self.begin) / (self.end - self.begin) * (RIGHT - LEFT), 1)

    def add(self, tag, text=None, **attributes):
        named = "".join(f' {name.replace("kind", "class")}="{value}"'
                        for name, value in attributes.items())
        self.parts.append(f"<{tag}{named}/>" if text is None
                          else f"<{tag}{named}>{escape(text)}</{tag}>")

    def line(self, values, y, kind):
        points = [f"{self.x(i + 0.5)} {y(value):.1f}" for i, value in enumerate(values)
                  if self.begin <= i and i + 1 <= self.end]
        self.add("path", d="M" + "L".join(points), kind=kind)

    def grid(self, ticks, y, words):
        for tick in ticks:
            self.add("line", x1=LEFT, x2=RIGHT, y1=round(y(tick), 1), y2=round(y(tick), 1),
                     kind="grid")
            self.add("text", words(tick), x=LEFT - 8, y=round(y(tick) + 4.5, 1), kind="end")


def round_up(most):
    step = 10 ** math.floor(math.log10(most)) / 5
    return math.ceil(most / step) * step


def draw_head(drawing, bottom):
    report = drawing.report
    moved = sum(move["done"] for move in report["moved"])
    failed = report.get("failed", sum(phase["failed"] for phase in report["phases"]))
    requests = sum(phase["ops"] for phase in report.get("intervals", report["phases"]))
    title = f"{moved} live moves under load:"
    if capacity := drawing.capacity:
        title = (f"{capacity['before']['nodes']} nodes to {capacity['after']['nodes']}: "
                 f"{capacity['ratio']:.2f} × the throughput;")
    drawing.add("text", f"{title} {failed or 'none'} of {requests:,} requests failed", x=20, y=36,
                kind="title")
    for name, begin, end in drawing.phases:
        if name in ("moves", "add_node", "drain", "split"):
            drawing.add("rect", x=drawing.x(begin), y=74, height=bottom - 74, kind="shade",
                        width=round(drawing.x(end) - drawing.x(begin) - 1, 1))
        if drawing.x(end) - drawing.x(begin) > 7 * len(SHOWN[name]):
            drawing.add("text", SHOWN[name], y=66, kind="middle ink",
                        x=(drawing.x(begin) + drawing.x(end)) / 2)


def draw_levels(drawing, y, ideal):
    """The mean throughput before and after the join, and the ideal."""
    before, after = drawing.capacity["before"], drawing.capacity["after"]
    for side, rate, kind in ((before, before["ops_per_s"], "thin"),
                             (after, after["ops_per_s"], "thin"), (after, ideal, "ideal")):
        drawing.add("path", kind=kind,
                    d=f"M{drawing.x(side['from_s'])} {y(rate):.1f}H{drawing.x(side['to_s'])}")
    for side, x, kind in ((before, drawing.x(before["to_s"]) - 6, "end ink"),
                          (after, drawing.x(after["to_s"]), "end ink")):
        drawing.add("text", f"{side['nodes']} nodes: {side['ops_per_s']:,.0f}", x=x, y=y(0) - 7,
                    kind=kind)
    # Beside its line, the label would lie under the curve of a run that reaches the ideal.
    drawing.add("text", "dashed: ideal", x=RIGHT, y=92, kind="end")


def draw_load(drawing):
    seconds = drawing.report["each_second"]
    capacity = drawing.capacity
    ideal = capacity["ideal"] * capacity["before"]["ops_per_s"] if capacity else 0
    top = round_up(max(ideal, 1, *seconds["ops"][int(drawing.begin):]))
    drawing.add("text", "operations per second", x=LEFT, y=92, kind="ink")

    def throughput(value):
        return 280 - 178 * value / top

    drawing.grid([0, top / 2, top], throughput, "{:,.0f}".format)
    drawing.line(seconds["ops"], throughput, "")
    if capacity:
        draw_levels(drawing, throughput, ideal)
    lowest = math.floor(math.log10(max(min(seconds["p50_ms"]), 0.1)))
    highest = math.ceil(math.log10(max(seconds["p99_ms"])))
    drawing.add("text", "latency: p99 (thick) and median (thin)", x=LEFT, y=310, kind="ink")

    def latency(value):
        return 400 - 80 * (math.log10(max(value, 10 ** lowest)) - lowest) / (highest - lowest)

    drawing.grid([10 ** power for power in range(lowest, highest + 1)], latency,
                 lambda ms: f"{ms:g} ms" if ms < 1000 else f"{ms / 1000:g} s")
    drawing.line(seconds["p50_ms"], latency, "thin")
    drawing.line(seconds["p99_ms"], latency, "")


def draw_moves(drawing):
    """Bars in as few rows as keep them apart; returns what is below them."""
    drawing.add("text", "active moves", x=LEFT, y=428, kind="ink")
    rows, bars = [], []
    for move in sorted(drawing.report["moved"], key=lambda one: one["from_s"]):
        if move["to_s"] < drawing.begin:
            continue
        row = next((i for i, end in enumerate(rows) if end <= move["from_s"]), len(rows))
        rows[row:row + 1] = [move["to_s"]]
        bars.append((move, row))
    pitch = min(7, 70 / max(1, len(rows)))
    for move, row in bars:
        begin = drawing.x(max(move["from_s"], drawing.begin))
        drawing.add("rect", x=begin, y=round(436 + pitch * row, 1), height=round(pitch / 1.4, 1),
                    kind="move" if move["done"] else "back",
                    width=round(max(1.5, drawing.x(move["to_s"]) - begin - 0.7), 1))
    return 442 + round(pitch * len(rows))


def draw_clusters(drawing, y, bottom):
    """A cluster that grows, and its control."""
    paired, settings = drawing.report["paired"], drawing.report["settings"]
    join = [window for window in paired["windows"] if window["kind"] == "add_node"]
    left, right = drawing.x(join[0]["from_s"]), drawing.x(join[-1]["from_s"] + join[-1]["seconds"])
    drawing.add("rect", x=left, y=102, width=round(right - left, 1), height=bottom - 102,
                kind="shade")
    drawing.add("text", "nodes join" if settings["grow"] else "no join", x=(left + right) / 2,
                y=bottom - 8, kind="middle ink")
    for windows, kind, name in (
            (paired["control_windows"], "ideal", f"control: {settings['nodes']} nodes"),
            (paired["windows"], "", f"{settings['nodes'] + settings['grow']} nodes")):
        drawing.add("path", kind=kind, d="M" + "L".join(
            f"{drawing.x(at['from_s'] + at['seconds'] / 2)} {y(window['ops_per_s']):.1f}"
            for at, window in zip(paired["windows"], windows)))
        last = [y(window["ops_per_s"]) for window in windows[-len(windows) // 6:]]
        drawing.add("text", name, x=RIGHT, y=round(max(last) + 18 if kind else min(last) - 8, 1),
                    kind="end ink")


def draw_paired(drawing):
    """The rate of each window; returns what is below them."""
    report, bottom = drawing.report, 330
    paired = report["paired"]
    result, nodes = joins.result(report), report["settings"]["nodes"]
    if "capacity" in paired:
        title = f"{nodes} nodes to {nodes + report['settings']['grow']}"
    else:
        title = f"While shards move at {paired['bytes_per_s'] / 2**20:.1f} MiB/s"
    drawing.add("text", f"{title}: {result['ratio']:.2f} × the throughput", x=20, y=36,
                kind="title")
    drawing.add("text", f"95% interval: {result['low']:.2f} to {result['high']:.2f}. "
                f"Failed requests: {joins.failed(report):,}.", x=20, y=58)
    top = round_up(max(1, *(window["ops_per_s"]
                            for window in paired["windows"] + paired.get("control_windows", []))))

    def rate(value):
        return bottom - (bottom - 102) * value / top

    drawing.add("text", "operations per second", x=LEFT, y=92, kind="ink")
    drawing.grid([0, top / 2, top], rate, "{:,.0f}".format)
    if "capacity" in paired:
        draw_clusters(drawing, rate, bottom)
        return bottom
    drawing.add("text", f"green: {report['settings']['moves']} moves at once; gray: calm",
                x=RIGHT, y=92, kind="end")
    for window in paired["windows"]:
        left, upper = drawing.x(window["from_s"]), round(rate(window["ops_per_s"]), 1)
        drawing.add("rect", x=left, y=upper, height=round(bottom - upper, 1),
                    width=round(drawing.x(window["from_s"] + window["seconds"]) - left, 1),
                    kind="move" if window["kind"] == "moves" else "calm")
    return bottom


def draw_phases(drawing):
    """Returns what is below them."""
    bottom = draw_moves(drawing)
    front, drawing.parts = drawing.parts, []
    draw_head(drawing, bottom)
    draw_load(drawing)
    drawing.parts += front
    return bottom


def options_of(settings):
    """Those that repeat the run."""
    paired = settings.get("paired")
    join = paired and settings["balancer_on"]
    defaults = DEFAULTS
    if paired:
        yield "--paired"
        defaults = DEFAULTS | PAIRED_DEFAULTS | (PAIRED_JOIN_DEFAULTS if join else {})
    yield f"--nodes {settings['nodes']}"
    yield f"--shards {'auto' if settings.get('auto_shards') else settings['shards']}"
    limits = list(settings.get("node_cpu", []))
    while len(limits) > 1 and limits[-1] == limits[-2]:
        limits.pop()
    if limits:
        yield "--node-cpu " + ",".join(f"{cores:g}" for cores in limits)
    for name, default in defaults.items():
        if settings.get(name, default) != default:
            yield f"--{name.replace('_', '-')} {settings[name]}"
    workload, keys = settings.get("workload", "a"), settings.get("distribution", "uniform")
    if (workload, keys) != ("a", "uniform"):
        yield f"--workload {workload}" + ("" if keys == "latest" else f" --distribution {keys}")
    if paired:
        yield from ["--per-node"] if settings["per_node"] and not join else []
        return
    for name in ("together", "per_node" if settings.get("per_node") else "closed_loop", "split"):
        if settings.get(name):
            yield f"--{name.replace('_', '-')}"
    yield from (f"--no-{name}" for name in ("drain", "control") if settings.get(name) is False)


def caption_of(drawing, notes=()):
    machine = drawing.report["machine"]
    lines = [f"Nodes, disks and load on one machine: {machine['cpus']} cores of "
             f"{machine['processor']}."]
    if drawing.capacity or "capacity" in drawing.report.get("paired", {}):
        lines.append("A CPU limit on each node stands in for separate machines.")
    if capacity := drawing.capacity:
        if "not_judged" in capacity:
            lines[-1] += " This run is too noisy to judge."
        elif capacity["gain_90_s"] is not None:
            lines[-1] += f" 90% of the gain took {capacity['gain_90_s']:.0f} s."
    lines += [*notes, "decree bench rebalance"]
    for option in options_of(drawing.report["settings"]):
        if len(lines[-1]) + len(option) > 110:
            lines.append(option)
        else:
            lines[-1] += " " + option
    return lines


def picture_of(report, notes=()):
    drawing = Drawing(report)
    bottom = draw_paired(drawing) if "paired" in report else draw_phases(drawing)
    length = drawing.end - drawing.begin
    step = next(step for step in (5, 10, 20, 30, 60, 120, 300, 600, 3600) if length / step < 12)
    for second in range(0, int(length) + 1, step):
        drawing.add("text", f"{second} s", x=drawing.x(drawing.begin + second), y=bottom + 18,
                    kind="middle")
    height = bottom + 48
    for line in caption_of(drawing, notes):
        drawing.add("text", line, x=20, y=height)
        height += 19
    return (f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {WIDTH} {height}" role="img">'
            f'<style>{STYLE}</style><rect x=".5" y=".5" width="{WIDTH - 1}" height="{height - 1}" '
            f'rx="8" class="ground"/>\n' + "\n".join(drawing.parts) + "\n</svg>\n")


def measure():
    with tempfile.TemporaryDirectory() as folder:
        path = os.path.join(folder, "report.json")
        subprocess.run([os.path.join(ROOT, "build/decree"), *COMMAND, "--json", path], check=True)
        return joins.read(path)


@contextlib.contextmanager
def fields_of(names):
    """Fields are not validated first, so one that is missing or wrong fails where it is used."""
    try:
        yield
    except (ArithmeticError, AttributeError, LookupError, StopIteration, TypeError,
            ValueError) as error:
        cause = f"the field {error} is missing" if isinstance(error, KeyError) else repr(error)
        raise ValueError(f"cannot draw {', '.join(names)}: {cause}. Use the report of a finished "
                         "`decree bench rebalance --json`.") from error


def save(picture, path):
    with open(path, "w", encoding="utf-8") as file:
        file.write(picture)


def draw_median(paths):
    if not paths or not paths[0].endswith(".svg"):
        raise ValueError("--median needs the name of an SVG file, and then the reports")
    reports = joins.load(paths[1:])
    with fields_of(paths[1:]):
        picture = picture_of(joins.median(reports), [joins.spread(reports)])
        table = joins.table(reports)
    save(picture, paths[0])
    print(table)


def draw_one(paths):
    report = joins.read(paths[0]) if paths else measure()
    with fields_of(paths[:1] or ["the run"]):
        picture = picture_of(report)
    save(picture, paths[1] if len(paths) > 1 else PICTURE)


def main(paths):
    try:
        if paths[:1] == ["--median"]:
            draw_median(paths[1:])
        else:
            draw_one(paths)
    except (OSError, ValueError) as error:
        sys.exit(f"error: {error}")


if __name__ == "__main__":
    main(sys.argv[1:])
