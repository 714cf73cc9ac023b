"""Row read-leases: what writes pay when the holder of a read lease fails or is slow.

Node 1 of three leads the only shard and takes one client's puts, 5 ms apart. Another client reads
at node 3 often enough for it to want a lease. That node is frozen, killed, 40 ms away, or needs
40 ms for each sync. For the last two, phases with follower_reads on and off take turns after 10 s.
"""
import contextlib
import http.client
import importlib
import signal
import statistics
import time
from collections.abc import Iterator
from typing import Any

from .distance import distant_cluster
from .intervals import repeating
from .node import wait_until
from .report import Figure, at_most
from .subject import Subject

# Helpers of the cluster tests, which have no types.
_machines: Any = importlib.import_module("machines")
_scenario: Any = importlib.import_module("scenario")

_READERS = 32  # forwarded reads over 40 ms must still outnumber the puts


def _await_lease(holder: Any) -> None:
    wait_until("node 3 answers reads", lambda: holder.call(
        "GET", "/v1/kv/read").headers["Decree-Node"] == str(holder.id), 60)


@contextlib.contextmanager
def _with_holder(cluster: Any) -> Iterator[tuple[Any, Any]]:
    leader, _, holder = _scenario.formed(cluster, 3, 1, "--leases", "on")
    wait_until("node 1 leads", lambda: _scenario.takes_over(cluster, leader), 60)
    links = [http.client.HTTPConnection(holder.host, holder.http) for _ in range(_READERS)]

    def read(reader: int) -> None:
        with contextlib.suppress(OSError, http.client.HTTPException):
            links[reader].request("GET", "/v1/kv/read")
            links[reader].getresponse().read()

    with repeating(read, 0.03, _READERS):
        _await_lease(holder)
        yield leader, holder


def _put_ms(leader: Any, seconds: float) -> list[float]:
    times, end = [], time.monotonic() + seconds
    while (began := time.monotonic()) < end:
        _scenario.put(leader, "k", b"v")
        times.append(1000 * (time.monotonic() - began))
        time.sleep(0.005)
    return times


def _p99_ratio(name: str, leader: Any) -> Iterator[Figure]:
    _put_ms(leader, 10)
    times: dict[str, list[float]] = {"on": [], "off": []}
    for setting in ("on", "off", "off", "on") * 2:
        leader.set(follower_reads=setting)
        _put_ms(leader, 1)
        times[setting] += _put_ms(leader, 3)
    on, off = (statistics.quantiles(values, n=100)[-1] for values in times.values())
    yield Figure(f"holder {name}: put p99, ms", on)
    yield Figure(f"holder {name}: put p99 / with follower_reads off", on / off, at_most(1.2))


def failed(subject: Subject) -> Iterator[Figure]:
    with subject.harness_cluster() as cluster, _with_holder(cluster) as (leader, holder):
        for name, fault in (("frozen", signal.SIGSTOP), ("killed", signal.SIGKILL)):
            _await_lease(holder)
            holder.process.send_signal(fault)
            times = _put_ms(leader, 2)
            holder.process.send_signal(signal.SIGCONT)
            yield Figure(f"holder {name}: slowest put, ms", max(times), at_most(250))
            yield Figure(f"holder {name}: puts over 50 ms", sum(t > 50 for t in times), at_most(1))


def slow(subject: Subject) -> Iterator[Figure]:
    with distant_cluster(subject, 0.04, far_node=3) as cluster, _with_holder(cluster) as nodes:
        yield from _p99_ratio("40 ms away", nodes[0])
    with subject.harness_cluster() as cluster:
        _machines.hurtable(cluster)
        with _with_holder(cluster) as (leader, holder):
            _machines.set_faults(holder, sync_delay_us=40_000)
            yield from _p99_ratio("with a slow disk", leader)
