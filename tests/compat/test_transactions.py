"""Transactions run in a partly upgraded cluster, and the released CLI works beside them."""
import concurrent.futures
import json
import threading

import release
from batches import KEYS, op, puts, results, scan
from harness import expect, wait_until
from release import run_cli


def _expect_executed(cluster):
    results(cluster.nodes[0], puts("0"))
    for node in cluster.nodes:
        results(node, [op("add", key, delta=1) for key in KEYS])
    for node in cluster.nodes:
        values = [item["value"] for item in scan(node)["items"]]
        expect(values == ["3"] * len(KEYS), f"node {node.number} returned {values}")


def test_a_mixed_cluster_runs_transactions(cluster):
    release.start_nodes_with(cluster, release.DAEMON)
    old, *upgraded = cluster.of(3, 8)
    for node in upgraded:
        expect(node.terminate() == 0, "the node did not stop cleanly")
        node.program = cluster.program("decreed")
        release.expect_running(node.start(), node.program)
        cluster.wait_healthy()
    for leader in (old, upgraded[1]):
        def leads_all():
            others = [shard["id"] for shard in cluster.shards() if shard["leader"] != leader.id]
            for shard in others:
                cluster.cli("shard", "transfer-leader", str(shard), "--to", str(leader.id))
            return not others
        old.set(rebalance="off")
        wait_until(f"node {leader.number} leads every shard", leads_all, 60)
        _expect_executed(cluster)
    cluster.expect_equal_replicas()


def test_the_released_cli_works_on_keys_that_transactions_lock(cluster):
    def old(*arguments, **options):
        return run_cli(cluster, *arguments, program=release.CLI, **options)

    node = cluster.of(3, 4)[0]
    results(node, puts("0"))
    stop = threading.Event()

    def increment():
        rounds = 0
        while not stop.is_set():
            results(node, [op("add", key, delta=1) for key in KEYS])
            rounds += 1
        return rounds

    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        adder = pool.submit(increment)
        try:
            for key in KEYS[:6]:
                old("put", key, "1000000")
                expect(int(old("get", key)) >= 1000000, "a transaction overwrote a put")
                old("batch", "-", stdin=json.dumps(puts("0", [key])[0]).encode())
                expect(old("scan", "--keys-only").decode().split() == KEYS, "the scan")
        finally:
            stop.set()
        rounds = adder.result()
    expect(rounds > 0 and {int(old("get", key)) for key in KEYS[6:]} == {rounds}, "lost adds")
    old("check")
