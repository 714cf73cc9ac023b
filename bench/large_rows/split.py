"""One shard becomes 16 under an open loop over HTTP, half puts. Then a fourth node joins.

Row split offers 1,000 requests/s beside one watch. It splits every shard in rounds, and waits for
the sweeps and compactions of each round. A round's control is the mean of the intervals before and
after it. Disk use is that of one node's databases, including the watch's history. At the end every
key is read back, and the rates are compared with a store that was created with 16 shards.

Row split-import compares imports into `--shards auto` and into 64 shards.
"""
import contextlib
import http.client
import statistics
import subprocess
import threading
import time
from collections.abc import Iterator
from pathlib import Path

from . import intervals, records, wrk
from .cluster import Cluster
from .node import wait_until
from .page_cache import locked_tables
from .rebalance import run_step, run_steps, timed
from .report import Figure, at_least, at_most
from .subject import Subject
from .tail import http_load

_RATE = 1000
_ROUNDS = 4
_SHARDS = 2 ** _ROUNDS
_SWEEP_TIMEOUT_S = 4 * 3600


def _disk_bytes(directory: Path) -> int:
    """A file with several hard links counts once."""
    sizes = {}
    for file in directory.rglob("*"):
        with contextlib.suppress(FileNotFoundError):  # compacted meanwhile
            status = file.stat()
            sizes[status.st_ino] = status.st_blocks * 512
    return sum(sizes.values())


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


def _split(cluster: Cluster, shard: int) -> None:
    """A refusal raises OSError: the shard is still sweeping, or a replica is behind."""
    move = wait_until(f"shard {shard} can split",
                      lambda: cluster.entry.admin(f"shards/{shard}:split", "POST", {})["id"],
                      _SWEEP_TIMEOUT_S, every=0.5)
    ended = wait_until("the split ends",
                       lambda: cluster.entry.admin(f"moves/{move}")["finished"], every=0.2)
    if ended and (state := cluster.entry.admin(f"moves/{move}"))["stage"] != "done":
        raise RuntimeError(f"the split of shard {shard} failed: {state['error']}")


def _is_quiet(cluster: Cluster) -> bool:
    """A compaction follows each sweep within 2 s. The planner rests long enough for it."""
    before = cluster.metric("decree_disk_background_running_seconds_total")
    time.sleep(4)
    return cluster.metric("decree_disk_background_running_seconds_total") - before < 0.2


def _split_every_shard(cluster: Cluster) -> None:
    for shard in cluster.shards():
        _split(cluster, shard["id"])
    time.sleep(2)  # The nodes report their sweeps once a second.
    wait_until("the sweeps end", lambda: cluster.entry.admin("cluster")["shards_sweeping"] == 0,
               _SWEEP_TIMEOUT_S, every=0.5)
    wait_until("the compactions end", lambda: _is_quiet(cluster), _SWEEP_TIMEOUT_S)


def _fill(subject: Subject, cluster: Cluster) -> None:
    subject.fill(cluster, records.tsv(range(subject.sizes.keys), subject.sizes.value_bytes))
    cluster.grow_to_three(timeout_s=3600)


