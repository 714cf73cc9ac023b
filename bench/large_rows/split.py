"""One shard on three nodes is split under 1,000 HTTP requests/s, half puts, and beside one watch.

Row split-4 goes to 4 shards and row split to 16, by `decree shard split --to N --watch`. Time and
CPU are relative to the import of the same keys into those nodes, and the CPU includes that of the
load. The control is the interval before the split. Disk use is that of one node's databases,
including the watch's history. At the end every key is read back. Row split then compares the rates
with a store that was created with 16 shards.

Row grow fills one node with `--shards auto`, and starts five more under the same load. It ends when
every node leads a shard, no move runs, and each node's replicas and leaders are within one of the
mean, which is where the planner stops.

Row split-import compares imports into `--shards auto` and into 64 shards.
"""
import contextlib
import http.client
import subprocess
import threading
import time
from collections.abc import Callable, Generator, Iterator
from typing import NamedTuple

from . import intervals, records
from .cluster import Cluster
from .node import allocated_mib, wait_until
from .page_cache import locked_tables
from .rebalance import run_steps, timed
from .report import Figure, Target, at_least, at_most
from .subject import Subject

_RATE = 1000
_SHARDS = 16
_TIMEOUT_S = 3600


class _Cost(NamedTuple):
    seconds: float
    cpu_seconds: float


@contextlib.contextmanager
def _watching(cluster: Cluster) -> Iterator[list[bytes]]:
    """The names of the events of one watch, and b"closed" if it ends early."""
    events: list[bytes] = []
    connection = http.client.HTTPConnection(cluster.entry.http)
    connection.request("GET", "/v1/watch?prefix=key0000000")
    response, stop = connection.getresponse(), threading.Event()

    def read() -> None:
        for line in response:
            if stop.is_set():
                return
            if line.startswith(b"event: "):
                events.append(line.split()[1])
        events.append(b"closed")

    reader = threading.Thread(target=read)
    reader.start()
    try:
        yield events
    finally:
        stop.set()
        reader.join()  # A heartbeat arrives within 5 s.
        connection.close()


def _is_quiet(cluster: Cluster) -> bool:
    before = cluster.metric("decree_disk_background_running_seconds_total")
    time.sleep(4)
    return cluster.metric("decree_disk_background_running_seconds_total") - before < 0.2


def _import(subject: Subject, cluster: Cluster) -> _Cost:
    """With the default options of `decree import`."""
    sizes, cpu_before = subject.sizes, cluster.cpu_seconds()
    seconds = records.run_import(subject.cli(cluster, "import", "-"),
                                 records.tsv(range(sizes.keys), sizes.value_bytes))
    return _Cost(seconds, cluster.cpu_seconds() - cpu_before)


