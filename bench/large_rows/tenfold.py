"""Four kinds of tenfold overload, and a normal load beside idle and slow connections.

The reports are in the JSON format of bench/overload.py.

Row tenfold writes 1,000 keys at ten times the peak's concurrency or rate. Goodput counts the
requests that are answered within their timeout, and the peak is measured before and after each
load. Row crowds adds up to 10,000 idle or 1,000 slow connections to a normal load.
"""
# crowd.py has no annotations.
# mypy: allow-untyped-calls
import contextlib
import json
import os
import resource
import subprocess
import sys
import time
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any, NamedTuple

from . import crowd, harness, wrk
from .intervals import repeating
from .node import resident_mib, wait_until
from .report import Figure, at_least, at_most
from .subject import Subject

_LOADS = 5  # processes of a native overload
_KEYS = 1000
_WARM_UP_S = 2
_IDLE_AFTER_S = 1  # until then a node treats a silent connection as in use
_MAX_RSS = at_most(1024)  # Caches and row buffers take 384 MiB.
_CROWD_RATE, _CROWD_P99 = at_least(0.9), at_most(1.25)
Report = dict[str, Any]


@contextlib.contextmanager
def pinned_cluster(subject: Subject) -> Iterator[Any]:
    """The nodes get half of the cores and the load the others, so that it takes none of theirs."""
    cores, files = sorted(os.sched_getaffinity(0)), resource.getrlimit(resource.RLIMIT_NOFILE)
    try:
        resource.setrlimit(resource.RLIMIT_NOFILE, (files[1], files[1]))
        with subject.harness_cluster() as cluster:
            os.sched_setaffinity(0, cores[:(len(cores) + 1) // 2])  # The nodes inherit it.
            cluster.of(3, subject.sizes.shards)
            os.sched_setaffinity(0, cores[len(cores) // 2:])
            yield cluster
    finally:
        os.sched_setaffinity(0, cores)
        resource.setrlimit(resource.RLIMIT_NOFILE, files)


class _Puts:
    """Starts `decree bench put` at a low priority, so that it does not delay the probes."""

    def __init__(self, cluster: Any, seconds: float, *flags: object, timeout: str = "5s") -> None:
        self.log = Path(cluster.path(f"bench{time.monotonic_ns()}.log"))
        self._report = self.log.with_suffix(".json")
        endpoints = ",".join(f"{node.host}:{node.rpc}" for node in cluster.nodes)
        with self.log.open("wb") as log:
            self._process = subprocess.Popen(
                ["nice", "-n5", cluster.program("decree"), "--endpoints", endpoints, "--timeout",
                 timeout, "bench", "put", *map(str, flags), "--keys", str(_KEYS), "--seconds",
                 str(seconds), "--warm-up", str(_WARM_UP_S), "--json", self._report],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                preexec_fn=harness.die_with_parent)

    def wait(self) -> Report:
        """Ignores the exit status, which is also 1 if some requests failed."""
        self._process.wait()
        if not self._report.exists():
            raise RuntimeError(f"decree bench: {self.log.read_text()}")
        run: Report = json.loads(self._report.read_text())["results"][0]["runs"][0]
        return {**run, **run["all"]}


class _Native(NamedTuple):
    name: str
    timeout: str  # A client without a response by then sends its next request at once.
    levels: tuple[int, ...] = (256, 1000, 4000)  # in flight, while the peak is sought
    value_bytes: int = 256
    open_loop: bool = False

    def rate(self, cluster: Any, seconds: float, level: int) -> float:
        return float(_Puts(cluster, seconds, "--in-flight", level,
                           "--value-bytes", self.value_bytes).wait()["ops_per_s"])

    def overload(self, cluster: Any, seconds: float, peak: float) -> dict[str, float]:
        """Requests per second: offered, served in time, and of unknown outcome."""
        pace = (("--rate", 10 * peak / _LOADS) if self.open_loop else
                ("--in-flight", 10 * self.levels[-1] // _LOADS))
        loads = [_Puts(cluster, seconds, *pace, "--value-bytes", self.value_bytes,
                       timeout=self.timeout) for _ in range(_LOADS)]
        wait_until("the loads run", lambda: all(", run 1" in x.log.read_text() for x in loads), 60)
        started = time.monotonic()
        runs = [load.wait() for load in loads]
        lasted = max(seconds, time.monotonic() - started - _WARM_UP_S)  # An open loop may lag.
        asked, served, unknown = (sum(run[field] for run in runs)
                                  for field in ("count", "ops_per_s", "unknown"))
        return {"asked": asked / lasted, "served": served, "unknown": unknown / lasted}


class _Http:
    name, levels = "HTTP, 6,400 connections", (256, 640)

    def _run(self, cluster: Any, seconds: float, connections: int) -> dict[str, float]:
        """wrk does not tell rejected requests from those of unknown outcome."""
        result = wrk.Load(",".join(f"{node.host}:{node.http}" for node in cluster.nodes),
                          "prepared-put", connections, max(1, round(seconds)), _KEYS).wait()
        asked, failed = result.requests / result.seconds, result.failed / result.seconds
        return {"asked": asked, "served": asked - failed, "unknown": failed}

    def rate(self, cluster: Any, seconds: float, level: int) -> float:
        return self._run(cluster, seconds, level)["served"]

    def overload(self, cluster: Any, seconds: float, _: float) -> dict[str, float]:
        return self._run(cluster, seconds, 10 * self.levels[-1])


# The open loop has large values: half of a machine cannot send small ones ten times as fast as the
# other half serves them.
WAYS: tuple[_Native | _Http, ...] = (
    _Native("40,000 in flight, patience 5s", "5s"),
    _Native("40,000 in flight, patience 500ms", "500ms"), _Http(),
    _Native("ten times the rate, 16 KiB, patience 1s", "1s", (64, 256), 16 << 10, open_loop=True))


def overload(cluster: Any, way: _Native | _Http, seconds: float) -> Report:
    way.rate(cluster, seconds / 6, way.levels[-1])  # A node's first memory and files come slowly.
    before, level = max((way.rate(cluster, seconds / 12, level), level) for level in way.levels)
    pids, rss = [node.process.pid for node in cluster.nodes], []
    with (crowd.Visitor([node.http for node in cluster.nodes]) as probes,
          repeating(lambda _: rss.append(max(map(resident_mib, pids))), pause_s=0.5)):
        wait_until("baseline probes", lambda: len(probes.visits) > 100, 60)
        usual_s, started = probes.usual_s(), time.monotonic()
        rates = way.overload(cluster, seconds, before)
        ended = time.monotonic()
        recovered = wait_until("probe latency recovers",
                               lambda: probes.served_within(2 * usual_s, ended), 120)
    return {"way": way.name, **rates, "before": before, "recovered_after_s": recovered - ended,
            "after": way.rate(cluster, seconds / 12, level), "resident_mib": rss,
            "visits": probes.statuses(started, ended)}


def title(report: Report) -> str:
    """Scripts select a JSON report by its "way", so that is reworded only for display."""
    return str(report["way"]).replace("patience", "timeout")


def figures(report: Report) -> Iterator[Figure]:
    peak = (report["before"] + report["after"]) / 2
    rss, probes, asked = report["resident_mib"], report["visits"], report["asked"]
    yield Figure("peak before, puts/s", report["before"])
    yield Figure("peak after", report["after"])
    yield Figure("offered load vs mean peak", asked / peak)
    yield Figure("goodput vs mean peak", report["served"] / peak, at_least(0.8))
    yield Figure("unknown outcomes, % of requests",
                 100 * report["unknown"] / asked if asked else 100)
    yield Figure("probes served, %", 100 * probes.get("served", 0) / sum(probes.values()))
    yield Figure("resident MiB of the largest node, at start", rss[0])
    yield Figure("resident MiB of the largest node, max", max(rss), _MAX_RSS)
    yield Figure("s until probe latency recovers", report["recovered_after_s"], at_most(1))


def measure(subject: Subject) -> Iterator[Figure]:
    with pinned_cluster(subject) as cluster:
        for report in (overload(cluster, way, subject.sizes.tenfold_s) for way in WAYS):
            yield from (x._replace(name=f"{title(report)}: {x.name}") for x in figures(report))


def _normal_load(cluster: Any, seconds: float) -> Report:
    with crowd.Visitor([node.http for node in cluster.nodes]) as probes:
        try:
            run = _Puts(cluster, seconds, "--in-flight", 64).wait()
        except RuntimeError as error:  # Its connections were refused.
            print(error, file=sys.stderr)
            run = {"ops_per_s": 0, "p99_ms": 0}
    return {"ops_per_s": run["ops_per_s"], "p99_ms": run["p99_ms"], "visits": probes.statuses()}


def beside_crowds(cluster: Any, seconds: float, idle_counts: Iterable[int]) -> Iterator[Report]:
    """The normal load with each crowd, and without any before and after."""
    http, rpc = [node.http for node in cluster.nodes], [node.rpc for node in cluster.nodes]
    crowds: dict[str, tuple[Any, ...]] = {}
    for count in idle_counts:
        crowds[f"{count:,} idle, HTTP"] = crowd.Idle, http, count, crowd.HTTP_FIRST
        crowds[f"{count:,} idle, native"] = crowd.Idle, rpc, count, crowd.NATIVE_FIRST
    crowds["1,000 slow, HTTP"] = crowd.Slow, http, 1000
    before = _normal_load(cluster, seconds)
    for name, (kind, *arguments) in crowds.items():
        with kind(*arguments) as connections:
            time.sleep(_IDLE_AFTER_S)
            during, held = _normal_load(cluster, seconds), connections.held()
        after = _normal_load(cluster, seconds)
        rate, p99 = (2 * during[x] / (before[x] + after[x]) for x in ("ops_per_s", "p99_ms"))
        rejected = sum(during["visits"].values()) - during["visits"].get("served", 0)
        yield {"crowd": name, "held": held, "with": during, "before": before, "after": after,
               "ratios": {"ops_per_s": rate, "p99_ms": p99}, "turned_away": rejected,
               "met": _CROWD_RATE.is_met([rate]) and _CROWD_P99.is_met([p99]) and rejected == 0}
        before = after


def measure_crowds(subject: Subject) -> Iterator[Figure]:
    sizes = subject.sizes
    with pinned_cluster(subject) as cluster:
        for report in beside_crowds(cluster, sizes.tenfold_s / 12, sizes.idle_connections):
            name, ratios = report["crowd"], report["ratios"]
            yield Figure(f"{name}: connections kept open", report["held"])
            yield Figure(f"{name}: put rate / baseline", ratios["ops_per_s"], _CROWD_RATE)
            yield Figure(f"{name}: p99 / baseline", ratios["p99_ms"], _CROWD_P99)
            yield Figure(f"{name}: probes rejected", report["turned_away"], at_most(0))