def _missing_keys(subject: Subject, cluster: Cluster) -> int:
    """Reads every key back, and compares the replicas."""
    subprocess.run(subject.cli(cluster, "--timeout", "600s", "check"), check=True,
                   capture_output=True)
    with subprocess.Popen(subject.cli(cluster, "export", "--format", "tsv", "-"),
                          stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as export:
        assert export.stdout
        found = [int(line[3:13]) for line in export.stdout]
    return len(set(range(subject.sizes.keys)) - set(found)) + len(found) - len(set(found))


def _under_load(subject: Subject, cluster: Cluster) -> Iterator[Figure]:
    sizes, data = subject.sizes, cluster.entry.data / "rows"
    used = [_disk_bytes(data)]

    def split() -> None:
        with intervals.repeating(lambda _: used.append(_disk_bytes(data)), 1):
            _split_every_shard(cluster)
        used.append(_disk_bytes(data))

    with locked_tables(cluster), _watching(cluster) as events:
        load = http_load(subject, cluster, sizes.keys, sizes.rate or _RATE)
        measured, outcomes = run_steps(
            subject, load,
            [*[lambda: timed(split)] * _ROUNDS, lambda: run_step(cluster, cluster.add_and_fill)])
    # A cutover that no write met reports 0, which would hide the pauses of the others.
    pauses = [move["switch_pause_ms"] for move in cluster.entry.admin("moves")["moves"]
              if move["kind"] == "split" and move["switch_pause_ms"]] or [0]
    yield Figure("split: failed requests", sum(one.failed for one in measured), at_most(0))
    yield Figure("split: watch resets", events.count(b"reset") + events.count(b"closed"),
                 at_most(0))
    yield Figure("split: s with sweeps and compactions",
                 sum(outcome.seconds for outcome in outcomes[:_ROUNDS]))
    yield Figure("split: cutovers in which a write waited", sum(map(bool, pauses)))
    yield Figure("split: median write pause, ms", statistics.median(pauses), at_most(15))
    yield Figure("split: longest write pause, ms", max(pauses), at_most(100))
    for number in range(_ROUNDS):
        before, during, after = (one.put_p99_ms for one in measured[2 * number + 1:2 * number + 4])
        name, control_ms = f"split to {2 << number} shards", (before + after) / 2
        yield Figure(f"{name}: control put p99, ms", control_ms)
        yield Figure(f"{name}: put p99, ms", during)
        yield Figure(f"{name}: put p99 / control", during / control_ms, at_most(2.5))
    yield Figure("split: peak disk use / before", max(used) / used[0], at_most(2))
    yield Figure("split: disk use afterwards / before", used[-1] / used[0], at_most(1.3))


def _compare(subject: Subject, split: Cluster, fixed: Cluster) -> Iterator[Figure]:
    sizes = subject.sizes

    def rate(cluster: Cluster, kind: str) -> float:
        return wrk.Load(cluster.entry.http, kind, 16 if kind == "scan" else 64, sizes.seconds,
                        sizes.keys, sizes.value_bytes).wait().rate

    # A shard records every write for ten minutes after a watch, so both stores need one.
    with _watching(split), _watching(fixed):
        # Puts come first. A scan seeks in every memtable and recent table, and until now only the
        # split store has had random writes.
        for kind in ("put", "get", "scan"):
            wait_until("the compactions end", lambda: _is_quiet(split) and _is_quiet(fixed),
                       _SWEEP_TIMEOUT_S)
            with locked_tables(split), locked_tables(fixed):
                for _ in range(3 * sizes.rounds):
                    yield Figure(f"split: {kind}s / those of {_SHARDS} fixed shards",
                                 rate(split, kind) / rate(fixed, kind), at_least(0.9))


def measure(subject: Subject) -> Iterator[Figure]:
    with subject.temporary_cluster("auto") as cluster:
        _fill(subject, cluster)
        cluster.entry.admin("settings", "PATCH", {"split": "off"})  # The row decides when.
        wait_until("the compactions end", lambda: _is_quiet(cluster), _SWEEP_TIMEOUT_S)
        yield from _under_load(subject, cluster)
        yield Figure("split: keys missing or repeated", _missing_keys(subject, cluster), at_most(0))
        cluster.drain(cluster.nodes[-1])
        cluster.remove_drained(cluster.nodes[-1])
        cluster.wait_until_settled()
        with subject.temporary_cluster(_SHARDS) as fixed:
            _fill(subject, fixed)
            yield from _compare(subject, cluster, fixed)


def measure_import(subject: Subject) -> Iterator[Figure]:
    """Into three nodes, with the default options of `decree import`."""
    sizes, seconds = subject.sizes, []
    for shards in ("auto", "64"):
        with subject.temporary_cluster(shards) as cluster:
            cluster.grow_to_three()
            seconds.append(records.run_import(subject.cli(cluster, "import", "-"),
                                              records.tsv(range(sizes.keys), sizes.value_bytes)))
    yield Figure("split: records/s imported into auto", sizes.keys / seconds[0])
    yield Figure("split: import into auto / into 64 shards", seconds[1] / seconds[0], at_least(0.8))
