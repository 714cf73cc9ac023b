"""Copied data directories, and directories that were restored from a snapshot."""
import glob
import os
import shutil

from harness import expect, wait_until


def snapshot(cluster, node):
    """Stops the node, copies its directory and starts it again."""
    node.kill()
    copy = cluster.path(f"snapshot{node.number}")
    shutil.copytree(node.folder, copy)
    node.start()
    return copy


def restore(node, copy):
    node.kill()
    shutil.rmtree(node.folder)
    os.rename(copy, node.folder)


def put(node, key, value):
    wait_until(f"{key} is written",
               lambda: node.call("PUT", f"/v1/kv/{key}", value).status in (200, 201), 30)


def status(node):
    return node.get_json("/v1/admin/cluster", seconds=30)


def replica_on(cluster, node):
    return max(r["replica"] for r in cluster.shards()[0]["replicas"] if r["node"] == node.id)


def address_of(cluster, node):
    nodes = cluster.nodes[0].get_json("/v1/admin/nodes", seconds=30)["nodes"]
    return next(known["rpc"] for known in nodes if known["id"] == node.id)


def test_a_copy_is_refused_and_a_new_address_is_not(cluster):
    third = cluster.of(3, 1)[2]
    address = f"127.0.0.1:{third.rpc}"
    copy = cluster.new_node()
    os.rename(snapshot(cluster, third), copy.folder)
    copy.spawn()
    expect(copy.ended(20) == 1, f"exit status of the copy: {copy.log()}")
    expect(f"node {third.id} is already running at {address}" in copy.log(), copy.log())
    expect(address_of(cluster, third) == address, "the first keeps its address")

    third.kill()
    third.rpc = third.http = 0
    third.start()
    wait_until("the new address is registered",
               lambda: address_of(cluster, third) == f"127.0.0.1:{third.rpc}", 30)


def test_a_restored_node_is_replaced(cluster):
    first, _, third = cluster.of(3, 1)
    old = replica_on(cluster, third)
    copy = snapshot(cluster, third)
    put(first, "k", b"v")

    def replaced():
        return replica_on(cluster, third) > old and cluster.healthy() and \
            not status(first)["alarms"]

    # Once a new address is registered, the peers have also heard of the start.
    third.kill()
    third.rpc = third.http = 0
    third.start()
    wait_until("the new address is registered",
               lambda: address_of(cluster, third) == f"127.0.0.1:{third.rpc}", 30)
    restore(third, copy)
    third.start()
    wait_until("the restored replicas are replaced", replaced, 30)
    expect("went back in time" in third.log(20000), third.log())
    expect(third.call("GET", "/v1/kv/k").body == b"v", "the write survived")
    cluster.expect_equal_replicas()


def test_divergence_raises_an_alarm(cluster):
    """Node 3 is restored and outvotes a write together with node 2, which never saw it."""
    first, second, third = cluster.of(3, 1)
    second.kill()
    copy = snapshot(cluster, third)
    put(first, "first", b"history")
    put(first, "first", b"history")  # stores that the previous write was chosen
    first.kill()
    restore(third, copy)
    second.start()
    third.start()
    put(second, "second", b"history")
    first.start()
    before = cluster.shards()[0]["replicas"]

    def alarmed():
        return any("the replicas differ" in alarm["reason"] for alarm in status(first)["alarms"])

    wait_until("an alarm names the difference", alarmed, 30)
    expect(status(first)["shards_healthy"] == 0, "a diverged shard is not healthy")
    expect(b"the replicas differ" in cluster.cli("status").stdout, "decree status shows it")
    wait_until("the placement leader's metrics show it",
               lambda: any(b"\ndecree_shards_diverged 1\n" in node.call("GET", "/metrics").body
                           for node in cluster.nodes), 30)
    after = cluster.shards()[0]["replicas"]
    expect([r["replica"] for r in after] == [r["replica"] for r in before], "nothing is replaced")


def test_bit_rot_is_found_in_the_background(cluster):
    node = cluster.first(1)
    for key in range(6):  # enough for a flush
        put(node, f"k{key}", os.urandom(1 << 20))
    tables = f"{node.folder}/rows/0-*/*.sst"
    wait_until("the rows are flushed", lambda: glob.glob(tables), 30)
    node.terminate()
    table = max(glob.glob(f"{node.folder}/rows/0-*/*.blob"), key=os.path.getsize)
    with open(table, "r+b") as file:
        file.seek(os.path.getsize(table) // 2)
        file.write(b"bit rot")
    node.environment["DECREE_COMPARE_EVERY_S"] = "1"
    node.start()
    wait_until("an alarm names the damage",
               lambda: any("damaged" in alarm["reason"] for alarm in status(node)["alarms"]), 30)
    expect(os.path.exists(table), "nothing is discarded")
