"""Damaged, short and missing table and blob files are repaired in place."""
import json
import os
import random
from pathlib import Path

from harness import expect, wait_until
from scenario import SLOW_ELECTIONS, put

GROUP = "hurt"


def _flip(file, from_end=None):
    size = file.stat().st_size
    with file.open("r+b") as opened:
        opened.seek(size - from_end if from_end else size // 3)
        byte = opened.read(1)[0]
        opened.seek(-1, os.SEEK_CUR)
        opened.write(bytes([byte ^ 1]))


def _shorten(file):
    os.truncate(file, file.stat().st_size // 4)


def _largest(node, shard, suffix):
    return max(Path(node.folder).glob(f"rows/{shard}-*/*.{suffix}"), key=os.path.getsize)


def _put_all(node, count):
    values = {f"k{i}": random.randbytes(32 << 10 if i % 4 == 0 else 900) for i in range(count)}
    for key, value in values.items():
        answer = node.call("PUT", f"/v1/kv/{key}?timeout=20s", value, timeout=25)
        expect(answer.status in (200, 201), f"put {key}: {answer}")
    return values


def _filled(cluster, nodes, shards):
    first = cluster.of(nodes, shards, *SLOW_ELECTIONS)[0]
    values = _put_all(first, 60 * shards)
    cluster.cli("compact").check_returncode()
    return values


def _expect_values(nodes, values):
    for node in nodes:
        for key, value in values.items():
            answer = node.call("GET", f"/v1/kv/{key}?timeout=20s", timeout=25)
            expect(answer.body == value, f"get {key}: {answer}")


def _await_repairs(cluster, nodes, count):
    line = f"\ndecree_repaired_replicas_total {count}\n".encode()
    wait_until("the repairs", lambda: all(
        line in node.call("GET", "/metrics").body for node in nodes), 60)
    cluster.expect_equal_replicas()


def test_a_flipped_bit_on_each_node_fails_no_request(cluster):
    values = _filled(cluster, 3, 4)
    cluster.nodes[0].set(rebalance="off")
    for shard, (node, suffix) in enumerate(zip(cluster.nodes, ("sst", "blob", "sst"))):
        _flip(_largest(node, shard, suffix))
        cluster.cli("shard", "transfer-leader", str(shard), "--to", str(node.id))
    exported = cluster.cli("--timeout", "20s", "-o", "json", "export", cluster.path("all.jsonl"))
    expect(exported.stdout == b'{"written":%d}\n' % len(values), exported.stderr)
    _expect_values(cluster.nodes, _put_all(cluster.nodes[0], len(values)))
    _await_repairs(cluster, cluster.nodes, 1)


def test_a_start_finds_short_and_missing_files(cluster):
    values = _filled(cluster, 3, 4)
    node = cluster.nodes[2]
    node.terminate()
    for shard in range(4):
        (_shorten, os.remove)[shard % 2](_largest(node, shard, ("sst", "blob")[shard // 2]))
    node.start()
    _expect_values(cluster.nodes, values)
    _await_repairs(cluster, [node], 4)


def test_a_compaction_finds_the_damage(cluster):
    _filled(cluster, 3, 1)
    _flip(_largest(cluster.nodes[2], 0, "sst"))
    cluster.cli("compact")
    _await_repairs(cluster, cluster.nodes[2:], 1)


def _open_table(cluster):
    """A single node's table, which its next compaction reads."""
    node = cluster.first(1)
    lines = "".join(f"k{i}\t{random.randbytes(500).hex()}\n" for i in range(3000))
    for _ in range(2):
        cluster.cli("import", "--format", "tsv", "-", stdin=lines.encode()).check_returncode()
        cluster.cli("compact").check_returncode()
    table = _largest(node, 0, "sst")
    put(node, "k1", b"new")
    return node, table


def test_a_check_fails_after_a_compaction_met_damage_outside_the_rows(cluster):
    node, table = _open_table(cluster)
    node.terminate()
    node.start()
    cluster.expect_equal_replicas()
    _flip(table, from_end=72)  # the index of its metadata, which an open table no longer needs
    expect(cluster.cli("compact").returncode == 1, "the compaction does not notice")
    checked = cluster.cli("check")
    expect(checked.returncode == 1 and str(table).encode() in checked.stderr, checked)


def test_a_table_that_is_cut_while_it_is_open_stops_no_node(cluster):
    node, table = _open_table(cluster)
    os.truncate(table, table.stat().st_size * 3 // 4 + 1)
    compacted = cluster.cli("compact")
    expect(compacted.returncode == 1 and node.alive(), compacted)
    wait_until("the log names the table", lambda: str(table) in node.log(), 30)


def test_the_only_copy_keeps_serving_its_other_keys(cluster):
    values = _filled(cluster, 1, 1)
    node = cluster.nodes[0]
    node.terminate()
    blob = _largest(node, 0, "blob")
    _flip(blob)
    node.start()
    lost = [key for key in values if node.call("GET", f"/v1/kv/{key}").status != 200]
    expect(len(lost) == 1, lost)
    failed = node.call("GET", f"/v1/kv/{lost[0]}")
    expect(str(blob).encode() in failed.body, failed.body)
    refused = node.call("PUT", f"/v1/kv/{lost[0]}", b"new")
    expect(refused.status == 503 and str(blob).encode() in refused.body, refused.body)
    del values[lost[0]]
    _expect_values(cluster.nodes, values)
    checked = cluster.cli("check")
    expect(checked.returncode == 1 and b"damaged files: node 1" in checked.stderr, checked)
    wait_until("the alarm", lambda: b"damaged files of shard 0" in cluster.cli("status").stdout, 30)
    for command in (("backup", cluster.path("backup")), ("compact",)):
        done = cluster.cli(*command)
        expect(done.returncode == 1 and str(blob).encode() in done.stderr, done)


def test_a_replica_without_room_for_its_repair_stays_open(cluster):
    values = _filled(cluster, 3, 1)
    node = cluster.nodes[2]
    node.terminate()
    _flip(_largest(node, 0, "blob"))
    node.environment = {"LD_PRELOAD": cluster.program("tests/cluster/libmock_space.so"),
                        "DECREE_MOCK_FREE_GB": "4"}
    node.start()
    cluster.cli("check")
    wait_until("the alarm", lambda: b"no room for the snapshot" in cluster.cli("status").stdout, 60)
    expect("has no room for a second copy" in node.log(9000), node.log(9000))
    cluster.nodes[1].kill()
    _expect_values(cluster.nodes[::2], values)


def _one_table(cluster, nodes, shards=1):
    """Rows that fill many blocks of one table in each replica."""
    first = cluster.of(nodes, shards, *SLOW_ELECTIONS)[0]
    first.set(rebalance="off")
    wait_until("each node has the rows", lambda: all(
        len(shard["replicas"]) == nodes for shard in cluster.shards()) and cluster.healthy(), 60)
    values = {f"k{i:03}": random.randbytes(1000) for i in range(100 * shards)}
    for key, value in values.items():
        put(first, key, value)
    cluster.cli("compact").check_returncode()
    return values


def _put_missed(node, values):
    for i in range(5):
        values[f"missed{i}"] = b"acknowledged"
        put(node, f"missed{i}", b"acknowledged")


def _leader_first(cluster):
    leader = cluster.shards()[0]["leader"]
    return sorted(cluster.nodes, key=lambda node: node.id != leader)


def test_a_voter_that_cannot_apply_is_repaired_from_a_learner_that_is_behind(cluster):
    values = _one_table(cluster, 2)
    voter, learner = _leader_first(cluster)
    learner.terminate()
    _put_missed(voter, values)
    voter.terminate()
    _flip(_largest(voter, 0, "sst"))
    voter.start()
    touches = json.dumps({"ops": [{"op": "touch", "key": key, "ttl": "1h"} for key in values]})
    wait_until("the apply fails", lambda: voter.call(
        "POST", "/v1/batch?timeout=1s", touches) and "is damaged" in voter.log(9000), 60)
    learner.start()
    _await_repairs(cluster, [voter], 1)
    _expect_values(cluster.nodes, values)


def test_two_voters_are_repaired_from_one_that_is_behind(cluster):
    values = _one_table(cluster, 3)
    *damaged, behind = _leader_first(cluster)
    behind.terminate()
    _put_missed(damaged[0], values)
    for node in damaged:
        node.kill()
        _shorten(_largest(node, 0, "sst"))
    for node in (*damaged, behind):
        node.start()
    _await_repairs(cluster, damaged, 1)
    _expect_values(cluster.nodes, values)


def test_a_backup_warns_of_damage_and_has_it_repaired(cluster):
    values = _one_table(cluster, 3)
    # A backup prefers followers, and the leader is the one good source.
    _, *followers = _leader_first(cluster)
    for node in followers:
        _flip(_largest(node, 0, "sst"))
    done = cluster.cli("backup", cluster.path("backup"), seconds=120)
    expect(done.returncode == 0, done)
    named = [node for node in followers
             if f"node {node.id} has damaged files of shard 0;".encode() in done.stderr]
    expect(named, done.stderr)
    wait_until("the repairs", lambda: all("was repaired" in node.log(9000) for node in named), 60)
    verified = cluster.cli("backup", "verify", cluster.path("backup"))
    expect(f"{len(values)} records".encode() in verified.stdout, verified)
