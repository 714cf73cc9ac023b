"""Backups of a live cluster, while shards move and nodes die, and into clusters of other sizes."""
import glob
import json
import os
import re
import signal
import time

from backups import MIB, filled_cluster, records_in, restore_backup, start_backup, take_backup
from harness import expect, wait_until
from load import Load, kv
from records import expect_all_read_back


def _export(cluster, node):
    path = cluster.path(f"export{node.number}.jsonl")
    done = cluster.cli("export", path, node=node)
    expect(done.returncode == 0, f"export: {done.stderr!r}")
    with open(path, encoding="utf-8") as f:
        # A restore takes time, so an expiry is compared only by whether there is one.
        return sorted(re.sub(r'"expires_at":\d+', '"expires_at":0', line) for line in f)


def test_a_shard_may_move_and_a_node_die_meanwhile(cluster):
    records = records_in(400, 8 << 10)  # 0.4 MiB a shard
    nodes = list(cluster.of(3, 8))
    filled_cluster(cluster, records)
    cluster.live()[0].set(rebalance="off", repair="off", move_rate_bytes_per_s=MIB // 4)
    cluster.join()
    time.sleep(1)  # every node asks for the settings twice a second, as in placement/test_moves
    directory = cluster.path("backups/first")
    with Load(cluster) as load:
        wait_until("some writes", lambda: load.acknowledged > 100, 20)
        before = {key: values for key, values in load.possible.items() if len(values) == 1}
        backup = start_backup(cluster, directory)
        body = json.dumps({"shard": 7, "from": nodes[0].id, "to": cluster.nodes[3].id}).encode()
        moved = nodes[0].call("POST", "/v1/admin/moves", body)
        expect(moved.status == 202, f"a move is accepted: {moved}")
        nodes[2].kill()
        expect(backup.poll() is None, "the backup was still under way")
        nodes[1].set(move_rate_bytes_per_s=64 * MIB)
        out, error = backup.communicate(timeout=120)
        expect(backup.returncode == 0, f"backup: {backup.returncode} {error!r}")
        wait_until("the move is done", lambda: nodes[0].get_json(
            moved.headers["Location"])["stage"] in ("done", "rolled_back"), 90)
    load.expect_no_failures()
    expect(json.loads(out)["records"] >= len(records) + len(before), f"{out!r}")
    expect(cluster.cli("backup", "verify", directory).returncode == 0, "it is whole")
    restored = restore_backup(cluster, directory, 2)
    expect_all_read_back(restored, records)
    for key in before:  # a later value may have got in, but the key was acknowledged before
        expect(restored.call("GET", kv(key)).status == 200, f"{key} is missing")


def test_the_next_one_shares_files_and_comes_back_as_it_was(cluster):
    cluster.of(3, 8)
    node = cluster.nodes[0]
    filled_cluster(cluster, records_in(400, 8 << 10))
    node.call("PUT", kv("lasts/an hour") + "?ttl=1h", b"ticking")
    node.call("PUT", "/v1/kv/bytes%2F%00%FF", b"\0\xff")
    first = take_backup(cluster, cluster.path("backups/first"))
    second = take_backup(cluster, cluster.path("backups/second"))
    expect(second["base"] == cluster.path("backups/first"), f"{second}")
    expect(second["records"] == first["records"] == 402, f"{first} {second}")
    expect(second["bytes_read"] < second["bytes"] / 10, f"nothing changed: {second}")
    again = cluster.cli("backup", cluster.path("backups/second"))
    expect(again.returncode == 4, f"nothing is written over: {again}")

    restored = restore_backup(cluster, cluster.path("backups/second"), 32)
    expect(_export(cluster, restored) == _export(cluster, node), "the same records")
    ends = [int(n.call("GET", kv("lasts/an hour")).headers["Decree-Expires-At"])
            for n in (node, restored)]
    expect(abs(ends[0] - ends[1]) < 20_000, f"what is left of its time: {ends}")
    told = json.loads(cluster.cli("-o", "json", "get", "lasts/an hour", node=node).stdout)
    expect(told["expires_at"] == ends[0], f"the command line tells it, too: {told}")
    once_more = cluster.cli("restore", cluster.path("backups/second"), node=restored)
    expect(once_more.returncode == 4, f"only an empty cluster: {once_more}")
    resumed = cluster.cli("restore", "--resume", cluster.path("backups/second"), node=restored)
    expect(resumed.returncode == 0, f"or one that was begun: {resumed}")
    _expect_a_flipped_byte_is_found(cluster, cluster.path("backups/second"))


def test_a_stray_file_that_would_change_the_records_is_refused(cluster):
    node, directory = cluster.first(shards=1), cluster.path("backup")
    node.call("PUT", kv("k"), b"v")
    take_backup(cluster, directory)
    with open(os.path.join(directory, "shard-0", "UNDO"), "wb") as stray:
        stray.write(b"\x02dk\x00")
    empty = cluster.new_node("--shards", "1").start()
    done = cluster.cli("restore", directory, node=empty)
    expect(done.returncode != 0 and b"UNDO is not in the manifest" in done.stderr, f"{done}")
    expect(_export(cluster, empty) == [], "something was written")


def test_a_restore_sets_no_version_and_no_living_cluster_back(cluster):
    node, directory = cluster.first(shards=2), cluster.path("backup")
    tags = [node.call("PUT", kv("k"), value).headers["ETag"] for value in (b"old", b"kept")]
    take_backup(cluster, directory)
    expect(os.stat(directory).st_mode & 0o077 == 0, "it is its owner's alone")

    def expect_refused(target, why):
        before = _export(cluster, target)
        done = cluster.cli("restore", "--resume", directory, node=target)
        expect(done.returncode == 4 and _export(cluster, target) == before, f"{why}: {done}")
    expect_refused(node, "the cluster that it is of")
    for key in ("k", "another"):
        restored = restore_backup(cluster, directory, 4)
        tags.append(restored.call("GET", kv("k")).headers["ETag"])
        restored.call("PUT", kv(key), b"newer")
        expect_refused(restored, f"{key} was written since")
    versions = [int(tag.strip('"')) for tag in tags]
    expect(versions == sorted(set(versions)), f"versions only grow: {versions}")
    told = json.loads(cluster.cli("-o", "json", "get", "k", node=restored).stdout)
    expect(int(told["version"]) == versions[-1], f"no digit is lost: {told}")


def _expect_a_flipped_byte_is_found(cluster, directory):
    expect(cluster.cli("backup", "verify", directory).returncode == 0, "it is whole")
    table = sorted(glob.glob(f"{directory}/shard-3/*.sst"))[0]
    with open(table, "r+b") as f:
        f.seek(os.path.getsize(table) // 2)
        byte = f.read(1)[0]
        f.seek(-1, os.SEEK_CUR)
        f.write(bytes([byte ^ 1]))
    damaged = cluster.cli("backup", "verify", directory)
    expect(damaged.returncode == 1 and table.encode() in damaged.stderr, f"{damaged}")
    empty = cluster.new_node("--shards", "2").start()
    refused = cluster.cli("restore", directory, node=empty)
    expect(refused.returncode == 1 and table.encode() in refused.stderr, f"{refused}")
    expect(cluster.cli("scan", node=empty).stdout == b"", "nothing of it was written")


def test_one_that_is_broken_off_is_none_and_goes_on(cluster):
    cluster.first(shards=4)
    filled_cluster(cluster, records_in(200, 32 << 10))
    cluster.live()[0].set(move_rate_bytes_per_s=MIB)
    time.sleep(1)  # until the node has asked for it
    directory = cluster.path("backup")
    missing = cluster.cli("backup", "verify", directory)
    expect(missing.returncode == 3, f"there is none: {missing}")
    backup = start_backup(cluster, directory)
    backup.send_signal(signal.SIGINT)
    _, error = backup.communicate(timeout=30)
    expect(backup.returncode == 130, f"interrupted: {backup.returncode} {error!r}")
    for command in (["backup", "verify"], ["restore"]):
        refused = cluster.cli(*command, directory)
        expect(refused.returncode == 1 and b"is incomplete" in refused.stderr, f"{refused}")
    cluster.live()[0].set(move_rate_bytes_per_s=64 * MIB)
    expect(take_backup(cluster, directory)["records"] == 200, "the same command ends it")
    expect(cluster.cli("backup", "verify", directory).returncode == 0, "it is whole")
