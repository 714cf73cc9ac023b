"""Replicas that have lost rows are found by their key count, and the manual's recoveries work."""
import json
import shutil
import subprocess
from pathlib import Path

from backups import restore_backup, take_backup
from harness import expect, wait_until
from splits import RECORDS, await_sweeps, expect_records, fill, run, split


def _lose_rows(cluster, node, count, shard=0):
    """The node must be stopped. Returns the lost keys."""
    done = subprocess.run(
        [cluster.program("decree-drop-rows"), node.folder, str(shard), str(count)],
        capture_output=True, text=True, timeout=60, check=False)
    expect(done.returncode == 0, f"{done}")
    return done.stdout.split()


def _stop(nodes):
    for node in nodes:
        expect(node.terminate(60) == 0, node.log())


def _start(cluster, nodes):
    for node in nodes:
        node.spawn()
    for node in nodes:
        node.await_ports(60)
    cluster.wait_healthy()


def _has_flushed(cluster):
    """A compaction does nothing in a database that is still being created."""
    run(cluster, "compact")
    return all(sum(table.stat().st_size for table in Path(node.folder).glob("rows/0-*/*.sst"))
               > 10_000 for node in cluster.nodes)


def _damaged(cluster, lost_by_node, *flags):
    """One shard. Returns the keys that the last node lost."""
    nodes = cluster.of(len(lost_by_node), 1, *flags)
    fill(cluster)
    wait_until("the rows are in tables", lambda: _has_flushed(cluster), 60,
               retry_on=(FileNotFoundError,))
    cluster.expect_equal_replicas()
    _stop(nodes)
    lost = [_lose_rows(cluster, node, count) for node, count in zip(nodes, lost_by_node) if count]
    _start(cluster, nodes)
    return lost[-1]


def _alarms(cluster):
    alarms = cluster.live()[0].get_json("/v1/admin/cluster", 60)["alarms"]
    return " ".join(alarm["reason_text"] for alarm in alarms)


def _expect_mismatch(cluster, *texts):
    said = run(cluster, "check", status=1).stderr.decode()
    for text in texts:
        expect(text in said, f"{text!r} is not in {said!r}")
        wait_until(f"an alarm says {text!r}", lambda text=text: text in _alarms(cluster), 60)


def test_a_single_replica_raises_the_alarm_by_itself(cluster):
    _damaged(cluster, [100], "--compare-every-s", "1")
    node = cluster.nodes[0]
    numbers = "node 1 stores 2900 keys but counts 3000"
    done = run(cluster, "-o", "plain", "check", status=1)
    expect(done.stdout == b"1 of 1 shard failed the key count\n", f"{done}")
    expect(f"shard 0: the rows disagree with the key count: {numbers}" in done.stderr.decode(),
           f"{done}")
    report = json.loads(run(cluster, "-o", "json", "check", status=1).stdout)
    expect([report[name] for name in ("mismatched", "different", "uncounted")] == [1, 0, 0], report)
    shard, placement = report["shards"]
    expect(shard["equal"] and "restore a backup" in shard["key_count_mismatch"]["advice"], shard)
    expect((shard["replicas"][0]["rows"], shard["replicas"][0]["keys"]) == (2900, 3000), shard)
    expect(placement["key_count_mismatch"] is None, placement)

    # A second loss changes the numbers, which only the background comparison can have seen.
    _stop([node])
    _lose_rows(cluster, node, 1)
    node.start()
    numbers = "node 1 stores 2899 keys but counts 3000"
    wait_until("the alarm", lambda: numbers.encode() in cluster.cli("status").stdout, 60)
    expect(f"shard 0: the rows disagree with the key count: {numbers}" in node.log(9000),
           node.log(9000))


def test_equal_replicas_are_recovered_into_a_new_cluster(cluster):
    lost = _damaged(cluster, [100, 100, 100])
    _expect_mismatch(cluster, "node 3 stores 2900 keys but counts 3000", "no replica is known")
    run(cluster, "put", lost[0], RECORDS[lost[0]])
    cluster.cli("delete", lost[1])
    _expect_mismatch(cluster, "node 3 stores 2901 keys but counts 3001")

    take_backup(cluster, cluster.path("rest"))
    _stop(cluster.nodes)
    restore_backup(cluster, cluster.path("rest"), 2)
    lines = "".join(f"{key}\t{value}\n" for key, value in RECORDS.items())
    run(cluster, "import", "--if-absent", "--format", "tsv", "-", stdin=lines.encode())
    expect_records(cluster)
    cluster.expect_equal_replicas()


def _rebuild(cluster, nodes):
    _stop(nodes)
    for node in nodes:
        for directory in Path(node.folder).glob("rows/0-*"):
            shutil.move(directory, cluster.path(f"kept{node.number}"))
    _start(cluster, nodes)
    wait_until("the check passes", lambda: cluster.cli("check").returncode == 0, 90)
    wait_until("the alarm ends", lambda: "key count" not in _alarms(cluster), 60)
    expect_records(cluster)


def test_one_intact_replica_rebuilds_a_majority_that_is_wrong_alike(cluster):
    _damaged(cluster, [100, 100, 0])
    _expect_mismatch(cluster, "intact on node 3, so rebuild it on nodes 1, 2")
    _rebuild(cluster, cluster.nodes[:2])


def test_an_intact_learner_rebuilds_the_only_voter(cluster):
    _damaged(cluster, [100, 0])
    _expect_mismatch(cluster, "intact on node 2, so rebuild it on node 1")
    _rebuild(cluster, cluster.nodes[:1])


def test_a_move_keeps_the_evidence_and_a_split_ends_it(cluster):
    _damaged(cluster, [100])
    cluster.nodes[0].set(replicas=1, rebalance="off")
    cluster.join()
    run(cluster, "move", "start", "0", "--from", "1", "--to", "2", "--watch")
    _expect_mismatch(cluster, "node 2 stores 2900 keys but counts 3000")
    split(cluster, 0)
    await_sweeps(cluster)
    cluster.expect_equal_replicas()
