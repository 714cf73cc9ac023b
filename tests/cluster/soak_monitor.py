"""Logs the resources of every node and the outcomes of requests while soak.py runs."""
import collections
import os
import re
import subprocess
import time
from typing import NamedTuple

from load import Threads

_SAMPLES_PER_ROW = 10


class Usage(NamedTuple):
    rss_mib: int
    descriptors: int
    threads: int
    disk_mib: int


class Sample(NamedTuple):
    minute: float
    nodes: dict  # node number -> Usage
    outcomes: collections.Counter  # since the previous sample


def log(text):
    print(f"{time.strftime('%H:%M:%S')} {text}\n", end="", flush=True)


def _usage(node):
    """None if the node has just ended."""
    try:
        with open(f"/proc/{node.process.pid}/status", encoding="utf-8") as f:
            status = dict(re.findall(r"(\w+):\s+(\d+)", f.read()))
        descriptors = len(os.listdir(f"/proc/{node.process.pid}/fd"))
        # du fails if a compaction deletes a file meanwhile, but still prints the total.
        disk = subprocess.run(["du", "-sm", node.folder], capture_output=True, check=False).stdout
        return Usage(int(status["VmRSS"]) >> 10, descriptors, int(status["Threads"]),
                     int(disk.split()[0]))
    except (OSError, LookupError):
        return None


def describe(outcomes):
    failed = ", ".join(f"{kind}: {n}" for kind, n in sorted(outcomes.items()) if kind != "ok")
    return f"{outcomes.total()} requests; failed: {failed or 'none'}"


class Monitor(Threads):
    def __init__(self, cluster, clients, every_s):
        super().__init__(1)
        self.cluster, self.clients, self.every_s = cluster, clients, every_s
        self.samples = []

    def tally(self):
        return sum((client.tally() for client in self.clients), collections.Counter())

    def _run(self, _):
        began, before = time.monotonic(), collections.Counter()
        while not self._stop.wait(self.every_s - (time.monotonic() - began) % self.every_s):
            now = self.tally()
            nodes = {node.number: usage for node in self.cluster.live() if (usage := _usage(node))}
            sample = Sample((time.monotonic() - began) / 60, nodes, now - before)
            self.samples.append(sample)
            before = now
            log(f"minute {sample.minute:.1f}: {describe(sample.outcomes)}" + "".join(
                f"\n  node {number}: RSS {u.rss_mib} MiB, {u.descriptors} descriptors, "
                f"{u.threads} threads, disk {u.disk_mib} MiB" for number, u in nodes.items()))

    def print_table(self):
        print("Highest samples of each period, in MiB. Node 1 runs throughout.")
        row = "{:>8} {:>9} {:>7} {:>6} {:>6} {:>10} {:>7} {:>8} {:>8} {:>9}".format
        print(row("minute", "requests", "failed", "RSS 1", "fds 1", "threads 1", "disk 1",
                  "RSS any", "fds any", "disk all"))
        for start in range(0, len(self.samples), _SAMPLES_PER_ROW):
            period = self.samples[start:start + _SAMPLES_PER_ROW]
            outcomes = sum((sample.outcomes for sample in period), collections.Counter())
            first = _highest(sample.nodes[1] for sample in period if 1 in sample.nodes)
            every = _highest(usage for sample in period for usage in sample.nodes.values())
            disk = max(sum(u.disk_mib for u in sample.nodes.values()) for sample in period)
            print(row(f"{period[-1].minute:.1f}", outcomes.total(),
                      outcomes.total() - outcomes["ok"], *first, every.rss_mib, every.descriptors,
                      disk))


def _highest(usages):
    return Usage(*map(max, zip(Usage(0, 0, 0, 0), *usages)))
