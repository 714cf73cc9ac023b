"""A manifest, a log or `meta/` that has lost its end never passes for an earlier state."""
import os
import random
import shutil
import struct
import subprocess
import time
from pathlib import Path

from damaged_store import Store, cut, newest
from harness import expect, wait_until
from scenario import SLOW_ELECTIONS, leader_of
from splits import run

GROUP = "hurt"
_KEYS = 3000
_CLOSES_AFTER_S = 15  # an idle database


def _import(cluster, first, status=0):
    rng = random.Random(first)
    lines = "".join(f"k{i:05}\t{rng.randbytes(300).hex()}\n" for i in range(first, first + _KEYS))
    return run(cluster, "import", "--format", "tsv", "-", stdin=lines.encode(), status=status)


def _fill(cluster, nodes):
    """The last flush is that of a backup. Returns the leader, and the size of its manifest
    before the second import."""
    cluster.of(nodes, 1, *SLOW_ELECTIONS)[0].set(rebalance="off")
    leader = leader_of(cluster, cluster.nodes[0])[0]
    _import(cluster, 0)
    run(cluster, "compact")
    size = _manifest(leader).stat().st_size
    _import(cluster, _KEYS)
    run(cluster, "del", "k00000")
    run(cluster, "backup", cluster.path("flush"))
    return leader, size


def _manifest(node):
    rows = next(Path(node.folder).glob("rows/0-*"))
    return rows / (rows / "CURRENT").read_text().strip()


def _lengthen_last_record(manifest):
    """RocksDB then takes that record for a torn write."""
    data, offset, last = bytearray(manifest.read_bytes()), 0, 0
    while offset < len(data):
        last, offset = offset, offset + 7 + struct.unpack_from("<H", data, offset + 4)[0]
    with manifest.open("r+b") as file:
        file.seek(last + 5)
        file.write(bytes([data[last + 5] ^ 0x20]))


def _count(node):
    return node.call("GET", "/v1/kv?count=true&timeout=5s")


def _expect_count(node, count):
    answer = node.call("GET", "/v1/kv?count=true&timeout=30s", timeout=35)
    expect(answer.status == 200 and int(answer.json()["count"]) == count,
           f"node {node.number} should count {count} keys: {answer}")


def _await_repair(cluster, node):
    wait_until("the repair", lambda: b"\ndecree_repaired_replicas_total 1\n" in
               node.call("GET", "/metrics").body, 60)
    run(cluster, "check")


def _tables(node):
    return set(Path(node.folder).glob("rows/0-*/*.sst"))


def test_an_idle_leader_with_a_damaged_manifest_is_repaired(cluster):
    leader, size = _fill(cluster, 3)
    manifest = _manifest(leader)
    os.truncate(manifest, size)
    deadline = time.monotonic() + _CLOSES_AFTER_S
    while time.monotonic() < deadline:
        for node in cluster.nodes:
            _expect_count(node, 2 * _KEYS - 1)
        time.sleep(0.5)
    wait_until("the log names the file", lambda: str(manifest) in leader.log(20000), 60)
    _await_repair(cluster, leader)
    _expect_count(leader, 2 * _KEYS - 1)


def test_a_single_node_keeps_its_keys_and_names_the_manifest(cluster):
    node, _ = _fill(cluster, 1)
    manifest = _manifest(node)
    _lengthen_last_record(manifest)
    time.sleep(_CLOSES_AFTER_S)
    _expect_count(node, 2 * _KEYS - 1)
    wait_until("the alarm", lambda: b"damaged files of shard 0" in cluster.cli("status").stdout, 60)
    expect(str(manifest) in node.log(20000), node.log())


def test_a_write_to_an_idle_shard_deletes_none_of_its_tables(cluster):
    node, size = _fill(cluster, 1)
    node.terminate()
    node.start()
    _expect_count(node, 2 * _KEYS - 1)
    time.sleep(_CLOSES_AFTER_S)
    manifest, tables = _manifest(node), _tables(node)
    os.truncate(manifest, min(size, manifest.stat().st_size - 1))
    for i in range(40):
        answer = node.call("PUT", f"/v1/kv/large{i}?timeout=3s", random.randbytes(200_000))
        if answer.status != 201:
            break
    answer = _count(node)
    expect(answer.status == 503 and str(manifest).encode() in answer.body, answer.body)
    for command in ("check", "compact"):
        done = cluster.cli("--timeout", "2s", command)
        expect(done.returncode != 0 and str(manifest).encode() in done.stderr, done)
    expect(tables <= _tables(node), "a table was deleted")


