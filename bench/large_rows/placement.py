"""Rows filling-disk, slow-node and steady: what the placement manager does on real nodes.

filling-disk (needs root): four nodes on volumes of 400 MiB. While four clients put, another file
takes one volume from 80 % to full, by half a percent per second.
slow-node: every sync and table read of one node of three takes 100 ms. Eight clients pause 15 ms
between requests, half of them puts, to the other two. From 30 s on, three rounds compare their p99
with that while the node is also in maintenance.
steady: four equal nodes are saturated for --sustained-s, half with puts.
"""
import importlib
import os
import random
import statistics
import struct
import time
from collections.abc import Iterator
from typing import Any

from . import records, wrk
from .intervals import repeating
from .report import Figure, at_most
from .subject import Subject

# Helpers of the cluster tests, which have no types.
_machines: Any = importlib.import_module("machines")
_volumes: Any = importlib.import_module("volumes")


def _settle(cluster: Any) -> None:
    cluster.cli("rebalance", "status", "--watch", seconds=300).check_returncode()


def filling_disk(subject: Subject) -> Iterator[Figure]:
    statuses: list[int] = []
    with subject.harness_cluster() as cluster, _volumes.small_disks(cluster, "400m"):
        nodes = cluster.of(4, 16)
        _settle(cluster)

        def put(client: int) -> None:
            target = f"/v1/kv/{random.randrange(2000)}"
            statuses.append(nodes[client].call("PUT", target, os.urandom(10_000)).status)

        with repeating(put, pause_s=0.01, threads=4):
            for step in range(45):
                _volumes.fill_to(nodes[0], min(1, 0.8 + step / 200))
                time.sleep(1)
        left = nodes[1].get_json("/v1/admin/nodes")["nodes"][0]["replicas"]
    yield Figure("filling disk: puts", len(statuses))
    yield Figure("filling disk: failed puts", sum(s >= 300 for s in statuses), at_most(0))
    yield Figure("filling disk: replicas left on it", left, at_most(0))


def _p99_ms(nodes: list[Any], keys: int, seconds: float) -> float:
    times: list[float] = []

    def request(client: int) -> None:
        value = os.urandom(256) if random.getrandbits(1) else None
        target = f"/v1/kv/key{random.randrange(keys):010}"
        began = time.monotonic()
        answer = nodes[client % len(nodes)].call("PUT" if value else "GET", target, value)
        times.append(time.monotonic() - began)
        if answer.status != 200:
            raise RuntimeError(f"{target}: {answer}")

    with repeating(request, pause_s=0.015, threads=8):
        time.sleep(seconds)
    return 1000 * statistics.quantiles(times, n=100)[-1]


def slow_node(subject: Subject) -> Iterator[Figure]:
    keys = subject.sizes.imported_keys
    libraries = subject.tools.slow_reads_library, subject.tools.slow_reads_library.with_name(
        "libfaults.so")
    with subject.harness_cluster() as cluster, open(cluster.path("reads"), "wb", 0) as reads:
        reads.write(bytes(16))
        slow = cluster.new_node("--shards", "16")
        slow.faults = cluster.path("faults")
        _machines.set_faults(slow)
        slow.environment = {"LD_PRELOAD": " ".join(map(str, libraries)),
                            "DECREE_FAULTS": slow.faults, "DECREE_SLOW_READS": reads.name}
        slow.start()
        cluster.cli("import", "-", stdin=b"".join(records.tsv(range(keys), 256))).check_returncode()
        others = [cluster.join(), cluster.join()]
        _settle(cluster)
        _p99_ms(others, keys, 10)
        _machines.set_faults(slow, sync_delay_us=100_000)
        os.pwrite(reads.fileno(), struct.pack("q", 100_000), 0)
        yield Figure("slow node: p99 of the first 30 s, ms", _p99_ms(others, keys, 30))
        rounds = []
        for _ in range(3):
            automatic = _p99_ms(others, keys, 6)
            cluster.cli("node", "drain", "1", "--for", "10m", "--wait").check_returncode()
            rounds.append((automatic, automatic / _p99_ms(others, keys, 6)))
            cluster.cli("node", "undrain", "1").check_returncode()
    p99_ms, ratio = (statistics.median(column) for column in zip(*rounds))
    yield Figure("slow node: p99 after 30 s, ms", p99_ms)
    yield Figure("slow node: p99 after 30 s / in maintenance", ratio, at_most(2))


def steady(subject: Subject) -> Iterator[Figure]:
    keys = subject.sizes.keys // 5
    unhealthy: set[int] = set()
    with subject.temporary_cluster(subject.sizes.shards) as cluster:
        subject.fill_keys(cluster, keys)
        cluster.grow_to(3)
        cluster.add_and_fill()
        cluster.wait_until_settled()
        slot = cluster.last_decree_slot()

        def look(_: int) -> None:
            unhealthy.update(node["id"] for node in cluster.entry.admin("nodes")["nodes"]
                             if node.get("health", "healthy") != "healthy")

        with repeating(look, pause_s=2):
            addresses = ",".join(node.http for node in cluster.nodes)
            load = wrk.Load(addresses, "mixed", 256, subject.sizes.sustained_s, keys).wait()
        kinds = [d["kind"] for d in cluster.entry.admin(f"decrees?from={slot + 1}")["decrees"]]
    yield Figure("steady: requests/s", load.rate)
    yield Figure("steady: failed requests", load.failed, at_most(0))
    yield Figure("steady: nodes called unhealthy", len(unhealthy), at_most(0))
    yield Figure("steady: moves", kinds.count("move_intent"), at_most(0))
    yield Figure("steady: leader transfers", kinds.count("leader_transfer"))
