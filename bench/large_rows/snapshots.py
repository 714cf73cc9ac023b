"""What read snapshots cost, over HTTP.

snapshot: 64 puts and 16 transfers are in flight. Intervals without a snapshot take turns with
intervals with one a second, and with 100 clients that take and release snapshots in a loop.
snapshot-scan: a scan of a fifth of --keys in a snapshot and without one.
snapshot-audit: sums of that many accounts beside transfers, during a join, a drain and a split.
snapshot-pause: the pause beside eight writers, with 1,024 shards and with round trips of 30 ms.
"""
import json
import statistics
import threading
import time
from collections.abc import Iterator
from typing import Any

from . import distance, wrk
from .cluster import Cluster
from .intervals import repeating, seconds_of
from .node import Node, wait_until
from .report import Figure, at_least, at_most
from .subject import Subject

_PAUSED = "decree_read_snapshot_pause_seconds_total"
_PAUSES = "decree_read_snapshot_pauses_total"
_ACCOUNTS = 10_000
_BALANCE = 100


def _take(node: Node, query: str = "") -> str:
    return str(json.loads(node.call("POST", f"/v1/snapshots?{query}", b"").body)["id"])


def _take_and_release(node: Node) -> str:
    snapshot = _take(node)
    node.call("DELETE", f"/v1/snapshots/{snapshot}")
    return snapshot


def _pages(node: Node, query: str) -> Iterator[bytes]:
    """Leaves the parsing to the caller, because it takes longer than the scan."""
    cursor = ""
    while True:
        page = node.call("GET", f"/v1/kv?limit=10000&timeout=30s&{query}{cursor}").body
        yield page
        end = json.loads(b"{" + page[page.rindex(b'"cursor":'):])
        if end["complete"]:
            return
        cursor = f"&cursor={end['cursor']}"


def _writes(subject: Subject, cluster: Cluster) -> tuple[float, float, int]:
    """Their rate, the p99 of the puts, and how many failed."""
    seconds = 2 * subject.sizes.seconds
    with wrk.Load(cluster.entry.http, "transfer", 16, seconds, _ACCOUNTS) as others:
        puts = wrk.Load(cluster.entry.http, "put", 64, seconds, 100_000).wait()
        transfers = others.wait()
    return puts.rate + transfers.rate, puts.p99_ms, puts.failed + transfers.failed


def beside_writes(subject: Subject) -> Iterator[Figure]:
    cluster = subject.small_cluster()
    rate, p99_ms, _ = _writes(subject, cluster)
    before = cluster.metric(_PAUSED), cluster.metric(_PAUSES)
    with repeating(lambda _: _take_and_release(cluster.entry), 1):
        with_rate, with_p99_ms, failed = _writes(subject, cluster)
    paused, pauses = cluster.metric(_PAUSED) - before[0], cluster.metric(_PAUSES) - before[1]
    later_rate, later_p99_ms, _ = _writes(subject, cluster)
    yield Figure("a snapshot a second: pause, ms", 1000 * paused / max(pauses, 1))
    yield Figure("a snapshot a second: writes/s, to none", 2 * with_rate / (rate + later_rate),
                 at_least(0.9))
    yield Figure("a snapshot a second: put p99, to none", 2 * with_p99_ms / (p99_ms + later_p99_ms),
                 at_most(2))
    paused, began = cluster.metric(_PAUSED), time.monotonic()
    taken: list[str] = []
    with repeating(lambda n: taken.append(_take_and_release(cluster.nodes[n % 3])), 0.001, 100):
        failed += _writes(subject, cluster)[2]
        seconds, count = time.monotonic() - began, len(taken)
        share = (cluster.metric(_PAUSED) - paused) / len(cluster.nodes) / seconds
    yield Figure("100 clients: snapshots/s", count / seconds)
    yield Figure("100 clients: share of the time that writes pause", share, at_most(0.05))
    yield Figure("snapshots: failed writes", failed, at_most(0))


def scan(subject: Subject) -> Iterator[Figure]:
    node = subject.small_cluster(subject.sizes.keys // 5, subject.sizes.value_bytes).entry
    snapshot = f"snapshot={_take(node)}"
    seconds = {"": 0.0, snapshot: 0.0}
    for query in ("", snapshot, snapshot, ""):
        seconds[query] += seconds_of(lambda: sum(1 for _ in _pages(node, query)))
    yield Figure("scan in a snapshot: rows/s, to a plain scan", seconds[""] / seconds[snapshot],
                 at_least(0.9))


def audits(subject: Subject) -> Iterator[Figure]:
    accounts = subject.sizes.keys // 5
    totals: list[int] = []
    audited = threading.Event()

    def audit(_: int) -> None:
        query = f"snapshot={_take(cluster.entry, 'timeout=60s')}"
        totals.append(sum(int(item["value"]) for page in _pages(cluster.entry, query)
                          for item in json.loads(page)["items"]))
        audited.set()

    def has_split() -> bool:
        if len(cluster.shards()) > subject.sizes.shards:
            return True
        cluster.entry.admin("shards/1:split", "POST", {})
        return False

    with subject.settled_cluster() as cluster:
        subject.fill(cluster, (b"account%d\t%d\n" % (n, _BALANCE) for n in range(accounts)))
        with wrk.Load(cluster.entry.http, "transfer", 8, wrk.UNTIL_STOPPED, accounts), \
                repeating(audit, 0.1):
            cluster.add_and_fill()
            cluster.drain(cluster.nodes[1])
            wait_until("a shard has split", has_split, every=0.5)
            audited.clear()
            audited.wait(60)
    yield Figure("audits", len(totals))
    yield Figure("audits: wrong totals", sum(total != accounts * _BALANCE for total in totals),
                 at_most(0))


def _pause_ms(cluster: Any, shards: int) -> float:
    """Each snapshot may wait for the rest after the one before it."""
    def metric(name: str) -> float:
        lines = node.call("GET", "/metrics").body.decode().splitlines()
        return next(float(line.split()[1]) for line in lines if line.startswith(f"{name} "))

    cluster.first(shards)
    for _ in range(2):
        cluster.join()
    cluster.wait_healthy(600)
    node, pauses = cluster.nodes[0], []
    with wrk.Load(f"{node.host}:{node.http}", "transfer", 8, wrk.UNTIL_STOPPED, _ACCOUNTS):
        time.sleep(2)
        for _ in range(3):
            before = metric(_PAUSED)
            answer = node.call("POST", "/v1/snapshots?timeout=60s&ttl=1s", b"", timeout=70)
            if answer.status != 201:
                raise RuntimeError(f"no snapshot: {answer}")
            pauses.append(metric(_PAUSED) - before)
    return 1000 * statistics.median(pauses)


def pauses(subject: Subject) -> Iterator[Figure]:
    shards = subject.sizes.idle_shards
    with subject.harness_cluster() as cluster:
        yield Figure(f"snapshot of {shards} shards: pause, ms", _pause_ms(cluster, shards))
    with distance.distant_cluster(subject, 0.030) as cluster:
        yield Figure("snapshot over links of 30 ms: pause, ms",
                     _pause_ms(cluster, subject.sizes.shards))
