#!/usr/bin/env python3
"""The pages that decree bench writes, as a reader sees them: report_test.py --build build."""
import json
import os
import re
import subprocess
import sys

from chromium import Page, test_pages
from harness import expect

BRIEF = {
    "rebalance": ["rebalance", "--shards", "4", "--keys", "200", "--moves", "2", "--rate", "200",
                  "--phase-seconds", "1", "--no-control"],
    "paired": ["rebalance", "--paired", "--shards", "4", "--keys", "200", "--seconds", "1",
               "--warm-up", "0", "--in-flight", "2"],
    "ycsb": ["ycsb", "a", "c", "--shards", "4", "--keys", "200", "--seconds", "0.2", "--warm-up",
             "0.1", "--in-flight", "1,16"],
    "move": ["move", "--mib", "1", "--moves", "2"],
    "txn": ["txn", "--shards", "4", "--keys", "200", "--accounts", "100", "--seconds", "0.2",
            "--warm-up", "0.1", "--in-flight", "4"],
}
# Runs with --node-cpu need cgroups, so these are recorded, rounded to four digits.
# Each report holds its settings.
RECORDED = {"node-cpu": "node_cpu.json", "paired-node-cpu": "paired_node_cpu.json"}


def bench(cluster, *arguments):
    done = subprocess.run([cluster.program("decree"), "--timeout", "30s", "bench", *arguments],
                          timeout=300, check=False, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
    expect(done.returncode == 0, f"bench {arguments}: {done.stdout!r} {done.stderr!r}")


def load(path):
    with open(path, encoding="utf-8") as file:
        return json.load(file)


def expect_self_contained(path):
    with open(path, encoding="utf-8") as file:
        text = file.read()
    named = set(re.findall(r"(?:src|href)=|url\(|https?://[\w./]+", text))
    expect(named <= {"http://www.w3.org/2000/svg"}, f"{path} names {named}")


class Reader:
    def __init__(self, page, photographs):
        self.page, self.photographs = page, photographs

    def open(self, path, name):
        """By day, by night and on a phone, where nothing stands out to the right."""
        expect_self_contained(path)
        for width, scheme in ((1280, "light"), (1280, "dark"), (390, "light")):
            self.page.look(width, 900, scheme)
            self.page.driver.get(f"file://{path}")
            # The scripts stand at the end; a frame after the load everything is drawn.
            self.page.value("new Promise(done => { const drawn = () => requestAnimationFrame(() => "
                            "requestAnimationFrame(() => done(true)));"
                            "document.readyState === 'complete' ? drawn() : "
                            "addEventListener('load', drawn); })")
            wide = self.page.value("document.documentElement.scrollWidth")
            expect(wide <= width, f"{name}: {wide} wide on a screen of {width}")
            picture = os.path.join(self.photographs, f"report-{name}-{width}-{scheme}.png")
            self.page.photograph(picture)
        expect(not self.page.complaints, f"{name}: the browser complains: {self.page.complaints}")
        expect(not re.search(r"undefined|NaN|null|Infinity", self.text()), f"{name}: {self.text()}")

    def text(self, selector="main"):
        return self.page.value(f"document.querySelector('{selector}').innerText")

    def count(self, selector):
        return self.page.value(f"document.querySelectorAll('{selector}').length")


def check_rebalance(reader, path):
    reader.open(path, "rebalance")
    expect("no request failed" in reader.text("h1"), reader.text("h1"))
    text = reader.text()
    for words in ("linearizable", "all equal", "Phase by phase", "a node drains", "Targets"):
        expect(words in text, f"no {words!r} in {text}")
    expect(reader.count("path.main") == 2, "a line of operations and one of latency")
    expect(reader.count("circle.event") >= 2, "a node joins, and one is drained")
    expect(not re.search("cutover|digest|undefined|NaN", text, re.IGNORECASE), text)
    expect(reader.count("rect.move") >= 3, "a bar for each move")
    expect(reader.count(".plot circle.dot") >= 6 * 4, "a dot for each shard and phase")
    reader.page.value("""(() => {
      const box = document.querySelector('.plot svg').getBoundingClientRect();
      document.querySelector('.plot svg').dispatchEvent(new PointerEvent('pointermove',
        {clientX: box.x + box.width / 2, clientY: box.y + 50, bubbles: true}));
    })()""")
    expect("p99.9" in reader.text(".readout"), f"a second is told: {reader.text('.readout')}")


def check_paired(reader, path):
    reader.open(path, "paired")
    expect("95% interval" in reader.text("h1"), reader.text("h1"))
    expect(reader.count("h1 + figure svg") == 1 == reader.count("svg"), "one chart follows")
    expect(reader.count("rect.calm") == reader.count("rect.move") + 1 >= 4, "a bar for each window")
    expect("all equal" in reader.text(), reader.text())


def check_targets(reader, report):
    """The count of targets agrees with the table, and both with the JSON."""
    targets = report["targets"]
    met = sum(target["met"] is True for target in targets)
    expect(reader.text().count("✓") == met, f"{met} targets are met: {reader.text()}")
    if report["benchmark"] == "move":
        return
    verdicts = reader.text(".verdicts")
    expect(f"{met} of {len(targets)} met" in verdicts, verdicts)
    unjudged = sum(target["met"] is None for target in targets)
    expect(not unjudged or f"{unjudged} not judged" in verdicts, verdicts)


def check_an_older_report(reader, cluster):
    """Release 0.7.0 set `met` for a target that it had not judged, and listed removed nodes."""
    report = load(cluster.path("rebalance.json"))
    report["targets"] = report["targets"][:2]
    for target, text in zip(report["targets"], ("yes", "too noisy to judge")):
        target.update(met=True, met_text=text)
    for phase in report["disks"]:
        phase["disks"].append({**phase["disks"][0], "node": 77, "state": "removed"})
    with open(cluster.path("older.json"), "w", encoding="utf-8") as file:
        json.dump(report, file)
    bench(cluster, "report", cluster.path("older.json"), "--html", cluster.path("older.html"))
    reader.open(cluster.path("older.html"), "older")
    verdict = ".verdicts > :nth-last-child(2)"
    expect("1 of 2 met" in reader.text(verdict) and not reader.count(f"{verdict}[data-state]"),
           reader.text(verdict))
    expect("node 77" not in reader.page.value("document.querySelector('main').textContent"),
           "a removed node has no bar")


def check_transactions(reader, cluster):
    reader.open(cluster.path("txn.html"), "txn")
    report = load(cluster.path("txn.json"))
    rate = int(report["results"][1]["ops_per_s"]["median"] + 0.5)
    expect(reader.text("h1").startswith(f"{rate:,} transactions per second"), reader.text("h1"))
    expect(f"verified\n{report['bank']['total']:,} in 100 accounts" in reader.text(), reader.text())


def check_cpu_limits(reader, cluster):
    for name, parts in (("node-cpu", ("the throughput with 5 nodes instead of 4", "CPU limits of")),
                        ("paired-node-cpu", ("throughput after the join", "control cluster"))):
        recorded = os.path.join(os.path.dirname(os.path.abspath(__file__)), RECORDED[name])
        bench(cluster, "report", recorded, "--html", cluster.path(f"{name}.html"))
        reader.open(cluster.path(f"{name}.html"), name)
        expect(all(part in reader.text() for part in (*parts, "node cpu")), reader.text())
        expect(reader.count("path.control") == 1, "a dashed line for the ideal or the control")
        check_targets(reader, load(recorded))


def run(cluster, photographs):
    for name, arguments in BRIEF.items():
        bench(cluster, *arguments, "--html", cluster.path(f"{name}.html"), "--json",
              cluster.path(f"{name}.json"))
    one = cluster.path("rebalance.json")
    bench(cluster, "report", one, one, one, "--html", cluster.path("several.html"))
    paired = cluster.path("paired.json")
    bench(cluster, "report", paired, paired, "--html", cluster.path("two-paired.html"))
    with Page(cluster.folder) as page:
        reader = Reader(page, photographs)
        check_rebalance(reader, cluster.path("rebalance.html"))
        check_targets(reader, load(one))
        check_an_older_report(reader, cluster)
        check_paired(reader, cluster.path("paired.html"))
        check_targets(reader, load(paired))
        check_cpu_limits(reader, cluster)
        check_transactions(reader, cluster)
        reader.open(cluster.path("two-paired.html"), "two-paired")
        expect("per byte moved" in reader.text() and reader.count(".pair svg") == 2, reader.text())
        reader.open(cluster.path("ycsb.html"), "ycsb")
        expect("YCSB A, 16 in flight" in reader.text(), reader.text())
        reader.open(cluster.path("move.html"), "move")
        expect("cp and sync" in reader.text(), reader.text())
        check_targets(reader, load(cluster.path("move.json")))
        reader.open(cluster.path("several.html"), "several")
        expect("3 runs" in reader.text("h1") and reader.count("path.main") == 4, reader.text("h1"))


if __name__ == "__main__":
    sys.exit(test_pages("the reports", run))
