"""Scenarios of docs/testing.md with real processes: moves whose nodes die, stop, hear old orders or
were cut off, and many moves at once."""
import json
import os
import re
import signal
import time

from harness import Failure, expect, wait_until
from load import Load, keys_of_every_shard, kv
from machines import hurtable, set_faults
from peer import Peer
from scenario import (SLOW_ELECTIONS, Reader, cut_network, expect_no_stale_read, formed, leader_of,
                      put, takes_over)

GROUP = "hurt"
MIB = 1 << 20
STAGES = {"intent", "add_learner", "snapshot", "catch_up", "verify", "seal", "activate", "publish",
          "clean_up"}
SLOW_SYNCS = {"sync_delay_us": 100_000}  # nothing is over before it was seen
ENDS = ("done", "rolled_back")
IMPOSSIBLE = 12  # result.h


def _with_a_fourth(cluster, *flags):
    """Three nodes that hold one shard of some MiB, and one that holds nothing."""
    nodes = list(formed(cluster, 3, 1, *flags))
    nodes[0].set(repair="off")
    for i in range(16):
        put(nodes[0], f"filling/{i}", os.urandom(MIB // 2))
    return nodes, cluster.join(*flags)


def _start_move(asked, source, target, shard=0):
    """Where its state is found."""
    body = json.dumps({"shard": shard, "from": source.id, "to": target.id}).encode()
    answer = asked.call("POST", "/v1/admin/moves?timeout=20s", body, timeout=25)
    expect(answer.status == 202, f"a move is accepted: {answer}")
    return answer.headers["Location"]


def _stage(asked, move):
    return asked.get_json(move, 30)["stage"]


def _rows(node):
    """Replicas of shard 0 on its disk."""
    return {int(name[2:]) for name in os.listdir(os.path.join(node.folder, "rows"))
            if re.fullmatch(r"0-\d+", name)}


def _dies(node):
    """And comes back, with a disk as slow as before."""
    node.kill()
    set_faults(node)
    node.start()
    set_faults(node, **SLOW_SYNCS)


def test_scenario_34_the_leader_dies_at_each_stage_of_a_move(cluster):
    """While it comes back the move goes on, so not all stages are met in one."""
    hurtable(cluster)
    _, free = _with_a_fourth(cluster)
    for node in cluster.nodes:
        set_faults(node, **SLOW_SYNCS)
    met = set()
    stage = ""
    with Load(cluster, threads=2) as load:
        for _ in range(9):
            source = leader_of(cluster, free)[0]
            stage = _kill_at_each_stage(cluster, _start_move(free, source, free), met)
            free = source if stage == "done" else free
            if met == STAGES and stage == "done":
                break
    expect(met == STAGES, f"only {met}")
    expect(stage == "done", f"the last one ended as {stage}")
    load.expect_all_read_back()
    cluster.expect_equal_replicas()


def _kill_at_each_stage(cluster, move, met):
    """The shard's leader, whoever that is by then. Returns how the move ended."""
    leader, others = leader_of(cluster, cluster.nodes[0])
    while (stage := _stage(others[0], move)) not in ENDS:
        if stage not in met:
            met.add(stage)
            _dies(leader)
            leader, others = leader_of(cluster, cluster.nodes[0])
    return stage


def test_scenario_15_the_target_dies_while_it_installs_a_snapshot(cluster):
    """First when nothing is decided yet, then between the old rows and the new ones."""
    hurtable(cluster)
    nodes, target = _with_a_fourth(cluster)
    nodes[0].set(move_rate_bytes_per_s=4 * MIB)
    set_faults(target, **SLOW_SYNCS)
    move = _start_move(nodes[0], nodes[2], target)
    wait_until("rows arrive", lambda: nodes[0].get_json(move)["bytes_done"] > MIB, 30, every=0.01)
    _dies(target)
    rows = os.path.join(target.folder, "rows")
    wait_until("the new rows are complete",
               lambda: any(name.endswith(".new") for name in os.listdir(rows)), 60, every=0.001)
    _dies(target)
    wait_until("the move is done", lambda: _stage(nodes[0], move) == "done", 60)
    for i in range(16):
        expect(len(target.call("GET", kv(f"filling/{i}")).body) == MIB // 2, f"row {i}")
    cluster.expect_equal_replicas()


def test_scenario_43_a_stale_placement_leader_changes_nothing(cluster):
    """It stops while it drives a move, another one ends that, and it goes on where it was."""
    nodes, target = _with_a_fourth(cluster)
    nodes[0].set(move_rate_bytes_per_s=2 * MIB)
    stale = next(node for node in nodes if node.id == _leads_placement(nodes[0]))
    other = next(node for node in nodes if node is not stale)
    move = _start_move(other, stale, target)
    wait_until("rows travel", lambda: other.get_json(move)["bytes_done"] > 0, 30)
    stale.process.send_signal(signal.SIGSTOP)
    wait_until("another one leads", lambda: _leads_placement(other) not in (None, stale.id), 30)
    other.set(move_rate_bytes_per_s=64 * MIB)
    wait_until("the move is done", lambda: _stage(other, move) == "done", 60)
    before = _placement(other)
    stale.process.send_signal(signal.SIGCONT)
    wait_until("it knows who leads now",
               lambda: _leads_placement(stale) not in (None, stale.id), 20)
    wait_until("it gives up its copy", lambda: not _rows(stale), 20)
    # A comparison leaves out a node that is not reported to be up yet.
    wait_until("it is up", lambda: other.get_json("/v1/admin/cluster")["nodes_up"] == 4, 30)
    expect(_placement(other) == before, f"{_placement(other)}, and before {before}")
    cluster.expect_equal_replicas()


def _leads_placement(asked):
    return asked.get_json("/v1/admin/cluster", 30)["leader"]


def _placement(asked):
    """Who holds the shard, and what was decreed about it."""
    shard = asked.get_json("/v1/admin/shards/0")
    decrees = asked.get_json("/v1/admin/decrees")["decrees"]
    return (shard["epoch"], sorted(replica["replica"] for replica in shard["replicas"]),
            [(decree["kind"], decree["reason"]) for decree in decrees if decree["shard"] == 0])


def test_scenario_37_a_removed_replica_cannot_win(cluster):
    """It was cut off, and hears one of its old companions again when their leader is away: two of
    the three that it knows."""
    with cut_network(cluster, 4) as network:
        nodes, target = _with_a_fourth(cluster)
        put(nodes[0], "k", "old")
        leader = leader_of(cluster, nodes[0])[0]
        removed, other = (node for node in nodes if node is not leader)
        for node in (leader, other, target):
            network.separate(removed, node)
        # A move that is sent to a placement leader which was just cut off has an unknown outcome.
        wait_until("the placement leader is not the node that is cut off",
                   lambda: other.get_json("/v1/admin/cluster")["leader"] != removed.id, 30,
                   retry_on=(Failure,))
        reader = Reader(removed, "k")
        move = _start_move(other, removed, target)
        wait_until("it is replaced", lambda: _stage(other, move) == "done", 60)
        put(other, "k", "new")
        written = time.monotonic()
        leader.process.send_signal(signal.SIGSTOP)
        network.heal()
        for node in (leader, target):
            network.separate(removed, node)
        put(other, "on", "and on")
        expect(leader_of(cluster, other)[0] in (other, target), "it won")
        expect_no_stale_read(reader.stop(), written, b"new", "a removed replica")
        leader.process.send_signal(signal.SIGCONT)
        network.heal()
        wait_until("it gives up its copy", lambda: not _rows(removed), 30)
        cluster.expect_equal_replicas()


def test_scenario_38_39_late_orders_bring_nothing_back(cluster):
    """For a learner that was destroyed before it had any rows: when its node holds nothing, and
    when it holds a newer replica."""
    nodes, target = _with_a_fourth(cluster)
    nodes[0].set(move_rate_bytes_per_s=MIB)
    move = _start_move(nodes[0], nodes[2], target)
    replica, = wait_until("the learner is created", lambda: _rows(target), 30)
    expect(nodes[0].call("DELETE", move).status == 200, "it is cancelled")
    wait_until("it is rolled back", lambda: _stage(nodes[0], move) == "rolled_back", 30)
    wait_until("the learner is destroyed", lambda: not _rows(target), 10)
    _say_again(nodes[0], target, replica, move)
    expect(not _rows(target), f"it came back: {_rows(target)}")

    nodes[0].set(move_rate_bytes_per_s=64 * MIB)
    move = _start_move(nodes[0], nodes[2], target)
    wait_until("the next one comes", lambda: _stage(nodes[0], move) == "done", 60)
    newer = _rows(target)
    _say_again(nodes[0], target, replica, move)
    expect(_rows(target) == newer and min(newer) > replica, f"{_rows(target)}, not {newer}")
    cluster.expect_equal_replicas()


def _say_again(sender, target, replica, move):
    """What a node of the cluster may have said of this replica, and the network kept."""
    facts = sender.get_json("/v1/admin/cluster")
    held = sender.get_json("/v1/admin/shards/0")["replicas"]
    own = next(place["replica"] for place in held if place["node"] == sender.id)
    with open(os.path.join(target.folder, "IDENTITY"), encoding="utf-8") as f:
        disk = int(re.search(r"(?m)^incarnation (\w+)$", f.read()).group(1), 16)
    number = int(move.rsplit("/", 1)[1])
    with Peer(target, int(facts["cluster_id"], 16), sender.id) as peer:
        peer.prepare(0, own, replica, target.id, 1000)
        code = peer.create_replica(0, replica, disk, number)
        expect(code == IMPOSSIBLE, f"it is created again: {code}")
        peer.prepare(0, own, replica, target.id, 1001)
        code = peer.destroy_replica(0, replica, number)
        expect(code == 0, f"it is gone: {code}")


def test_scenario_50_a_flood_of_snapshots_causes_no_election(cluster):
    shards = 16
    nodes = formed(cluster, 3, shards, *SLOW_ELECTIONS)
    nodes[0].set(repair="off", moves_per_disk=shards)
    for i in range(4 * shards):
        put(nodes[0], f"filling/{i}", os.urandom(MIB // 2))
    leaders = {}
    for number, key in enumerate(keys_of_every_shard(nodes[0], shards)):
        leaders[key] = nodes[number % 2]
        wait_until("the third leads nothing", lambda: takes_over(cluster, leaders[key], key), 30)
    target = cluster.join(*SLOW_ELECTIONS)
    with Load(cluster) as load:
        moves = [_start_move(nodes[0], nodes[2], target, shard) for shard in range(shards)]
        while {_stage(nodes[0], move) for move in moves} != {"done"}:
            for key, leader in leaders.items():
                put(nodes[1], key, "on")
                now = leader_of(cluster, nodes[1], key)[0]
                expect(now is leader, f"node {now.number} took {key} from node {leader.number}")
    expect(not load.unknown, f"writes without an answer: {load.unknown[:3]}")
    load.expect_all_read_back()
