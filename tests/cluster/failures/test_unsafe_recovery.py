"""Two of three nodes are lost for good, the placement group's majority with them: what is left goes
on by `decreed --recover`, and new nodes make it whole again."""
import itertools
import json
import os
import shutil
import subprocess

from bank_probe import expect_no_transaction_left, fence_state, prepare
from harness import expect, wait_until
from load import kv

SHARDS = 8
KEYS = 40


def _recover(node, *flags):
    if "--left" not in flags:
        flags += ("--left", str(node.id))
    return subprocess.run([*node.command(), "--recover", *flags], stdin=subprocess.DEVNULL,
                          capture_output=True, text=True, timeout=60, check=False)


def _fill(node, begin, end):
    for i in range(begin, end):
        answer = node.call("PUT", f"/v1/kv/k{i}", b"v%d" % i)
        expect(answer.status in (200, 201), f"put: {answer}")


def test_what_is_left_of_a_cluster_goes_on_alone(cluster):
    left, *lost = cluster.of(3, SHARDS)
    _fill(left, 0, KEYS)
    gone = ",".join(str(node.id) for node in lost)
    running = _recover(left, "all", "--lost", gone)
    expect(running.returncode == 1 and "in use" in running.stderr, f"a node runs: {running}")
    for node in lost:
        node.kill()
        shutil.rmtree(node.folder)
        cluster.nodes.remove(node)
    left.kill()

    unnamed = _recover(left, "all")
    expect(unnamed.returncode == 2 and "--lost" in unnamed.stderr, f"who is lost? {unnamed}")
    some = _recover(left, "all", "--lost", str(lost[0].id), "--accept-loss")
    expect(some.returncode == 1 and "(survey) of node" in some.stderr, f"one more is left: {some}")
    asked = _recover(left, "all", "--lost", gone)
    expect(asked.returncode == 0 and "WARNING" in asked.stdout, f"it warns first: {asked}")
    expect("Nothing was changed" in asked.stdout, f"it says that it did nothing: {asked.stdout}")
    for line in ("the placement group drops its voters on node",
                 "shard 7 drops its voters on node"):
        expect(line in asked.stdout, f"{line!r} is missing: {asked.stdout}")
    done = _recover(left, "all", "--lost", gone, "--accept-loss")
    expect(done.returncode == 0 and "Done" in done.stdout, f"it is done: {done}")
    again = _recover(left, "all", "--lost", gone, "--accept-loss")
    expect(again.returncode == 1, f"there is nobody left to give up: {again}")

    left.start()
    wait_until("all that was acknowledged is served", lambda: all(
        left.call("GET", f"/v1/kv/k{i}").body == b"v%d" % i for i in range(KEYS)), 60)
    _fill(left, KEYS, 2 * KEYS)
    wait_until("the decree log says what was given up", lambda: SHARDS + 1 == sum(
        decree["kind"] == "shard_recovered" and decree["outcome"] == "ok"
        for decree in left.get_json("/v1/admin/decrees")["decrees"]), 30)

    for _ in lost:
        cluster.join()
    cluster.wait_healthy(120)
    for shard in cluster.shards():
        expect(len(shard["replicas"]) == 3, f"three copies again: {shard}")
    cluster.expect_equal_replicas()


def _lock_a_key(cluster, shard, home, lifetime_ms):
    node = cluster.live()[0]
    key = next(key for key in (f"k{i}" for i in itertools.count())
               if node.call("GET", kv(key) + "?timeout=9s").headers["Decree-Shard"] == str(shard))
    expect(node.call("PUT", kv(key), b"before").status == 201, "a new key")
    prepare(cluster, shard, key, home, lifetime_ms)
    return key


def _expect_released(cluster, node, shard, key):
    node.start()
    wait_until("the lock is released", lambda: fence_state(cluster, shard).intents == 0, 60)
    expect(node.call("GET", kv(key)).body == b"before", "the transaction is aborted")


def test_locks_are_listed_and_released_when_their_home_has_lost_its_majority(cluster):
    left, first, second = cluster.of(3, 2)
    first.terminate()  # so that the survivor takes part in the prepare
    key = _lock_a_key(cluster, 0, home=1, lifetime_ms=5000)
    second.kill()
    left.kill()
    done = _recover(left, "all", "--lost", f"{first.id},{second.id}", "--accept-loss")
    expect(done.returncode == 0 and "Atomicity may be lost" in done.stdout, f"{done}")
    expect(f"\n  {key} in shard 0; home: shard 1\n" in done.stdout, done.stdout)
    _expect_released(cluster, left, 0, key)
    expect_no_transaction_left(cluster, 2)


