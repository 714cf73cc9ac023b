#!/usr/bin/env python3
"""Partitions, pauses and kills four programs that embed a node, while shards move and split.

Their threads check that every read is linearizable (tests/embedding/checked_clients.h), and most
reads must have run on the calling thread. With --cache, the nodes have no leases. Each program then
has a cache, and also a remote client with one.

    tests/cluster/embedded_chaos.py --build build --minutes 15     needs root: network namespaces
"""
import argparse
import os
import random
import re
import struct
import sys
import threading
import time
from pathlib import Path

from chaos import HEALTHY_WITHIN, Chaos, describe
from harness import Cluster, Failure, expect
from machines import hurtable
from network import Network, allowed

NODES = 4
FAULTS = (Chaos.pause, Chaos.pause, Chaos.cut_off, Chaos.deaf, Chaos.mute, Chaos.one_way,
          Chaos.lose_a_link, Chaos.chain, Chaos.hub, Chaos.kill)


def start(cluster, network, versions, cache):
    hurtable(cluster, network)
    for number in range(1, NODES + 1):
        join = [f"{first.host}:{first.rpc}" for first in cluster.nodes[:1]]
        entry = ["--join", *join] if join else ["--bootstrap-expect", "1"]
        reads = ["--cache", "1MiB"] if cache else ["--leases", "on"]
        node = cluster.new_node("--versions", str(versions), *reads, *entry)
        node.start(60)
    cluster.wait_healthy(HEALTHY_WITHIN)


def local_reads(node):
    page = node.call("GET", "/metrics").body.decode()
    return int(re.search(r"(?m)^decree_local_reads_total (\d+)", page)[1])


def break_nodes(chaos, seconds):
    """Returns the number of local reads."""
    local, end = 0, time.monotonic() + seconds
    while time.monotonic() < end:
        fault, node = chaos.rng.choice(FAULTS), chaos.rng.choice(chaos.cluster.nodes)
        print(f"{time.strftime('%H:%M:%S')} {fault.__name__} of node {node.number}", flush=True)
        local += local_reads(node) if fault is Chaos.kill else 0
        fault(chaos, node, chaos.rng.choice((0.1, 0.3, 1, 3)))
        chaos.survived[fault.__name__] += 1
        time.sleep(chaos.rng.uniform(3, 8))
        expect(len(chaos.cluster.live()) == NODES, "a node has ended")
    return local + sum(map(local_reads, chaos.cluster.nodes))


def run(chaos, seconds, cache):
    cluster, stop = chaos.cluster, threading.Event()
    versions = Path(cluster.path("versions"))
    versions.write_bytes(bytes(4096))
    start(cluster, chaos.network, versions, cache)
    operator = threading.Thread(target=chaos.move_shards, args=(stop,))
    operator.start()
    try:
        local = break_nodes(chaos, seconds)
        violations, reads, writes, hits = struct.unpack_from("4Q", versions.read_bytes())
    finally:
        stop.set()
        operator.join()
    cluster.wait_healthy(HEALTHY_WITHIN)
    print(f"{chaos.survived.total()} faults, {chaos.moves()['done']} moves and splits done, "
          f"{len(cluster.shards())} shards, {writes} writes, {reads} reads, "
          f"{local / reads:.0%} local, {hits / reads:.0%} cached, {violations} violations")
    expect(violations == 0 and writes > 0, "the reads are not linearizable")
    expect(cache or seconds < 60 or 2 * local > reads, "most reads were not local")
    expect(not cache or hits > 0, "no read came from a cache")


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--build", required=True, help="folder with decree-checked-node")
    parser.add_argument("--minutes", type=float, default=1)
    parser.add_argument("--cache", action="store_true", help="read through caches")
    options = parser.parse_args()
    if not allowed():
        print("not run: network namespaces need root")
        return 77  # for ctest: skipped
    build = os.path.abspath(options.build)
    program = [os.path.join(build, "decree-checked-node")]
    with Network(range(1, NODES + 1)) as network, Cluster(build, decreed=program) as cluster:
        chaos = Chaos(cluster, network, random.Random())
        try:
            run(chaos, 60 * options.minutes, options.cache)
        except Failure as failure:
            print(f"FAILED: {failure}")
            describe(chaos)
            return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
