"""Shards split while clients keep working, and the tools work on a store that has split."""
import json
import os
import shutil
import subprocess
import threading
from concurrent import futures
from pathlib import Path

from bank_probe import expect_no_transaction_left
from harness import expect, wait_until
from load import Load
from splits import RECORDS, await_sweeps, expect_records, fill, run, split
from watcher import Watcher

LARGE_VALUES = 10  # enough for a flush, so that a replica has both files and a log


def test_one_shard_becomes_four_under_load(cluster):
    nodes = cluster.of(3, "auto")
    expect(nodes[0].get_json("/v1/admin/settings")["split"] == "on", "auto turns splitting on")
    fill(cluster)
    with Watcher(nodes, "load/") as watcher:
        with Load(cluster) as load:
            for shard in (0, 1, 3):
                split(cluster, shard)
            count = nodes[1].get_json("/v1/kv?prefix=record/&count=true")
            expect(count == {"count": len(RECORDS)}, f"during the sweep: {count}")
            await_sweeps(cluster)
        load.expect_all_read_back()
        expect(not load.unknown, f"writes of unknown outcome: {load.unknown[:3]}")
        wait_until("the watch has every write",
                   lambda: len(watcher.values()) >= load.acknowledged, 60)
        expect(all(event != "reset" for event, _ in watcher.events), "the watch was reset")
    shards = cluster.shards()
    expect([(s["id"], s["depth"]) for s in shards] == [(0, 1), (1, 2), (3, 3), (7, 3)], str(shards))
    keys = len(RECORDS) + len(load.possible)
    wait_until("each key is in one shard", lambda: sum(s["keys"] for s in cluster.shards()) == keys)
    facts = nodes[0].get_json("/v1/admin/cluster")
    expect((facts["shards"], facts["root_shards"]) == (4, 1), str(facts))
    splits = [m["child"] for m in nodes[0].get_json("/v1/admin/moves")["moves"]
              if m["kind"] == "split" and m["stage"] == "done"]
    expect(sorted(splits) == [1, 3, 7], f"the children of the moves: {splits}")
    swept = sum(int(line.split()[1]) for node in nodes
                for line in node.call("GET", "/metrics").body.decode().splitlines()
                if line.startswith("decree_swept_keys_total "))
    expect(swept > len(RECORDS), f"decree_swept_keys_total is {swept}")
    for node in nodes:
        node.kill()
    for node in nodes:
        node.start()
    cluster.wait_healthy()
    expect_records(cluster)
    expect_no_transaction_left(cluster, 1)
    expect(b"4 shards" in run(cluster, "check").stdout, "the check covers every shard")


def test_split_to_takes_the_largest_first_and_frees_the_space(cluster):
    node = cluster.first("auto")
    fill(cluster)
    for number in range(40):
        node.call("PUT", f"/v1/kv/%7Blarge%7D{number}?ttl=1h&timeout=20s", os.urandom(100_000))
    done = run(cluster, "shard", "split", "--to", "3", "--watch")
    expect(b"3 shards" in done.stdout and b"2 of 3 shards" in done.stderr, f"no progress: {done}")
    expect(max(cluster.shards(), key=lambda shard: shard["bytes"])["depth"] == 2, "largest first")
    made = json.loads(run(cluster, "-o", "json", "shard", "split", "--to", "8", "--watch").stdout)
    expect((made["shards"], len(made["moves"])) == (8, 5), str(made))
    shards = cluster.shards()
    expect({shard["depth"] for shard in shards} == {3}, f"one tag skewed the ranges: {shards}")
    expect(sum(shard["keys"] for shard in shards) == len(RECORDS) + 40, str(shards))
    run(cluster, "shard", "split", "--to", "2")
    for wrong in ([], ["--to", "0"], ["--to", "4097"], ["--to", "-1"], ["1", "--to", "9"]):
        run(cluster, "shard", "split", *wrong, status=2)
    expect(len(cluster.shards()) == 8, "a needless or refused command split a shard")
    expect_records(cluster)
    node.terminate(60)
    blobs = sum(file.stat().st_size for file in Path(node.folder, "rows").rglob("*.blob"))
    expect(4_000_000 < blobs < 4_100_000, f"the blob files take {blobs} bytes")


def test_a_split_that_cannot_start_says_why(cluster):
    node = cluster.first(2)

    def refusal(shard, body=None):
        answer = node.call("POST", f"/v1/admin/shards/{shard}:split?timeout=20s", body, timeout=30)
        return answer.status, answer.json()["detail"]

    cluster.wait_healthy()
    expect(refusal(2)[0] == 404, "a shard that does not exist")
    expect(refusal("placement")[0] == 422, "the placement group")
    expect(refusal(0, b'{"force":"yes"}')[0] == 400, "a force that is no boolean")
    expect(len(cluster.shards()) == 2, "a refused split changed the shards")
    run(cluster, "rebalance", "set", "split_bytes", "1GiB")
    run(cluster, "rebalance", "set", "split", "on")
    settings = node.get_json("/v1/admin/settings")
    expect((settings["split"], settings["split_bytes"]) == ("on", 1 << 30), str(settings))