def test_check_reads_the_manifest_and_current(cluster):
    leader, _ = _fill(cluster, 3)
    other = next(node for node in cluster.nodes if node is not leader)
    manifest = _manifest(leader)
    current = _manifest(other).parent / "CURRENT"
    cut(manifest)
    current.unlink()
    checked = cluster.cli("--timeout", "30s", "-o", "json", "check")
    for node, file in ((leader, manifest), (other, current)):
        wait_until("the log names the file", lambda: str(file) in node.log(20000), 5)
    expect(checked.returncode == 1, checked)
    for node in (leader, other):
        wait_until("the repair", lambda: "was repaired" in node.log(20000), 60)
    run(cluster, "check")


def test_a_backup_does_not_copy_a_damaged_manifest(cluster):
    node, _ = _fill(cluster, 1)
    manifest = _manifest(node)
    _lengthen_last_record(manifest)
    for target in (cluster.path("backup"), "file://" + cluster.path("location")):
        done = run(cluster, "backup", target, "--full", status=1)
        expect(str(manifest).encode() in done.stderr, done)


def test_a_missing_options_file_fails_no_backup(cluster):
    node, _ = _fill(cluster, 1)
    for file in _manifest(node).parent.glob("OPTIONS-*"):
        file.unlink()
    run(cluster, "backup", cluster.path("backup"), "--full")
    run(cluster, "backup", "verify", cluster.path("backup"))
    expect("damaged" not in node.log(20000), node.log())


def _expect_recovery_of_the_log(store, segment):
    store.expect_refusal()
    expect(str(segment) in store.node.log(700), store.node.log())
    report = store.salvage(store.folder / "log")
    expect(str(segment) in report and "may lose recent writes" in report, report)
    store.restart()


def test_the_removal_of_the_newest_segment_is_noticed(cluster):
    store = Store(cluster, 1, trimmed=False, overwritten=False)
    store.node.start()
    while len(list(store.folder.glob("log/*.log"))) < 2:
        expect(store.call("PUT", "late", random.randbytes(100_000)).status < 300, "a put")
    store.node.kill()
    segment = newest(store.folder, "log/*.log")
    segment.unlink()
    _expect_recovery_of_the_log(store, segment)


def test_an_older_segment_or_a_damaged_last_write_is_noticed(cluster):
    store = Store(cluster, 1, trimmed=False, overwritten=False)
    for older in (True, False):
        store.reset()
        store.node.start()
        store.call("PUT", "early", b"value")
        segment = newest(store.folder, "log/*.log")
        before = segment.read_bytes()
        expect(store.call("PUT", "late", b"<the last write>").status == 201, "a put")
        store.node.kill()
        segment.write_bytes(before if older else segment.read_bytes().replace(b"<the", b"<thd"))
        _expect_recovery_of_the_log(store, segment)


def test_older_metadata_is_noticed_and_rebuilt(cluster):
    store = Store(cluster, 2, overwritten=False)
    meta, older = store.folder / "meta", cluster.path("older")
    shutil.copytree(meta, older)
    store.node.start()
    run(cluster, "shard", "split", "0", "--watch")
    store.stop()
    shutil.rmtree(meta)
    shutil.copytree(older, meta)
    store.expect_refusal()
    expect(f"{meta} has lost records" in store.node.log(700), store.node.log())
    report = store.salvage(meta)
    expect("lose" not in report and not store.expect_values(report), report)
    store.restart()


def test_damaged_control_files_lose_nothing(cluster):
    store = Store(cluster, 1, overwritten=False)
    for damage in (cut, os.remove, lambda file: file.write_bytes(b"\xff" * 32)):
        store.reset()
        for name in ("log.control", "meta.control"):
            damage(store.folder / name)
        store.node.start()
        expect(not store.expect_values(""), "a key is lost")


def test_no_oversized_file_of_a_data_directory_is_read_whole(cluster):
    # Just above the largest limit. A recovery copies the file, and gigabytes of that would stall
    # the syncs of other tests.
    size = 260 << 20
    store = Store(cluster, 1, overwritten=False)
    for pattern in ("log/*.log", "rows/0-*/CURRENT", "meta/CURRENT", "IDENTITY"):
        store.reset()
        file = newest(store.folder, pattern)
        os.truncate(file, size)
        for flags in ((), ("--recover", "all")):
            with subprocess.Popen(["timeout", "60", *store.node.command(), *flags], text=True,
                                  stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                  stderr=subprocess.STDOUT) as process:
                said = process.stdout.read()
                _, status, usage = os.wait4(process.pid, 0)
            expect(os.waitstatus_to_exitcode(status) in (0, 1) and str(file) in said, said)
            expect(usage.ru_maxrss << 10 < size, f"{file} {flags}: {usage.ru_maxrss} KiB resident")
