#!/usr/bin/env python3
"""Ten times the requests that three nodes can use, for a minute; then thousands of idle and slow
connections beside an ordinary load: bench/overload.py [--build build] [--seconds 60]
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
import peer_systems
from harness import Cluster, Failure, die_with_parent, wait_until
from load import Threads

_IN_FLIGHT = (64, 256, 1000, 4000)  # one of them gives the peak
_LOADS = 5  # processes of the overload: ten times the most of those...
_EACH = 8000  # ...in flight
_PATIENCE_S = 0.5  # after which a request of the overload is given up, and the next one begins
_PARTS = 4  # of the overload, each measured by itself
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

    def __init__(self, cluster, in_flight, seconds, *flags):
        self._name = cluster.path(f"bench{time.monotonic_ns()}")
        endpoints = ",".join(f"127.0.0.1:{node.rpc}" for node in cluster.nodes)
        with open(self._name + ".out", "wb") as out:
            self.process = subprocess.Popen(
                [cluster.program("decree"), "--endpoints", endpoints, *flags, "bench", "put",
                 "--in-flight", ",".join(map(str, in_flight)), "--keys", "1000",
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
                return [{"in_flight": one["in_flight"], **one["runs"][0], **one["runs"][0]["all"]}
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


def _peak(cluster, seconds):
    """The most that any number in flight gives."""
    results = _Bench(cluster, _IN_FLIGHT, seconds).results()
    return max(results, key=lambda one: one["ops_per_s"])


def _add_up(benches):
    """What all of them together had in each part."""
    parts = zip(*[bench.results()[1:] for bench in benches])
    return [{name: sum(one[name] for one in part)
             for name in ("ops_per_s", "count", "failed", "unknown", "retries")} for part in parts]


class _Busy:
    """How many cores the processes of nodes and load have used since then."""

    def __init__(self, cluster, benches):
        self._of = {"nodes": [node.process.pid for node in cluster.nodes],
                    "load": [bench.process.pid for bench in benches]}
        self._begun, self._before = time.monotonic(), self._spent()

    def _spent(self):
        return {name: peer_systems.cpu_us(pids) / 1e6 for name, pids in self._of.items()}

    def cores(self):
        lasted = time.monotonic() - self._begun
        return {name: (now - self._before[name]) / lasted for name, now in self._spent().items()}


def overload(cluster, seconds):
    """Each load asks one at a time at first: by then all have written the records that they use."""
    ports = [node.http for node in cluster.nodes]
    with crowd.Visitor(ports) as visitor, _Memory(cluster) as memory:
        wait_until("some visits", lambda: len(visitor.visits) > _VISITS_BEFORE, 60)
        usual_s = visitor.usual_s()
        benches = [_Bench(cluster, [1] + [_EACH] * _PARTS, seconds / _PARTS, "--timeout",
                          f"{_PATIENCE_S * 1e3:.0f}ms") for _ in range(_LOADS)]

        def parts_begun():
            return min(bench.out().count(f"{_EACH} in flight") for bench in benches)
        wait_until("the overload begins", parts_begun, seconds + 60)
        begun, memory_before, busy = time.monotonic(), len(memory.seen), _Busy(cluster, benches)
        wait_until("its last part begins", lambda: parts_begun() == _PARTS, 2 * seconds + 60)
        end, cores = time.monotonic() + _WARM_UP_S + seconds / _PARTS, busy.cores()
        parts = _add_up(benches)
        served = wait_until("visitors are served as before",
                            lambda: visitor.served_within(2 * usual_s, end), 120)
    return {"parts": parts, "cores": cores, "recovered_after_s": served - end,
            "usual_visit_ms": usual_s * 1e3, "visits": visitor.statuses(begun, end),
            "resident_mib": memory.seen[memory_before:]}


def _ordinary(cluster, seconds):
    """An ordinary load and visitors beside it."""
    with crowd.Visitor([node.http for node in cluster.nodes]) as visitor:
        try:
            told = _Bench(cluster, [_ORDINARY], seconds).results()[0]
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


def rows(peak, over, after):
    """(figure, measured, wanted); wanted is (">=" or "<=", number), or None."""
    good = [part["ops_per_s"] / peak["ops_per_s"] for part in over["parts"]]
    asked, failed, unknown = (sum(part[name] for part in over["parts"])
                              for name in ("count", "failed", "unknown"))
    memory = over["resident_mib"]
    yield f"peak, puts/s, {peak['in_flight']:,} in flight", peak["ops_per_s"], None
    yield "overload: puts/s in time, of the peak", sum(good) / len(good), (">=", 0.8)
    yield "the same, the worst quarter", min(good), None
    yield "requests that failed", failed / asked, None
    yield "those of unknown outcome", unknown / asked, None
    yield "cores that the nodes used", over["cores"]["nodes"], None
    yield "cores that the load used", over["cores"]["load"], None
    yield "resident, MiB, the largest node", max(memory), ("<=", _MOST_MIB)
    yield "the same, as it begins", memory[0], None
    yield "after it: s until visitors are served as before", over["recovered_after_s"], ("<=", 1)
    yield "after it: puts/s, of the peak", after["ops_per_s"] / peak["ops_per_s"], (">=", 0.9)


def _show(table, over, crowds):
    print("| figure | measured | wanted | met |\n| --- | --: | --: | --- |")
    for figure, value, wanted in table:
        told = f"{value:,.0f}" if value >= 100 else f"{value:.2f}"
        print(f"| {figure} | {told} | {' '.join(map(str, wanted or ()))} | {_met(value, wanted)} |")
    print("\nVisitors during the overload:", over["visits"])
    print("\n| beside an ordinary load | held | its puts/s, of those without | its p99, of that "
          "without | visitors turned away | no effect |\n| --- | --: | --: | --: | --: | --- |")
    for one in crowds:
        served = [f"{one['ratios'][figure]:.2f}" for figure in ("ops_per_s", "p99_ms")]
        if one["with"]["ops_per_s"] == 0:
            served = ["not let in", ""]
        print(f"| {one['crowd']} | {one['held']:,} | {' | '.join(served)} | {one['turned_away']} "
              f"| {'yes' if one['met'] else '**no**'} |")


def _met(value, wanted):
    if not wanted:
        return ""
    sign, bound = wanted
    return "yes" if (value >= bound if sign == ">=" else value <= bound) else "**no**"


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", default="build", help="folder with decreed and decree")
    parser.add_argument("--seconds", type=float, default=60, help="of the overload")
    parser.add_argument("--idle", default="5000,10000", help="connections, to all nodes together")
    parser.add_argument("--json", help="write the report to this file")
    options = parser.parse_args()
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    with _Halves(os.path.abspath(options.build)) as cluster:
        cluster.of(3, shards=64)
        each = options.seconds / 12
        peak = _peak(cluster, each)
        over = overload(cluster, options.seconds)
        after = _Bench(cluster, [peak["in_flight"]], each).results()[0]
        crowds = list(beside(cluster, each, map(int, options.idle.split(","))))
    table = list(rows(peak, over, after))
    _show(table, over, crowds)
    if options.json:
        with open(options.json, "w", encoding="utf-8") as file:
            json.dump({"benchmark": "overload", "open_files": most, "peak": peak, "overload": over,
                       "after": after, "crowds": crowds, "rows": table}, file)


if __name__ == "__main__":
    main()