def test_a_backup_holds_each_key_once_and_restores_into_a_split_store(cluster):
    source = cluster.first(2)
    fill(cluster)
    split(cluster, 1)
    with Load(cluster):  # so that the files are likely to hold keys of the other half
        run(cluster, "shard", "split", "0")
        made = json.loads(run(cluster, "-o", "json", "backup", cluster.path("backup")).stdout)
    expect(made["shards"] in (3, 4), str(made))
    run(cluster, "backup", "verify", cluster.path("backup"))
    before = int(source.call("GET", "/v1/kv/record/00001").etag.strip('"'))
    source.kill()
    target = cluster.first("auto")
    split(cluster, 0)
    run(cluster, "restore", cluster.path("backup"))
    expect_records(cluster)
    for key in list(RECORDS)[:20]:
        version = int(target.call("GET", f"/v1/kv/{key}").etag.strip('"'))
        expect(version > 1000 * before, f"{key} has version {version} after the restore")


def test_unsafe_recovery_keeps_both_halves(cluster):
    left, *lost = cluster.of(3, 1)
    fill(cluster)
    split(cluster, 0)
    wait_until("the survivor holds both halves", lambda: all(
        replica["applied"] for shard in cluster.shards() for replica in shard["replicas"]))
    for node in lost:
        node.kill()
        shutil.rmtree(node.folder)
        cluster.nodes.remove(node)
    left.kill()
    flags = ["--lost", ",".join(str(node.id) for node in lost), "--left", str(left.id)]
    done = subprocess.run([*left.command(), "--recover", "all", *flags, "--accept-loss"],
                          capture_output=True, text=True, timeout=60, check=False)
    expect("shard 1 drops its voters" in done.stdout, f"the child is recovered: {done}")
    left.start()
    wait_until("both halves are served", lambda: left.call(
        "GET", "/v1/kv?prefix=record/&count=true").status == 200, 60)
    expect_records(cluster)


def test_what_is_left_of_a_split_store_can_be_saved(cluster):
    kept, lost = cluster.of(2, 1, "--replicas", "1")
    kept.set(rebalance="off")
    fill(cluster)
    split(cluster, 0)
    await_sweeps(cluster)
    run(cluster, "move", "start", "1", "--from", str(kept.id), "--to", str(lost.id), "--watch")
    left = cluster.shards()[0]["keys"]
    lost.kill()
    for command in (["export", "--stale", cluster.path("rest.jsonl")],
                    ["backup", "--partial", cluster.path("rest")]):
        done = cluster.cli("-o", "json", *command, seconds=180)
        expect(done.returncode == 0, f"{command}: {done}")
        saved = json.loads(done.stdout)
        count = saved.get("written", saved.get("records"))
        expect(saved["missing_shards"] == [1] and count == left,
               f"{command} should save {left} keys: {saved}")
    kept.kill()
    flags = ["--recover", "all", "--lost", str(lost.id), "--left", str(kept.id)]
    done = subprocess.run([*kept.command(), *flags], capture_output=True, timeout=60, check=False)
    expect(b"cannot be recovered: 1\n" in done.stderr, f"the lost shard is named: {done}")


def _lose_all_but_an_unsplit_replica_and_shard_3(cluster):
    """Of shards 0, 1 and 3, `old` has all keys from before the splits, and `kept` has shard 3."""
    *lost, old = cluster.of(3, 1)
    lost[0].set(rebalance="off")
    for i in range(LARGE_VALUES):
        run(cluster, "put", f"large/{i}", "-", stdin=os.urandom(1 << 20))
    spare = cluster.join()
    await_sweeps(cluster)
    # A clean stop flushes the large values, so that the records stay in the log.
    run(cluster, "check")
    old.terminate(60)
    old.start()
    fill(cluster)
    # A check waits until every replica has applied the records.
    run(cluster, "check")
    old.kill()
    wait_until("the replica is replaced", lambda: cluster.cli(
        "move", "start", "0", "--from", str(old.id), "--to", str(spare.id), "--watch"
    ).returncode == 0, 60)
    split(cluster, 0)
    split(cluster, 1)
    kept = cluster.join()  # Only now, so that its saved map has both splits.
    await_sweeps(cluster)
    run(cluster, "move", "start", "3", "--from", str(spare.id), "--to", str(kept.id), "--watch")
    run(cluster, "check", "--shard", "3")  # A move can end before its target knows that it votes.
    kept.terminate(60)
    for node in (*lost, spare):
        node.kill()
        shutil.rmtree(node.folder)
    return old, kept, (*lost, spare)


