"""What an operator does and meets while clients go on: restarts one node after the other, as for an
upgrade, and the loss of a majority."""
import os
import signal

from harness import expect, wait_until
from load import Load

SHARDS = 8


def test_a_rolling_restart_under_load_fails_no_request(cluster):
    nodes = cluster.of(3, SHARDS)
    with Load(cluster) as load:
        for node in nodes:
            os.kill(node.process.pid, signal.SIGTERM)  # no client knows of it
            status = node.ended()
            expect(status == 0, f"node {node.number} ends with {status}: {node.log()}")
            node.start()
            cluster.wait_healthy()
            wait_until("the node has caught up",
                       lambda n=node: n.call("GET", "/readyz?strict=true").status == 200, 30)
            before = load.acknowledged
            wait_until("writes go on", lambda b=before: load.acknowledged > b + 100, 30)
    expect(not load.unknown, f"{len(load.unknown)} outcomes are unknown: {load.unknown[:3]}")
    load.expect_all_read_back()
    cluster.expect_equal_replicas()


def test_without_a_majority_status_says_who_answers(cluster):
    nodes = cluster.of(3, 1)
    addresses = [f"node {node.id} at 127.0.0.1:{node.rpc}" for node in nodes]
    for node in nodes[1:]:
        node.kill()
    wait_until("the node that is left knows that it leads nobody",
               lambda: cluster.cli("status").returncode == 5, 20)
    for command in (["status"], ["node", "list"]):
        told = cluster.cli(*command)
        lines = told.stderr.decode().splitlines()
        expect(f"  {addresses[0]} is reachable" in lines, f"who is there: {lines}")
        for address in addresses[1:]:
            expect(f"  {address} is unreachable" in lines, f"who is not: {lines}")
