"""The placement manager on real disks that fill, compress, slow down or are retired."""
import base64
import json
import os
import random
import re
import shutil

from harness import expect, wait_until
from machines import hurtable, set_faults
from volumes import fill_to, small_disks

GROUP = "hurt"


def _put(node, key, value=b"v"):
    return node.call("PUT", f"/v1/kv/{key}?timeout=20s", value, timeout=25).status


def _store(node, keys, size):
    for key in keys:
        status = _put(node, key, os.urandom(size))
        expect(status in (200, 201), f"the put of {key} got {status}")


def _cli(cluster, *arguments, status=0):
    done = cluster.cli("--timeout", "20s", *map(str, arguments), seconds=120)
    said = (done.stdout + done.stderr).decode()
    expect(done.returncode == status, f"{arguments} exited with {done.returncode}: {said}")
    return said


def _summary(cluster):
    return cluster.live()[0].get_json("/v1/admin/cluster")


def _alarm(cluster, kind):
    return next((a["reason"] for a in _summary(cluster)["alarms"] if a.get("kind") == kind), None)


def _entry(cluster, node):
    return cluster.live()[0].get_json("/v1/admin/nodes")["nodes"][node.id - 1]


def _settle(cluster):
    _cli(cluster, "rebalance", "status", "--watch")


def test_a_full_disk_fails_the_strict_check_until_its_replicas_have_left(cluster):
    with small_disks(cluster, "100m"):
        first, second, full, _ = cluster.of(4)
        _settle(cluster)
        _store(first, range(40), 50_000)
        first.set(rebalance="off")
        # The node frees some of its log at first.
        wait_until("an alarm", lambda: fill_to(full, 1) and _alarm(cluster, "disk_full"), 30)
        fill_to(full, 1)
        expect(second.call("GET", "/readyz?strict=true").status == 503, "the strict check passes")
        expect("could not write" in _cli(cluster, "node", "check-stop", 2, status=1), "no reason")
        _cli(cluster, "node", "drain", 2, "--for", "1m", "--safe", status=1)
        plan = _cli(cluster, "-o", "table", "plan", "--explain")
        expect("100 % (high)" in plan and " space " in plan, plan)
        first.set(rebalance="on")
        wait_until("the replicas leave", lambda: _entry(cluster, full)["replicas"] == 0, 60)
        wait_until("readiness", lambda: second.call("GET", "/readyz?strict=true").status == 200, 60)
        _cli(cluster, "node", "check-stop", 2)
        second.kill()
        _store(first, range(40), 10)
        forced = _cli(cluster, "node", "drain", 4, "--for", "1m", "--force")
        expect("warning: " in forced, "no warning")


def test_a_replica_without_room_for_its_snapshot_is_reported_and_rebuilt(cluster):
    with small_disks(cluster, "200m"):
        first, _, late = cluster.of(3, 1, "--memory", "128MiB")
        late.kill()
        _store(first, range(100), 500_000)
        fill_to(late, 0.75)
        late.start()
        reason = wait_until("an alarm", lambda: _alarm(cluster, "replica_stuck"), 40)
        expect("node 3 cannot catch up with shard 0: its disk has no room" in reason, reason)
        summary = _summary(cluster)
        expect((summary["shards_healthy"], summary["shards_under_replicated"]) == (0, 1), summary)
        expect(b"\ndecree_replicas_behind 1" in late.call("GET", "/metrics").body, "no metric")
        cluster.join()
        wait_until("the repair", lambda: _entry(cluster, late)["replicas"] == 0, 60)
        cluster.wait_healthy()
        expect(not _alarm(cluster, "replica_stuck"), "the alarm stays")


def test_compressible_data_is_drained_by_its_size_on_disk(cluster):
    with small_disks(cluster, "80m"):
        first = cluster.first(1, "--replicas", "1")
        for key in range(100):
            expect(_put(first, key, b'{"a":1234}' * 100_000) == 201, f"the put of {key}")
        _cli(cluster, "compact")
        second = cluster.join()
        _settle(cluster)
        _cli(cluster, "node", "drain", 1, "--wait")
        expect(len(second.call("GET", "/v1/kv/99").body) == 1_000_000, "the value is gone")