def _recover_both(cluster, old, kept, lost, shards):
    """Returns the report of `old`."""
    flags = ["--recover", shards, "--lost", ",".join(str(node.id) for node in lost),
             "--left", f"{old.id},{kept.id}", "--surveys", cluster.path("surveys")]
    old.kill()
    kept.kill()
    for node, more in ((old, []), (kept, []), (kept, ["--accept-loss"]), (old, ["--accept-loss"])):
        done = subprocess.run([*node.command(), *flags, *more], capture_output=True, text=True,
                              timeout=60, check=False)
    expect(done.returncode == 0, f"the recovery: {done}")
    old.start()
    kept.start()
    return done.stdout


def test_a_survivor_that_missed_two_splits_is_saved_and_recovered(cluster):
    old, kept, lost = _lose_all_but_an_unsplit_replica_and_shard_3(cluster)
    old.start()
    kept.start()
    saved = json.loads(run(cluster, "-o", "json", "backup", "--partial", cluster.path("rest"),
                           node=kept).stdout)
    expect((saved["records"], saved["stale_shards"], saved["missing_shards"])
           == (len(RECORDS) + LARGE_VALUES, [0, 1, 3], []), f"each key is saved once: {saved}")
    run(cluster, "backup", "verify", cluster.path("rest"))

    # Shard 1 is left out, so it enters the map as lost.
    report = _recover_both(cluster, old, kept, lost, "placement,0,3")
    expect("cannot be recovered: 1\n" in report, f"the lost shard is named: {report}")
    wait_until("the map has all three shards, of which one is lost", lambda: [
        (shard["id"], shard["depth"], shard["leader"]) for shard in cluster.shards()
    ] == [(0, 1, old.id), (1, 2, None), (3, 2, kept.id)], 90)
    expect(not cluster.shards()[1]["sweeping"], "a lost shard does not sweep")
    expect(b"shard_lost" in run(cluster, "log").stdout, "the log has the loss")

    def outcomes():
        answers = [old.call("GET", f"/v1/kv/{key}?timeout=300ms") for key in list(RECORDS)[:16]]
        return {(answer.headers.get("Decree-Shard"), answer.status) for answer in answers}
    wait_until("only the lost shard is unavailable",
               lambda: outcomes() == {("0", 200), ("1", 503), ("3", 200)}, 60)


def test_a_replica_from_before_the_split_rebuilds_both_halves(cluster):
    old, kept, lost = _lose_all_but_an_unsplit_replica_and_shard_3(cluster)
    report = _recover_both(cluster, old, kept, lost, "all")
    expect("shard 1 is rebuilt from a replica of shard 0" in report, report)
    wait_until("all three shards have a leader", lambda: [
        shard["depth"] for shard in cluster.shards() if shard["leader"]] == [1, 2, 2], 90)
    expect_records(cluster)
    cluster.join()
    wait_until("each key is stored in one shard", lambda: len(RECORDS) + LARGE_VALUES == sum(
        shard["keys"] for shard in cluster.shards()), 120)
    await_sweeps(cluster)
    cluster.expect_equal_replicas()


def test_auto_can_come_from_a_configuration_file(cluster):
    with open(cluster.path("decreed.toml"), "w", encoding="utf-8") as file:
        file.write('shards = "auto"\n')
    node = cluster.new_node("--config", cluster.path("decreed.toml")).start()
    facts = node.get_json("/v1/admin/cluster")
    expect((facts["shards"], facts["split"]) == (1, "on"), str(facts))


def test_checks_follow_single_replicas_through_splits_and_moves(cluster):
    node = cluster.of(3, "auto", "--replicas", "1")[0]
    fill(cluster)
    finished = threading.Event()

    def check_until_the_end(index):
        while not finished.is_set():
            for shard in cluster.shards()[index::4]:
                answer = node.call("POST", f"/v1/admin/shards/{shard['id']}:check?timeout=30s",
                                   timeout=60)
                expect(answer.status == 200 and answer.json()["equal"], f"the check: {answer}")

    with futures.ThreadPoolExecutor() as pool:
        checkers = [pool.submit(check_until_the_end, index) for index in range(4)]
        try:
            for count in range(2, 13):
                run(cluster, "shard", "split", "--to", str(count), "--watch")
            wait_until("shards have moved to every node", lambda: len(
                {replica["node"] for shard in cluster.shards()
                 for replica in shard["replicas"]}) == 3, 120)
        finally:
            finished.set()
        for checker in checkers:
            checker.result()


def test_a_new_store_splits_by_default_and_an_old_one_keeps_its_layout(cluster):
    def layout(node):
        return (node.get_json("/v1/admin/cluster")["shards"],
                node.get_json("/v1/admin/settings")["split"])

    new = cluster.new_node().start()
    expect(layout(new) == (1, "on"), f"{layout(new)}")
    old = cluster.first(64)
    expect(layout(old) == (64, "off"), f"{layout(old)}")
    old.terminate()
    old.flags.clear()
    expect(layout(old.start()) == (64, "off"), f"{layout(old)}")
