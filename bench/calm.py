#!/usr/bin/env python3
"""Measure the idle CPU and memory use, restart time and leader failover time of a three-node
cluster: bench/calm.py [--build build] [--shards 1024,4096]
[--kills 25] [--json FILE]"""
import argparse
import json
import os
import statistics
import sys
import threading
import time

from large_rows.node import process_cpu_seconds

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../tests/cluster"))
from harness import Cluster, wait_until  # noqa: E402

_CALM_S = 30  # until leaderships are spread, and the shards sleep
_LOOK_S = 10


def resident_mib(pid):
    with open(f"/proc/{pid}/status", encoding="utf-8") as file:
        return next(int(line.split()[1]) for line in file if line.startswith("VmRSS")) / 1024


def _ready_after(node):
    """Seconds from the start of the process until it serves."""
    begun = time.monotonic()
    node.start(120)
    wait_until("readiness", lambda: node.call("GET", "/readyz").status == 200, 120, every=0.01)
    return time.monotonic() - begun


def idle(build, shards):
    """Of each node: the part of a core, and memory; and the start of one that has all its rows."""
    with Cluster(build) as cluster:
        nodes = [cluster.new_node("--shards", str(shards)).start(300), cluster.join(),
                 cluster.join()]
        cluster.wait_healthy(900)
        for i in range(64):
            nodes[0].call("PUT", f"/v1/kv/k{i}", b"v")
        time.sleep(_CALM_S)
        before = [process_cpu_seconds(node.process.pid) for node in nodes]
        time.sleep(_LOOK_S)
        spent = [process_cpu_seconds(node.process.pid) - was for node, was in zip(nodes, before)]
        memory = [resident_mib(node.process.pid) for node in nodes]
        nodes[2].terminate()
        return {"shards": shards, "cpu_percent_of_a_core": 100 * max(spent) / _LOOK_S,
                "cpu_percent_of_each": [one / _LOOK_S / 1e4 for one in spent],
                "resident_mib": max(memory), "ready_after_s": _ready_after(nodes[2])}


class _Writer:
    """Writes one key again and again through one node, and notes when it was acknowledged."""

    def __init__(self, node, key):
        self._node, self._key = node, key
        self.acknowledged = []
        self._stop = threading.Event()
        self._thread = threading.Thread(target=self._run)

    def _run(self):
        while not self._stop.is_set():
            try:
                answer = self._node.call("PUT", f"/v1/kv/{self._key}?timeout=500ms", b"v")
            except OSError:
                continue
            if answer.status in (200, 201):
                self.acknowledged.append(time.monotonic())

    def __enter__(self):
        self._thread.start()
        return self

    def __exit__(self, *_):
        self._stop.set()
        self._thread.join()

    def longest_silence(self):
        return max(b - a for a, b in zip(self.acknowledged, self.acknowledged[1:]))


def failover(build, kills):
    """The longest time without a success at a shard whose leader is killed with -9."""
    gaps = []
    with Cluster(build) as cluster:
        nodes = cluster.of(3, 64)
        shard = int(nodes[0].call("PUT", "/v1/kv/k", b"v").headers["Decree-Shard"])
        for _ in range(kills):
            wait_until("a leader", lambda: cluster.shards()[shard]["leader"], 30)
            leader = cluster.shards()[shard]["leader"]
            victim = next(node for node in nodes if node.id == leader)
            asked = next(node for node in nodes if node.id != leader)
            with _Writer(asked, "k") as writer:
                wait_until("some writes", lambda w=writer: len(w.acknowledged) > 50, 30, every=0.01)
                victim.kill()
                killed = time.monotonic()
                wait_until("writes again", lambda w=writer, at=killed: sum(
                    1 for when in w.acknowledged[-50:] if when > at + 0.1) > 20, 60, every=0.01)
            gaps.append(writer.longest_silence())
            _ready_after(victim)
            cluster.wait_healthy()
    return {"kills": kills, "median_s": statistics.median(gaps), "worst_s": max(gaps)}


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", default="build", help="Directory with decreed and decree.")
    parser.add_argument("--shards", default="1024,4096", help="Shard counts of the idle clusters.")
    parser.add_argument("--kills", type=int, default=25, help="Number of leader kills.")
    parser.add_argument("--json", help="Write the report to this file.")
    options = parser.parse_args()
    build = os.path.abspath(options.build)
    print("| shards | CPU per node, % of a core | resident, MiB | ready after, s |\n"
          "| --: | --: | --: | --: |")
    calm = []
    for shards in map(int, options.shards.split(",")):
        one = idle(build, shards)
        calm.append(one)
        print(f"| {shards:,} | {one['cpu_percent_of_a_core']:.2f} | {one['resident_mib']:.0f} "
              f"| {one['ready_after_s']:.2f} |", flush=True)
    killed = failover(build, options.kills)
    print(f"\nLeader killed {killed['kills']} times: write outage "
          f"{killed['median_s']:.2f} s median, {killed['worst_s']:.2f} s max")
    if options.json:
        with open(options.json, "w", encoding="utf-8") as file:
            json.dump({"benchmark": "calm", "idle": calm, "failover": killed}, file)


if __name__ == "__main__":
    main()