def _missing_keys(subject: Subject, cluster: Cluster) -> int:
    """Reads every key back, and compares the replicas."""
    subject.command(cluster, "--timeout", "600s", "check")
    with subprocess.Popen(subject.cli(cluster, "export", "--format", "tsv", "-"),
                          stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as export:
        assert export.stdout
        found = [int(line[3:13]) for line in export.stdout]
    return len(set(range(subject.sizes.keys)) - set(found)) + len(found) - len(set(found))


def _under_load(subject: Subject, cluster: Cluster, name: str, action: Callable[[], None],
                p99_target: Target | None) -> Generator[Figure, None, _Cost]:
    wait_until("the compactions end", lambda: _is_quiet(cluster), _TIMEOUT_S)
    control_s = 0.0

    def run() -> None:
        nonlocal control_s
        control_s = time.monotonic() - began
        cpu.append(cluster.cpu_seconds())
        action()
        cpu.append(cluster.cpu_seconds())

    with locked_tables(cluster), _watching(cluster) as events:
        load = subject.start_load(cluster, subject.sizes.keys, subject.sizes.value_bytes, 50,
                                  rate=subject.sizes.rate or _RATE, http=True)
        cpu, began = [cluster.cpu_seconds()], time.monotonic()
        measured, (outcome,) = run_steps(subject, load, [lambda: timed(run)])
    before, during = (one.put_p99_ms for one in measured[1:3])
    yield Figure(f"{name}: failed requests", sum(one.failed for one in measured), at_most(0))
    yield Figure(f"{name}: watch resets", events.count(b"reset") + events.count(b"closed"),
                 at_most(0))
    yield Figure(f"{name}: s", outcome.seconds)
    yield Figure(f"{name}: control put p99, ms", before)
    yield Figure(f"{name}: put p99 / control", during / before, p99_target)
    yield Figure(f"{name}: longest write pause, ms",
                 max(move["switch_pause_ms"] or 0 for move in cluster.moves()), at_most(100))
    yield Figure(f"{name}: keys miscounted", abs(cluster.key_count() - subject.sizes.keys),
                 at_most(0))
    yield Figure(f"{name}: keys missing or repeated", _missing_keys(subject, cluster), at_most(0))
    yield Figure(f"{name}: CPU that the load alone would take, s",
                 (cpu[1] - cpu[0]) / control_s * outcome.seconds)
    return _Cost(outcome.seconds, cpu[2] - cpu[1])


def _split(subject: Subject, cluster: Cluster, shards: int) -> Iterator[Figure]:
    name, data, used = f"split to {shards}", cluster.entry.data / "rows", []
    cluster.configure(split="off")  # The row decides when.
    imported = _import(subject, cluster)

    def split() -> None:
        # The split flushes the rows that are only in the log so far.
        used.append(max(allocated_mib(data), cluster.shards()[0]["bytes"] / 2**20))
        with intervals.repeating(lambda _: used.append(allocated_mib(data)), 0.25):
            subject.command(cluster, "shard", "split", "--to", str(shards), "--watch")
        used.append(allocated_mib(data))

    def target(limit: float) -> Target | None:
        return at_most(limit) if shards == 4 else None

    cost = yield from _under_load(subject, cluster, name, split, target(3))
    yield Figure(f"{name}: import, s", imported.seconds)
    yield Figure(f"{name}: time / import", cost.seconds / imported.seconds, target(2.5))
    yield Figure(f"{name}: CPU, s", cost.cpu_seconds)
    yield Figure(f"{name}: CPU / import", cost.cpu_seconds / imported.cpu_seconds, target(1))
    yield Figure(f"{name}: peak disk use / before", max(used) / used[0], at_most(2))
    yield Figure(f"{name}: disk use afterwards / before", used[-1] / used[0], at_most(1.3))


def _compare(subject: Subject, split: Cluster, fixed: Cluster) -> Iterator[Figure]:
    sizes = subject.sizes

    def rate(cluster: Cluster, kind: str) -> float:
        return subject.load(kind, sizes.seconds, 16 if kind == "scan" else 64,
                            address=cluster.entry.http).wait().rate

    # A shard records every write for ten minutes after a watch, so both stores need one.
    with _watching(split), _watching(fixed):
        # Puts come first. A scan seeks in every memtable and recent table, and until now only the
        # split store has had random writes.
        for kind in ("put", "get", "scan"):
            wait_until("the compactions end", lambda: _is_quiet(split) and _is_quiet(fixed),
                       _TIMEOUT_S)
            with locked_tables(split), locked_tables(fixed):
                for _ in range(3 * sizes.rounds):
                    yield Figure(f"split: {kind}s / those of {_SHARDS} fixed shards",
                                 rate(split, kind) / rate(fixed, kind), at_least(0.9))


def measure(subject: Subject) -> Iterator[Figure]:
    with subject.settled_cluster("auto") as cluster:
        yield from _split(subject, cluster, _SHARDS)
        with subject.temporary_cluster(_SHARDS) as fixed:
            _import(subject, fixed)
            fixed.grow_to(3, timeout_s=3600)
            yield from _compare(subject, cluster, fixed)


def measure_four(subject: Subject) -> Iterator[Figure]:
    with subject.settled_cluster("auto") as cluster:
        yield from _split(subject, cluster, 4)


def _has_fair_shares(cluster: Cluster) -> bool:
    nodes = cluster.entry.admin("nodes")["nodes"]
    counts = [[node[kind] for node in nodes] for kind in ("replicas", "leaders")]
    return cluster.is_healthy() and all(
        count > 0 and abs(count - sum(each) / len(each)) <= 1 for each in counts for count in each)


def measure_growth(subject: Subject) -> Iterator[Figure]:
    with subject.temporary_cluster("auto") as cluster:
        imported, began = _import(subject, cluster), []

        def grow() -> None:
            began.append(time.time())
            while len(cluster.nodes) < 6:
                cluster.add_node()
            wait_until("the nodes have fair shares", lambda: _has_fair_shares(cluster), 1800,
                       every=0.5)

        cost = yield from _under_load(subject, cluster, "grow", grow, None)
        last_split = max(move["finished"] for move in cluster.moves() if move["kind"] == "split")
        yield Figure("grow: s until the last split", last_split / 1000 - began[0], at_most(60))
        yield Figure("grow: import, s", imported.seconds)
        yield Figure("grow: time / import", cost.seconds / imported.seconds, at_most(10))


def measure_import(subject: Subject) -> Iterator[Figure]:
    """Into three nodes."""
    sizes, seconds = subject.sizes, []
    for shards in ("auto", "64"):
        with subject.settled_cluster(shards) as cluster:
            seconds.append(_import(subject, cluster).seconds)
    yield Figure("split: records/s imported into auto", sizes.keys / seconds[0])
    yield Figure("split: import into auto / into 64 shards", seconds[1] / seconds[0], at_least(0.8))
