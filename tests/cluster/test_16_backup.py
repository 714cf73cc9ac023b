"""Backups of a live cluster, while shards move and nodes die, and into clusters of other sizes."""
import glob
import json
import os
import random
import re
import signal
import subprocess
import time

from harness import die_with_parent, expect, wait_until
from load import Load, kv
from records import expect_all_read_back, write_json_lines

MIB = 1 << 20


def _records(count, size):
    """What cannot be compressed, so that a backup takes its time."""
    rng = random.Random(1)
    return {f"kept/{i}": rng.randbytes(size // 2).hex() for i in range(count)}


def _filled(cluster, records):
    path = cluster.path("records.jsonl")
    write_json_lines(records, path)
    done = cluster.cli("--timeout", "60s", "import", path)
    expect(done.returncode == 0, f"import: {done.stderr!r}")


def _start_backup(cluster, directory, arrived="shard-*"):
    """In the background; returns once files of these shards arrive, if any are named."""
    endpoints = ",".join(f"127.0.0.1:{n.rpc}" for n in cluster.live())
    process = subprocess.Popen(
        [cluster.program("decree"), "--endpoints", endpoints, "-o", "json", "backup", directory],
        stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
        preexec_fn=die_with_parent)
    if arrived:
        wait_until("files arrive", lambda: glob.glob(f"{directory}/{arrived}/*.sst"), 60, 0.02)
    return process


def _backup(cluster, directory, *flags):
    done = cluster.cli("-o", "json", "backup", directory, *flags)
    expect(done.returncode == 0, f"backup: {done.returncode} {done.stderr!r}")
    return json.loads(done.stdout)


def _restore(cluster, directory, shards, *flags):
    """Into a new cluster of one node, which is returned."""
    node = cluster.new_node("--shards", str(shards)).start()
    done = cluster.cli("restore", directory, *flags, node=node, seconds=120)
    expect(done.returncode == 0, f"restore: {done.returncode} {done.stderr!r}")
    return node


def _export(cluster, node):
    path = cluster.path(f"export{node.number}.jsonl")
    done = cluster.cli("export", path, node=node)
    expect(done.returncode == 0, f"export: {done.stderr!r}")
    with open(path, encoding="utf-8") as f:
        # A restore takes time, so an expiry is compared only by whether there is one.
        return sorted(re.sub(r'"expires_at":\d+', '"expires_at":0', line) for line in f)


def test_a_shard_may_move_and_a_node_die_meanwhile(cluster):
    records = _records(400, 8 << 10)  # 0.4 MiB a shard
    nodes = list(cluster.of(3, 8))
    _filled(cluster, records)
    cluster.live()[0].set(rebalance="off", repair="off", move_rate_bytes_per_s=MIB // 4)
    cluster.join()
    time.sleep(1)  # every node asks for the settings twice a second, as in test_10_moves
    directory = cluster.path("backups/first")
    with Load(cluster) as load:
        wait_until("some writes", lambda: load.acknowledged > 100, 20)
        before = {key: values for key, values in load.possible.items() if len(values) == 1}
        backup = _start_backup(cluster, directory)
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
    restored = _restore(cluster, directory, 2)
    expect_all_read_back(restored, records)
    for key in before:  # a later value may have got in, but the key was acknowledged before
        expect(restored.call("GET", kv(key)).status == 200, f"{key} is missing")


def test_the_next_one_shares_files_and_comes_back_as_it_was(cluster):
    cluster.of(3, 8)
    node = cluster.nodes[0]
    _filled(cluster, _records(400, 8 << 10))
    node.call("PUT", kv("lasts/an hour") + "?ttl=1h", b"ticking")
    node.call("PUT", "/v1/kv/bytes%2F%00%FF", b"\0\xff")
    first = _backup(cluster, cluster.path("backups/first"))
    second = _backup(cluster, cluster.path("backups/second"))
    expect(second["base"] == cluster.path("backups/first"), f"{second}")
    expect(second["records"] == first["records"] == 402, f"{first} {second}")
    expect(second["bytes_read"] < second["bytes"] / 10, f"nothing changed: {second}")
    again = cluster.cli("backup", cluster.path("backups/second"))
    expect(again.returncode == 4, f"nothing is written over: {again}")

    restored = _restore(cluster, cluster.path("backups/second"), 32)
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


def test_a_restore_sets_no_version_and_no_living_cluster_back(cluster):
    node, directory = cluster.first(shards=2), cluster.path("backup")
    tags = [node.call("PUT", kv("k"), value).headers["ETag"] for value in (b"old", b"kept")]
    _backup(cluster, directory)
    expect(os.stat(directory).st_mode & 0o077 == 0, "it is its owner's alone")

    def expect_refused(target, why):
        before = _export(cluster, target)
        done = cluster.cli("restore", "--resume", directory, node=target)
        expect(done.returncode == 4 and _export(cluster, target) == before, f"{why}: {done}")
    expect_refused(node, "the cluster that it is of")
    for key in ("k", "another"):
        restored = _restore(cluster, directory, 4)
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
    _filled(cluster, _records(200, 32 << 10))
    cluster.live()[0].set(move_rate_bytes_per_s=MIB)
    time.sleep(1)  # until the node has asked for it
    directory = cluster.path("backup")
    missing = cluster.cli("backup", "verify", directory)
    expect(missing.returncode == 3, f"there is none: {missing}")
    backup = _start_backup(cluster, directory)
    backup.send_signal(signal.SIGINT)
    _, error = backup.communicate(timeout=30)
    expect(backup.returncode == 130, f"interrupted: {backup.returncode} {error!r}")
    for command in (["backup", "verify"], ["restore"]):
        refused = cluster.cli(*command, directory)
        expect(refused.returncode == 1 and b"is incomplete" in refused.stderr, f"{refused}")
    cluster.live()[0].set(move_rate_bytes_per_s=64 * MIB)
    expect(_backup(cluster, directory)["records"] == 200, "the same command ends it")
    expect(cluster.cli("backup", "verify", directory).returncode == 0, "it is whole")
