"""Row watch-busy: quiet watchers beside a busy one, on a node that is 30 ms from the others.

That node has 100 watchers of one key each. The keys share a shard, whose leader also takes 100 puts
of 26 kB per second to another key. The delay is the time from sending a quiet key's put to the
leader until its watcher has read the event, first without and then with a watcher of all keys.
"""
import contextlib
import http.client
import statistics
import threading
import time
from collections.abc import Iterator
from typing import Any

from . import harness
from .distance import distant_cluster
from .intervals import repeating
from .node import wait_until
from .report import Figure, at_most
from .subject import Subject

_ROUND_TRIP_S = 0.030
_QUIET_WATCHERS = 100
_QUIET_PERIOD_S = 0.047  # no multiple of the round trip
_BUSY_PERIOD_S = 0.01
_BUSY_VALUE = b"v" * 26_000
_TAG = "%7Bt%7D"


class _Watcher:
    """Reads in a thread of its own, until the node ends."""

    def __init__(self, node: Any, query: str) -> None:
        self.arrivals: list[float] = []
        self.resets = 0
        self._link = http.client.HTTPConnection(node.host, node.http, timeout=60)
        self._link.request("GET", f"/v1/watch?{query}")
        self._stream = self._link.getresponse()
        harness.expect(self._stream.status == 200, "a watch was refused")
        threading.Thread(target=self._read, daemon=True).start()

    def _read(self) -> None:
        with contextlib.closing(self._link), contextlib.suppress(OSError,
                                                                 http.client.HTTPException):
            for line in self._stream:
                self.resets += line == b"event: reset\n"
                if line == b"event: put\n":
                    self.arrivals.append(time.monotonic())


def _put(node: Any, key: str, value: bytes) -> Any:
    answer = node.call("PUT", f"/v1/kv/{_TAG}{key}", value)
    harness.expect(answer.status < 300, f"a put failed: {answer}")
    return answer


def _quiet_p99_ms(leader: Any, quiet: list[_Watcher], seconds: float) -> tuple[float, float]:
    """Also returns the MB per second that the busy key took."""
    began, busy_puts = time.monotonic(), 0

    def write_busy(_: int) -> None:
        nonlocal busy_puts
        time.sleep(max(0, began + busy_puts * _BUSY_PERIOD_S - time.monotonic()))
        _put(leader, "busy", _BUSY_VALUE)
        busy_puts += 1

    sent: dict[_Watcher, list[float]] = {watcher: [] for watcher in quiet}
    for watcher in quiet:
        watcher.arrivals.clear()
    with repeating(write_busy, 0, 1):
        for number in range(int(seconds / _QUIET_PERIOD_S)):
            time.sleep(_QUIET_PERIOD_S)
            sent[quiet[number % len(quiet)]].append(time.monotonic())
            _put(leader, f"quiet{number % len(quiet)}", b"v")
    rate = busy_puts * len(_BUSY_VALUE) / (time.monotonic() - began) / 1e6
    wait_until("all events have arrived",
               lambda: all(one.resets or len(one.arrivals) >= len(sent[one]) for one in quiet), 300)
    delays = [end - start for one in quiet for start, end in zip(sent[one], one.arrivals)]
    return 1000 * statistics.quantiles(delays, n=100, method="inclusive")[-1], rate


def quiet_beside_busy(subject: Subject) -> Iterator[Figure]:
    with distant_cluster(subject, _ROUND_TRIP_S, far_node=3) as cluster:
        leader, _, far = cluster.of(3, subject.sizes.shards)
        leader.set(rebalance="off")

        def leads() -> bool:
            headers = _put(leader, "busy", b"").headers
            leader.call("POST", f"/v1/admin/shards/{headers['Decree-Shard']}:transfer-leader",
                        b'{"to":1}')
            return bool(headers["Decree-Node"] == "1")

        wait_until("the first node leads the shard", leads, every=0.5)
        quiet = [_Watcher(far, f"key={_TAG}quiet{number}") for number in range(_QUIET_WATCHERS)]
        alone_ms, _ = _quiet_p99_ms(leader, quiet, subject.sizes.idle_s)
        busy = _Watcher(far, "prefix=")
        beside_ms, rate = _quiet_p99_ms(leader, quiet, subject.sizes.idle_s)
    yield Figure("busy watch: MB/s", rate)
    yield Figure("quiet watchers alone: p99, ms", alone_ms)
    yield Figure("quiet watchers beside it: p99, ms", beside_ms)
    yield Figure("quiet watchers: p99 beside it / alone", beside_ms / alone_ms, at_most(3))
    yield Figure("resets", sum(one.resets for one in (busy, *quiet)), at_most(0))