def test_locks_are_released_when_their_home_has_lost_every_replica(cluster):
    left = cluster.first(4, "--replicas", "1")
    lost = cluster.join()

    def shards_of(node):
        return [shard["id"] for shard in cluster.shards()
                if [replica["node"] for replica in shard["replicas"]] == [node.id]]
    wait_until("the shards are spread", lambda: shards_of(lost), 60)
    left.set(rebalance="off")
    cluster.wait_healthy()
    shard, home = shards_of(left)[0], shards_of(lost)[0]
    key = _lock_a_key(cluster, shard, home, lifetime_ms=3_600_000)
    expect(left.terminate() == 0, "it stops cleanly")
    lost.kill()
    record = os.path.join(left.folder, "ORPHANED_LOCKS")
    for flags in ((), ("--accept-loss",)):
        expect(not os.path.exists(record), "a report changes nothing")
        done = _recover(left, "all", "--lost", str(lost.id), *flags)
        expect(f"{key} in shard {shard}; home: shard {home}, which has no surviving" in done.stdout,
               f"{done}")
    _expect_released(cluster, left, shard, key)
    wait_until("the record is removed", lambda: not os.path.exists(record), 10)


def _pair_to_lose(cluster, shards):
    """Two nodes that are the majority of some shards and not of the placement group."""
    placement = cluster.nodes[0].get_json("/v1/admin/shards/placement")
    voters = {replica["node"] for replica in placement["replicas"]}
    pairs = [pair for pair in itertools.combinations(cluster.nodes, 2)
             if len(voters & {node.id for node in pair}) < 2]
    held = [{replica["node"] for replica in shard["replicas"]} for shard in shards]
    lost = max(pairs, key=lambda pair: sum({node.id for node in pair} <= nodes for nodes in held))
    dead = [shard for shard, nodes in zip(shards, held) if {node.id for node in lost} <= nodes]
    expect(dead, f"no shard has its majority there: {held}")
    return lost, dead


def test_shards_that_lost_their_majority_go_on_beside_the_others(cluster):
    """The placement group lives; one of the dead shards was on its way to another node."""
    nodes = cluster.of(5, 16)
    _fill(nodes[0], 0, KEYS)
    nodes[0].set(rebalance="off", dead_node_delay_s=1)
    cluster.wait_healthy()
    lost, dead = _pair_to_lose(cluster, cluster.shards())
    left = [node for node in nodes if node not in lost]
    gone = ",".join(str(node.id) for node in lost)
    nodes[0].set(move_rate_bytes_per_s=1024)
    held = {replica["node"] for replica in dead[0]["replicas"]}
    target = next(node for node in left if node.id not in held)
    last = next(node for node in left if node.id in held)
    move = nodes[0].call("POST", "/v1/admin/moves", json.dumps(
        {"shard": dead[0]["id"], "from": last.id, "to": target.id}).encode())
    expect(move.status == 202, f"{move}")
    stage = nodes[0].get_json(f"/v1/admin/moves/{move.json()['id']}")["stage"]
    expect(stage not in ("done", "rolled_back"), "the move was over too soon")
    for node in nodes:
        node.kill()
    for node in lost:
        shutil.rmtree(node.folder)
        cluster.nodes.remove(node)
    question = ("all", "--lost", gone, "--surveys", cluster.path("surveys"),
                "--left", ",".join(str(node.id) for node in left))
    for node in left[:-1]:
        early = _recover(node, *question, "--accept-loss")
        expect(early.returncode == 1 and f"node {left[-1].id}" in early.stderr, f"{early}")
    _recover(left[-1], *question)
    alone = 0
    for node in left:
        done = _recover(node, *question, "--accept-loss")
        alone += done.stdout.count(" drops its voters on ")
        expect("placement" not in done.stdout, f"it has its majority: {done.stdout}")
    changed = _recover(last, *question)
    expect(changed.returncode == 1 and "new --surveys directory" in changed.stderr, f"{changed}")
    expect(alone == len(dead), f"{alone} shards go on alone, of {len(dead)}")
    for node in left:
        node.spawn()
    for node in left:
        node.await_ports()
    left[0].set(move_rate_bytes_per_s=1 << 30)
    cluster.wait_healthy(120)
    for i in range(KEYS):
        answer = left[i % 3].call("GET", f"/v1/kv/k{i}")
        expect(answer.body == b"v%d" % i, f"k{i}: {answer}")
    told = {decree["shard"] for decree in left[0].get_json("/v1/admin/decrees")["decrees"]
            if decree["kind"] == "shard_recovered"}
    expect(told == {shard["id"] for shard in dead}, f"the decree log names {told}")
    cluster.expect_equal_replicas()


def test_recovery_finds_no_fault_where_there_is_none(cluster):
    node = cluster.of(1, 1)[0]
    node.terminate()
    alone = _recover(node, "all", "--lost", "2", "--accept-loss")
    expect(alone.returncode == 1 and "nothing to recover on this node" in alone.stderr, f"{alone}")
    for wrong in ("7x", "-1"):
        told = _recover(node, wrong, "--lost", "2")
        expect(told.returncode == 2, f"{wrong}: {told}")
    shutil.rmtree(node.folder)
    empty = _recover(node, "all", "--lost", "2")
    expect(empty.returncode == 1 and not os.path.exists(node.folder), f"nothing is made: {empty}")
