"""Contention for a counter, a lock or the pause of a backup, on disks with slow syncs.

Every sync takes 5 ms longer. Row counter: 96 HTTP clients each put a record and add to a counter in
one batch. Rows backup-128 and backup-1024: eight clients send transfers during a backup of that
many shards. Row lock: 32 threads of one client take turns with a lock (bench/lock/main.cc).
"""
import contextlib
import itertools
import json
import struct
import time
from collections.abc import Iterator

from . import wrk
from .cluster import Cluster
from .report import Figure, at_least, at_most
from .subject import Subject

_SYNC_DELAY_US = 5000
_CLIENTS = 96


@contextlib.contextmanager
def _slow_cluster(subject: Subject, shards: int) -> Iterator[Cluster]:
    library = subject.tools.slow_reads_library.with_name("libfaults.so")
    with subject.scratch() as directory:
        faults = directory / "faults"
        faults.write_bytes(bytes(32))
        wrapper = ["env", f"LD_PRELOAD={library}", f"DECREE_FAULTS={faults}"]
        with subject.temporary_cluster(shards, wrapper) as cluster:
            cluster.grow_to(3)
            with faults.open("r+b") as file:
                file.write(struct.pack("q", _SYNC_DELAY_US))
            yield cluster


def _counter_in(cluster: Cluster, shard: int) -> str:
    names = (f"counter-{number}" for number in itertools.count())
    return next(name for name in names if shard == int(
        cluster.entry.call("PUT", f"/v1/kv/{name}", b"0").headers["Decree-Shard"]))


def shared_counter(subject: Subject) -> Iterator[Figure]:
    sizes = subject.sizes
    with _slow_cluster(subject, sizes.shards) as cluster:
        def run(kind: str) -> wrk.Result:
            return wrk.Load(cluster.entry.http, kind, _CLIENTS, sizes.seconds, 1_000_000).wait()

        separate = run("counters")
        yield Figure("counter: batches/s with separate counters", separate.rate)
        for name, shard in (("lowest", 0), ("highest", sizes.shards - 1)):
            shared = run(_counter_in(cluster, shard))
            yield Figure(f"counter: one in the {name} shard / separate",
                         shared.rate / separate.rate, at_least(0.25))
            yield Figure(f"counter: failed, {name} shard", shared.failed, at_most(0))


def backup_pause(shards: int, target_ms: int, subject: Subject) -> Iterator[Figure]:
    shards = min(shards, subject.sizes.idle_shards)
    with _slow_cluster(subject, shards) as cluster, subject.scratch() as directory:
        with wrk.Load(cluster.entry.http, "transfer", 8, wrk.UNTIL_STOPPED, 10_000) as transfers:
            time.sleep(subject.sizes.seconds)
            backup = subject.command(cluster, "backup", str(directory / "backup"), "-o", "json")
            failed = transfers.stop().failed
    yield Figure(f"backup of {shards} shards: transactions paused, ms",
                 json.loads(backup)["transactions_paused_ms"], at_most(target_ms))
    yield Figure(f"backup of {shards} shards: failed transfers", failed, at_most(0))


def lock_turns(subject: Subject) -> Iterator[Figure]:
    cluster = subject.keep("lock", lambda: _slow_cluster(subject, subject.sizes.shards))
    seconds = 2 * subject.sizes.seconds

    def run(timeout_ms: int) -> list[int]:
        return list(map(int, subject.run("decree-bench-lock", f"decree://{cluster.entry.rpc}",
                                         str(seconds), "32", str(timeout_ms)).split()))

    (short, longest_ms), (polled, _), (patient, _) = run(200), run(0), run(30_000)
    yield Figure("lock: turns/s by polling", polled / seconds)
    yield Figure("lock: Acquire(200ms) / polling", short / polled, at_least(0.7))
    yield Figure("lock: Acquire(30s) / polling", patient / polled, at_least(0.7))
    yield Figure("lock: longest Acquire(200ms), ms", longest_ms, at_most(400))
