#!/usr/bin/env python3
"""Draws a live rebalance into bench/rebalance.svg: picture.py [REPORT.json]
Without a report, which `decree bench rebalance --json` writes, it runs that command."""
import json
import math
import os
import subprocess
import sys
import tempfile
from xml.sax.saxutils import escape

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
PICTURE = os.path.join(ROOT, "bench/rebalance.svg")
COMMAND = ["bench", "rebalance", "--nodes", "3", "--grow", "1", "--keys", "60000", "--shards", "64",
           "--phase-seconds", "10", "--no-control"]
SHOWN = {"baseline": "three nodes", "add_node": "a fourth node joins and fills",
         "moves": "manual shard moves", "drain": "a node is drained", "after": "no moves",
         "split": "shards split", "calm": "no moves"}
WIDTH, LEFT, RIGHT = 860, 62, 846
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
.move{fill:var(--move)}.back{fill:var(--back)}.ground{fill:var(--ground);stroke:var(--line)}
"""


class Drawing:
    """The phases that are shown, from left to right."""

    def __init__(self, report):
        self.report, self.parts, self.phases = report, [], []
        at = 0
        for phase in report.get("intervals", report["phases"]):
            if phase["phase"] == "most":  # before the load that is drawn
                continue
            if phase["phase"] in SHOWN:
                self.phases.append((phase["phase"], at, at + phase["seconds"]))
            at += phase["seconds"]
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


def draw_head(drawing, bottom):
    report = drawing.report
    moved = sum(move["done"] for move in report["moved"])
    failed = report.get("failed", sum(phase["failed"] for phase in report["phases"]))
    requests = sum(phase["ops"] for phase in report.get("intervals", report["phases"]))
    drawing.add("text", f"{moved} live moves under load: {failed or 'none'} of {requests:,} "
                "requests failed", x=20, y=36, kind="title")
    for name, begin, end in drawing.phases:
        if name in ("moves", "add_node", "drain", "split"):
            drawing.add("rect", x=drawing.x(begin), y=74, height=bottom - 74, kind="shade",
                        width=round(drawing.x(end) - drawing.x(begin) - 1, 1))
        if drawing.x(end) - drawing.x(begin) > 7 * len(SHOWN[name]):
            drawing.add("text", SHOWN[name], y=66, kind="middle ink",
                        x=(drawing.x(begin) + drawing.x(end)) / 2)


def draw_load(drawing):
    seconds = drawing.report["each_second"]
    step = 10 ** math.floor(math.log10(max(seconds["ops"])))
    top = math.ceil(max(seconds["ops"]) / step) * step
    drawing.add("text", "operations per second", x=LEFT, y=92, kind="ink")
    throughput = lambda value: 180 - 78 * value / top
    drawing.grid([0, top / 2, top], throughput, "{:,.0f}".format)
    drawing.line(seconds["ops"], throughput, "")
    lowest = math.floor(math.log10(max(min(seconds["p50_ms"]), 0.1)))
    highest = math.ceil(math.log10(max(seconds["p99_ms"])))
    drawing.add("text", "latency: p99 (thick) and median (thin)", x=LEFT, y=210, kind="ink")
    latency = lambda value: (
        320 - 100 * (math.log10(max(value, 10 ** lowest)) - lowest) / (highest - lowest))
    drawing.grid([10 ** power for power in range(lowest, highest + 1)], latency,
                 lambda ms: f"{ms:g} ms" if ms < 1000 else f"{ms / 1000:g} s")
    drawing.line(seconds["p50_ms"], latency, "thin")
    drawing.line(seconds["p99_ms"], latency, "")


def draw_moves(drawing):
    """Bars in as few rows as keep them apart; returns what is below them."""
    drawing.add("text", "active moves", x=LEFT, y=348, kind="ink")
    rows = []
    for move in sorted(drawing.report["moved"], key=lambda one: one["from_s"]):
        row = next((i for i, end in enumerate(rows) if end <= move["from_s"]), len(rows))
        rows[row:row + 1] = [move["to_s"]]
        begin = drawing.x(move["from_s"])
        drawing.add("rect", x=begin, y=356 + 7 * row, height=5,
                    kind="move" if move["done"] else "back",
                    width=round(max(1.5, drawing.x(move["to_s"]) - begin - 0.7), 1))
    return 362 + 7 * len(rows)


def picture_of(report):
    drawing = Drawing(report)
    bottom = draw_moves(drawing)
    front, drawing.parts = drawing.parts, []
    draw_head(drawing, bottom)
    draw_load(drawing)
    length = drawing.end - drawing.begin
    step = next(step for step in (5, 10, 20, 30, 60, 120, 300, 600, 3600) if length / step < 12)
    for second in range(0, int(length) + 1, step):
        drawing.add("text", f"{second} s", x=drawing.x(drawing.begin + second), y=bottom + 18,
                    kind="middle")
    machine, settings = report["machine"], report["settings"]
    drawing.add("text", f"Nodes, disks and load on one machine: {machine['cpus']} cores of "
                f"{machine['processor']}.", x=20, y=bottom + 48)
    drawing.add("text", "decree bench rebalance " + " ".join(
        f"--{name.replace('_', '-')} {settings[name]}"
        for name in ("nodes", "grow", "shards", "keys", "phase_seconds")), x=20, y=bottom + 67)
    height = bottom + 84
    return (f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {WIDTH} {height}" role="img">'
            f'<style>{STYLE}</style><rect x=".5" y=".5" width="{WIDTH - 1}" height="{height - 1}" '
            f'rx="8" class="ground"/>\n' + "\n".join(drawing.parts + front) + "\n</svg>\n")


def measure():
    with tempfile.TemporaryDirectory() as folder:
        path = os.path.join(folder, "report.json")
        subprocess.run([os.path.join(ROOT, "build/decree"), *COMMAND, "--json", path], check=True)
        with open(path, encoding="utf-8") as file:
            return json.load(file)


def main(paths):
    if paths:
        with open(paths[0], encoding="utf-8") as file:
            report = json.load(file)
    else:
        report = measure()
    with open(PICTURE, "w", encoding="utf-8") as file:
        file.write(picture_of(report))


if __name__ == "__main__":
    main(sys.argv[1:])
