"""Snapshots can be listed and released while nodes of the release hold parts of them."""
import json

import release
from credentials import bearer, with_tls
from harness import Skipped, expect, wait_until
from release import run_cli


def _take(node, headers=None):
    answer = node.call("POST", "/v1/snapshots?ttl=1h&timeout=60s", b"", headers, 70)
    expect(answer.status == 201, f"{answer}")
    return answer.json()["id"]


def _start_with_the_release(cluster):
    if release.LEVEL != 6:
        raise Skipped("only release 0.6.0 has snapshots that it cannot list")
    release.start_nodes_with(cluster, release.DAEMON)


def _upgrade(cluster, node):
    expect(node.terminate() == 0, "it did not stop cleanly")
    node.program = cluster.program("decreed")
    node.start()


def _lead(cluster, leaders):
    def are_placed():
        for shard, node in leaders.items():
            cluster.cli("shard", "transfer-leader", str(shard), "--to", str(node.id))
        return all(json.loads(run_cli(cluster, "-o", "json", "shard", "show", shard))["leader"] ==
                   node.id for shard, node in leaders.items())

    wait_until("the leaders are placed", are_placed, 60, every=0.5)


def test_a_released_node_holds_a_part(cluster):
    _start_with_the_release(cluster)
    old, other, new = cluster.of(3, 2)
    old.set(rebalance="off")
    done = cluster.cli("snapshot", "list")
    expect(done.returncode == 1 and b"upgrade the nodes" in done.stderr, f"{done}")
    _upgrade(cluster, new)
    cluster.wait_healthy()
    _lead(cluster, {0: old, 1: new, "placement": old})
    by_old = _take(old)
    _lead(cluster, {0: new, 1: old})
    by_new = _take(old)
    for node in cluster.nodes:
        listed = json.loads(run_cli(cluster, "-o", "json", "snapshot", "list", node=node))
        expect([(one["id"], one["nodes"]) for one in listed["snapshots"]] ==
               [(None, [old.id, new.id]), (by_new, [old.id, new.id])], f"{listed}")
        expect([one["node"] for one in listed["unanswered"]] == [old.id, other.id], f"{listed}")
    scans = [f"/v1/kv?snapshot={snapshot}" for snapshot in (by_old, by_new)]
    expect(all(old.call("GET", scan).status == 200 for scan in scans), "they cannot be read")
    run_cli(cluster, "snapshot", "release", "--all", node=old)
    for node in (old, new):
        wait_until("it holds none",
                   lambda: b"\ndecree_read_snapshots 0\n" in node.call("GET", "/metrics").body, 30)


def test_a_released_node_passes_no_ids_on(cluster):
    """It does not tell the placement leader whose request it forwards."""
    _start_with_the_release(cluster)
    with_tls(cluster, 3)
    cluster.wait_healthy()
    old, _, new = cluster.nodes
    old.set(rebalance="off")
    reader = run_cli(cluster, "token", "add", "reader", "--role", "read").decode().strip()
    _upgrade(cluster, new)
    cluster.wait_healthy()
    _lead(cluster, {0: new, "placement": new})
    snapshot = _take(new)
    answer = old.call("GET", "/v1/admin/snapshots", headers=bearer(reader))
    expect([one["id"] for one in answer.json()["snapshots"]] == [None], f"{answer}")
    expect(snapshot.encode() in run_cli(cluster, "snapshot", "list", node=new), "for an admin")
