#!/usr/bin/env python3
"""The pages that decree bench writes, as a reader sees them: report_test.py --build build."""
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
}


def bench(cluster, *arguments):
    done = subprocess.run([cluster.program("decree"), "--timeout", "30s", "bench", *arguments],
                          timeout=300, check=False, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
    expect(done.returncode == 0, f"bench {arguments}: {done.stdout!r} {done.stderr!r}")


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
    text = reader.text()
    expect("all equal" in text and not re.search("undefined|NaN", text), text)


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
        check_paired(reader, cluster.path("paired.html"))
        reader.open(cluster.path("two-paired.html"), "two-paired")
        expect("per byte moved" in reader.text() and reader.count(".pair svg") == 2, reader.text())
        reader.open(cluster.path("ycsb.html"), "ycsb")
        expect("YCSB A, 16 in flight" in reader.text(), reader.text())
        reader.open(cluster.path("move.html"), "move")
        expect("cp and sync" in reader.text(), reader.text())
        reader.open(cluster.path("several.html"), "several")
        expect("3 runs" in reader.text("h1") and reader.count("path.main") == 4, reader.text("h1"))


if __name__ == "__main__":
    sys.exit(test_pages("the reports", run))
