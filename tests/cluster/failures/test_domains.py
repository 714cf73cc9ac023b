"""Lost zones, slow and failing disks, and what can be saved after a lost quorum."""
import contextlib
import json
import os

from harness import Cluster, expect, wait_until
from load import Load, kv
from machines import hurtable, set_faults

GROUP = "hurt"
SHARDS = 16
KEYS = 200


def _status(node):
    return node.get_json("/v1/admin/cluster")


def _fill(node):
    """Returns the shard of each key."""
    shards = {}
    for number in range(KEYS):
        answer = node.call("PUT", kv(f"k{number}") + "?timeout=20s", b"v%d" % number, timeout=30)
        expect(answer.status in (200, 201), f"put: {answer}")
        shards[f"k{number}"] = int(answer.headers["Decree-Shard"])
    return shards


def _exported(cluster, *flags):
    done = cluster.cli("export", *flags, "-")
    expect(done.returncode == 0, f"export: {done.stderr}")
    return {json.loads(line)["key"] for line in done.stdout.splitlines()}, done.stderr.decode()


def test_four_replicas_in_three_zones_survive_the_loss_of_one(cluster):
    cluster.first(8, "--replicas", "4", "--zone", "a")
    for zone in "abbcc":
        cluster.join("--zone", zone)
    survivor = cluster.nodes[-1]

    def is_spread():
        zones = {node.id: node.flags[-1] for node in cluster.nodes}
        status, replicas = _status(survivor), [shard["replicas"] for shard in cluster.shards()]
        # A cluster is healthy with three voters, when some nodes may still hold nothing.
        filled = (status["shards_missing_copies"] == 0
                  and {r["node"] for of_shard in replicas for r in of_shard} == set(zones))
        return filled and cluster.healthy() and status["alarms"] == [] and all(
            len({zones[r["node"]] for r in of_shard if r["role"] == "voter"}) == 3
            for of_shard in replicas)

    wait_until("each shard has four replicas, and a voter in each zone", is_spread, 60)
    for node in cluster.nodes[:2]:
        node.kill()
    _fill(survivor)
    wait_until("status says when repair starts",
               lambda: cluster.cli("status").stdout.count(b"is dead; repair starts in") == 2, 60)


def test_a_disk_with_slow_syncs_raises_an_alarm_that_names_it(cluster):
    hurtable(cluster)
    asked, _, slow = cluster.of(3, 2)
    with Load(cluster, threads=1):
        set_faults(slow, sync_delay_us=1_000_000)
        wait_until("an alarm", lambda: any(
            alarm.get("kind") == "disk_slow" and slow.folder in alarm["reason"]
            for alarm in _status(asked)["alarms"]), 60)
        set_faults(slow)
        wait_until("the alarm ends", lambda: not _status(asked)["alarms"], 90)
    expect("is slow" in slow.log(100_000), "the node logs it too")


def test_a_failed_sync_of_a_table_retires_the_disk(cluster):
    hurtable(cluster)
    node = cluster.first(1)
    set_faults(node, sync_fails=2)
    with contextlib.suppress(OSError):
        for number in range(200):  # Until a flush has written a table.
            node.call("PUT", kv(f"k{number}"), bytes(500_000))
    expect(node.ended() == 1, f"it ends with its only disk: {node.log()}")
    with open(os.path.join(node.folder, "FAILED"), encoding="utf-8") as mark:
        expect(".sst" in mark.read(), "the mark names the table")


def test_what_survives_a_lost_quorum_is_saved_and_marked(cluster):
    nodes = cluster.of(5, SHARDS)
    wait_until("every node has its share", lambda: cluster.healthy() and not json.loads(
        nodes[0].call("POST", "/v1/admin/plan").body)["moves"], 60)
    nodes[0].set(rebalance="off")
    shard_of = _fill(nodes[0])
    cluster.expect_equal_replicas()
    whole = json.loads(cluster.cli("-o", "json", "backup", "--partial", cluster.path("a")).stdout)
    expect(not whole["partial"] and whole["whole_transactions"], f"nothing is lost yet: {whole}")
    places = [{replica["node"] for replica in shard["replicas"]} for shard in cluster.shards()]
    lost = places[0]
    for node in nodes:
        if node.id in lost:
            node.kill()
    gaps = {"stale_shards": [s for s in range(SHARDS) if len(places[s] - lost) == 1],
            "missing_shards": [s for s in range(SHARDS) if places[s] == lost]}
    left = {key for key, shard in shard_of.items() if shard not in gaps["missing_shards"]}
    expect(gaps["stale_shards"], f"some shard has one survivor: {places}")

    for command in (("backup", "--partial", cluster.path("b")),
                    ("--timeout", "3s", "export", "--stale", cluster.path("b.jsonl"))):
        done = cluster.cli("-o", "json", *command)
        expect(done.returncode == 0 and b"may be old" in done.stderr, f"{command}: {done}")
        answer = json.loads(done.stdout)
        expect({name: answer[name] for name in gaps} == gaps, f"{answer}, not {gaps}")
    with open(cluster.path("b.jsonl"), encoding="utf-8") as file:
        expect({json.loads(line)["key"] for line in file} == left, "the export has what is left")

    verified = cluster.cli("backup", "verify", cluster.path("b"))
    expect(verified.returncode == 0 and b"partial" in verified.stdout, f"verify: {verified}")
    with Cluster(cluster.build) as fresh:
        fresh.first(2)
        refused = fresh.cli("restore", cluster.path("b"))
        expect(refused.returncode != 0 and b"--accept-loss" in refused.stderr, f"{refused}")
        expect(not _exported(fresh)[0], "nothing is restored without consent")
        done = fresh.cli("restore", "--accept-loss", cluster.path("b"))
        expect(done.returncode == 0 and _exported(fresh)[0] == left, f"restore: {done}")
