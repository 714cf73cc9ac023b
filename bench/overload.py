#!/usr/bin/env python3
"""Overload three nodes tenfold in four ways, then measure a normal load alongside thousands of
idle and slow connections: bench/overload.py [--build build] [--seconds 60]
[--idle 5000,10000] [--json FILE]"""
import argparse
import json
import os
import resource
import subprocess
import sys
import time

import calm
import crowd
import peer_loads
from harness import Cluster, Failure, die_with_parent, wait_until
from load import Threads

_TIMES = 10
_LOADS = 5  # processes of a native overload
_WARM_UP_S = 2
_MOST_MIB = 1024  # caches and buffers of rows are 384 of them
_ORDINARY = 64  # in flight, beside idle and slow connections
_IDLE_AFTER_S = 1  # until then a node takes a silent connection for one that is in use
_VISITS_BEFORE = 100


class _Halves(Cluster):
    """Nodes have half of the cores, all that is measured with the others: so the load takes
    nothing from the nodes but by what it asks."""

    def __init__(self, build):
        super().__init__(build)
        cores = sorted(os.sched_getaffinity(0))
        self._cores = cores[:(len(cores) + 1) // 2]
        os.sched_setaffinity(0, cores[len(cores) // 2:])

    def new_node(self, *flags):
        node = super().new_node(*flags)
        node.preexec = self._begin
        return node

    def _begin(self):
        die_with_parent()
        os.sched_setaffinity(0, self._cores)


class _Bench:
    """`decree bench put` against the cluster."""

    def __init__(self, cluster, seconds, *how, timeout="5s"):
        self._name = cluster.path(f"bench{time.monotonic_ns()}")
        endpoints = ",".join(f"127.0.0.1:{node.rpc}" for node in cluster.nodes)
        with open(self._name + ".out", "wb") as out:
            self.process = subprocess.Popen(
                [cluster.program("decree"), "--endpoints", endpoints, "--timeout", timeout,
                 "bench", "put", *map(str, how), "--keys", "1000",
                 "--seconds", str(seconds), "--warm-up", str(_WARM_UP_S),
                 "--json", self._name + ".json"],
                stdin=subprocess.DEVNULL, stdout=out, stderr=out, preexec_fn=self._begin)

    @staticmethod
    def _begin():
        die_with_parent()
        os.nice(5)  # a visitor is not kept waiting by it

    def out(self):
        with open(self._name + ".out", encoding="utf-8") as file:
            return file.read()

    def results(self):
        """Of each number in flight. Requests that failed make its status 1, too."""
        self.process.wait()
        try:
            with open(self._name + ".json", encoding="utf-8") as file:
                return [{**one["runs"][0], **one["runs"][0]["all"]}
                        for one in json.load(file)["results"]]
        except FileNotFoundError:
            raise Failure(f"decree bench: {self.out()}") from None


class _Memory(Threads):
    """Resident MiB of the largest node, twice a second."""

    def __init__(self, cluster):
        super().__init__(1)
        self._pids = [node.process.pid for node in cluster.nodes]
        self.seen = []

    def _run(self, _):
        while not self._stop.wait(0.5):
            self.seen.append(max(map(calm.resident_mib, self._pids)))


class _Native:
    """Ten times as many in flight as the most that the peak is sought with. Who has no answer
    within his patience asks for the next thing at once."""
    levels, value_bytes = (256, 1000, 4000), 256

    def __init__(self, patience):
        self.name = f"{_TIMES * self.levels[-1]:,} in flight, patience {patience}"
        self._patience = patience

    def measure(self, cluster, seconds, level):
        return _Bench(cluster, seconds, "--in-flight", level, "--value-bytes",
                      self.value_bytes).results()[0]["ops_per_s"]

    def _each(self, _):
        return "--in-flight", _TIMES * self.levels[-1] // _LOADS

    def overload(self, cluster, seconds, peak):
        """Requests a second: asked, served in time, of unknown outcome."""
        benches = [_Bench(cluster, seconds, *self._each(peak), "--value-bytes", self.value_bytes,
                          timeout=self._patience) for _ in range(_LOADS)]
        wait_until("all loads start", lambda: all(", run 1" in one.out() for one in benches), 60)
        begun = time.monotonic()
        told = [bench.results()[0] for bench in benches]
        lasted = max(seconds, time.monotonic() - begun - _WARM_UP_S)  # an open loop may lag
        asked, served, unknown = (sum(one[name] for one in told)
                                  for name in ("count", "ops_per_s", "unknown"))
        return {"asked": asked / lasted, "served": served, "unknown": unknown / lasted}


class _Rate(_Native):
    """Ten times the rate of the peak, whatever comes back. Of large values: half of a machine does
    not ask for small ones ten times as fast as the other half serves them."""
    levels, value_bytes = (64, 256), 16 << 10

    def __init__(self, patience):
        super().__init__(patience)
        self.name = f"ten times the rate, 16 KiB, patience {patience}"

    def _each(self, peak):
        return "--rate", _TIMES * peak / _LOADS


class _Http:
    levels = (256, 640)
    name = f"HTTP, {_TIMES * levels[-1]:,} connections"

    @staticmethod
    def _run(cluster, seconds, connections):
        lines = [("PUT", f"/v1/kv/k{number}", "x" * 256) for number in range(1000)]
        places = [peer_loads.Requests(node.http, cluster.path(f"wrk{node.number}"), lines)
                  for node in cluster.nodes]
        told = peer_loads.wrk(places, connections, seconds)
        asked, failed = told["ops"] / told["seconds"], told["failed"] / told["seconds"]
        return {"asked": asked, "served": asked - failed, "unknown": failed}  # wrk tells no more

    def measure(self, cluster, seconds, level):
        return self._run(cluster, seconds, level)["served"]

    def overload(self, cluster, seconds, _):
        return self._run(cluster, seconds, _TIMES * self.levels[-1])


def overload(cluster, way, seconds):
    way.measure(cluster, seconds / 6, way.levels[-1])  # a node's first memory and files come slowly
    before, level = max((way.measure(cluster, seconds / 12, level), level) for level in way.levels)
    ports = [node.http for node in cluster.nodes]
    with crowd.Visitor(ports) as visitor, _Memory(cluster) as memory:
        wait_until("baseline probes", lambda: len(visitor.visits) > _VISITS_BEFORE, 60)
        usual_s, begun = visitor.usual_s(), time.monotonic()
        told = way.overload(cluster, seconds, before)
        end = time.monotonic()
        served = wait_until("probe latency recovers",
                            lambda: visitor.served_within(2 * usual_s, end), 120)
    return {"way": way.name, **told, "before": before, "recovered_after_s": served - end,
            "after": way.measure(cluster, seconds / 12, level), "resident_mib": memory.seen,
            "visits": visitor.statuses(begun, end)}


def _ordinary(cluster, seconds):
    """An ordinary load and visitors beside it."""
    with crowd.Visitor([node.http for node in cluster.nodes]) as visitor:
        try:
            told = _Bench(cluster, seconds, "--in-flight", _ORDINARY).results()[0]
        except Failure as error:  # it was not let in
            print(error, file=sys.stderr)
            told = {"ops_per_s": 0, "p99_ms": 0}
    return {"ops_per_s": told["ops_per_s"], "p99_ms": told["p99_ms"], "visits": visitor.statuses()}


def beside(cluster, seconds, idle):
    """The ordinary load with each crowd, and without any before and after."""
    http, rpc = ([getattr(node, port) for node in cluster.nodes] for port in ("http", "rpc"))
    crowds = {}
    for count in idle:
        crowds[f"{count:,} idle, HTTP"] = crowd.Idle, http, count, crowd.HTTP_FIRST
        crowds[f"{count:,} idle, native"] = crowd.Idle, rpc, count, crowd.NATIVE_FIRST
    crowds["1,000 slow, HTTP"] = crowd.Slow, http, 1000
    before = _ordinary(cluster, seconds)
    for name, (kind, *how) in crowds.items():
        with kind(*how) as them:
            time.sleep(_IDLE_AFTER_S)
            one = _ordinary(cluster, seconds)
            held = them.held()
        after = _ordinary(cluster, seconds)
        ratios = {figure: 2 * one[figure] / (before[figure] + after[figure])
                  for figure in ("ops_per_s", "p99_ms")}
        away = sum(one["visits"].values()) - one["visits"].get("served", 0)
        yield {"crowd": name, "held": held, "with": one, "before": before, "after": after,
               "ratios": ratios, "turned_away": away,
               "met": ratios["ops_per_s"] >= 0.9 and ratios["p99_ms"] <= 1.25 and away == 0}
        before = after


def rows(over):
    """(figure, measured, wanted); wanted is (">=" or "<=", number), or None."""
    peak, memory = (over["before"] + over["after"]) / 2, over["resident_mib"]
    yield "peak before, puts/s", over["before"], None
    yield "peak after", over["after"], None
    yield "offered load vs mean peak", over["asked"] / peak, None
    yield "goodput vs mean peak", over["served"] / peak, (">=", 0.8)
    yield "unknown outcomes, % of requests", 100 * over["unknown"] / over["asked"], None
    yield "probes served, %", 100 * over["visits"].get("served", 0) / sum(
        over["visits"].values()), None
    yield "resident MiB of the largest node, at start", memory[0], None
    yield "resident MiB of the largest node, max", max(memory), ("<=", _MOST_MIB)
    yield "s until probe latency recovers", over["recovered_after_s"], ("<=", 1)


def _show(overloads, crowds):
    # "way" identifies a row of the JSON report, so it is reworded only for display.
    titles = (over["way"].replace("patience", "timeout") for over in overloads)
    print("| |", " | ".join(titles), "| target |")
    print("| --- |" + " --: |" * (len(overloads) + 1))
    for row in zip(*map(rows, overloads)):
        figure, _, wanted = row[0]
        cells = " | ".join(_cell(value, wanted) for _, value, _ in row)
        print(f"| {figure} | {cells} | {' '.join(map(str, wanted or ()))} |")
    print("\n| extra connections | kept open | puts/s vs baseline | p99 vs baseline "
          "| probes rejected | no effect |\n| --- | --: | --: | --: | --: | --- |")
    for one in crowds:
        served = [f"{one['ratios'][figure]:.2f}" for figure in ("ops_per_s", "p99_ms")]
        if one["with"]["ops_per_s"] == 0:
            served = ["rejected", ""]
        print(f"| {one['crowd']} | {one['held']:,} | {' | '.join(served)} | {one['turned_away']} "
              f"| {'yes' if one['met'] else '**no**'} |")


def _cell(value, wanted):
    """What is missed is bold."""
    told = f"{value:,.0f}" if value >= 100 else f"{value:.2f}"
    missed = wanted and (value < wanted[1] if wanted[0] == ">=" else value > wanted[1])
    return f"**{told}**" if missed else told


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", default="build", help="Directory with decreed and decree.")
    parser.add_argument("--seconds", type=float, default=60, help="Duration of each overload.")
    parser.add_argument("--idle", default="5000,10000", help="Total idle connection counts.")
    parser.add_argument("--json", help="Write the report to this file.")
    options = parser.parse_args()
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    with _Halves(os.path.abspath(options.build)) as cluster:
        cluster.of(3, shards=64)
        overloads = [overload(cluster, way, options.seconds)
                     for way in (_Native("5s"), _Native("500ms"), _Http(), _Rate("1s"))]
        crowds = list(beside(cluster, options.seconds / 12, map(int, options.idle.split(","))))
    _show(overloads, crowds)
    if options.json:
        with open(options.json, "w", encoding="utf-8") as file:
            json.dump({"benchmark": "overload", "open_files": most, "overloads": overloads,
                       "crowds": crowds}, file)


if __name__ == "__main__":
    main()