def test_a_full_store_with_one_shard_recovers_when_larger_nodes_join(cluster):
    with small_disks(cluster, "60m"):
        first = cluster.of(3, 1)[0]
        stored = next(key for key in range(200) if _put(first, key, os.urandom(500_000)) == 507)
        with small_disks(cluster, "120m"):
            for _ in range(3):
                cluster.join()
            wait_until("the replicas move", lambda: all(
                replica["node"] > 3 for replica in cluster.shards()[0]["replicas"]), 60)
            _store(first, range(stored, stored + 10), 500_000)


def test_overwrites_do_not_fill_a_disk_that_is_half_empty(cluster):
    with small_disks(cluster, "250m"):
        node = cluster.first(4)
        _store(node, [*range(260)] * 3 + random.Random(1).choices(range(260), k=400), 500_000)


def test_a_hot_key_does_not_rewrite_its_shard_on_a_fuller_disk(cluster):
    def written(kind):
        page = node.call("GET", "/metrics").body.decode()
        return float(re.search(rf"(?m)^decree_disk_{kind}_bytes_total\S* (\S+)", page)[1])

    def compacted():
        """The metrics date from the node's last report, so this waits for two new ones."""
        for report in range(2):
            logged = written("log")
            _store(node, [f"marker{report}"], 1)
            wait_until("a new report", lambda: written("log") > logged, 60)
        return written("compacted")

    with small_disks(cluster, "250m"):
        node = cluster.first(16)
        for batch in range(100):
            ops = [{"op": "put", "key": f"{{{batch}}}{i}",
                    "value_b64": base64.b64encode(os.urandom(2000)).decode()} for i in range(500)]
            answer = node.call("POST", "/v1/batch?timeout=60s", json.dumps({"ops": ops}), None, 70)
            expect(answer.status == 200, answer)
        _cli(cluster, "compact")
        fill_to(node, 0.85)
        before = compacted()
        _store(node, ["hot"] * 4000, 2000)
        factor = (compacted() - before) / (4000 * 2000)
        expect(factor < 0.5, f"compactions wrote {factor:.1f} bytes for each byte put")


def test_the_first_disk_of_a_node_is_drained_and_removed(cluster):
    node = cluster.first(4, "--data", cluster.path("second"))
    _store(node, range(20), 10)
    _cli(cluster, "disk", "drain", 1, "/nowhere", status=3)
    expect("drain it first" in _cli(cluster, "disk", "remove", 1, 0, status=1), "no reason")
    _cli(cluster, "disk", "drain", "node-1", node.folder + "/", "--wait")
    _cli(cluster, "disk", "remove", 1, node.folder)
    node.terminate()
    shutil.rmtree(node.folder)
    node.folder, node.flags = cluster.path("second"), []
    node.start()
    cluster.wait_healthy()
    summary = _summary(cluster)
    expect(not summary["alarms"] and not summary["repairs_pending"], summary)
    disks = _entry(cluster, node)["disks"]
    expect([disk["state"] for disk in disks] == ["removed", "ok"], disks)
    expect(json.loads(node.call("GET", "/v1/kv?count=true").body) == {"count": 20}, "keys are lost")


def test_a_node_with_a_slow_disk_loses_its_leaders(cluster):
    with small_disks(cluster, "100m"):  # in memory, so that other tests cannot slow its peers
        mount = cluster.outfit
        hurtable(cluster)
        hurt = cluster.outfit
        cluster.outfit = lambda node: (hurt(node), mount(node))
        slow, entry, _ = cluster.of(3)
        wait_until("it leads", lambda: _entry(cluster, slow)["leaders"] > 0, 30)
        set_faults(slow, sync_delay_us=100_000)
        reason = wait_until("its leaders leave", lambda: (
            _put(entry, "k") and _entry(cluster, slow)["leaders"] == 0 and
            _alarm(cluster, "node_slow")), 90)
        expect("node 1 is slow: a sync took" in reason, reason)
        expect(0 <= _entry(cluster, entry)["load"] <= 1, "no load")
