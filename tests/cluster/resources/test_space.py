"""The space of deleted and replaced rows returns by itself, and a snapshot keeps no memory."""
import base64
import random
import time
from pathlib import Path

from harness import Skipped, expect, wait_until
from load import kv
from splits import run
from table_files import allowed_table_bytes, table_bytes

MIB = 1 << 20


def _load(cluster, count, size, prefix="k/"):
    """Returns the size of the values, which do not compress."""
    lines = b"".join(b"%s%07d\t%s\n" % (prefix.encode(), number,
                                        base64.b64encode(random.randbytes(size * 3 // 4)))
                     for number in range(count))
    run(cluster, "import", "--format", "tsv", "-", stdin=lines)
    return count * size


def _take_snapshot(node, query=""):
    answer = node.call("POST", f"/v1/snapshots?timeout=60s&ttl=1h{query}", b"", timeout=70)
    expect(answer.status == 201, f"{answer}")
    return answer.json()["id"]


def _metric(node, name):
    lines = node.call("GET", "/metrics").body.decode().splitlines()
    return sum(float(line.split()[-1]) for line in lines
               if line.startswith((f"{name} ", f"{name}{{")))


def _compacted_bytes(node):
    return _metric(node, "decree_disk_compacted_bytes_total")


def _await_space(node, live_bytes):
    """Beside light traffic, which overwrites a key."""
    def has_returned():
        node.call("PUT", kv("heartbeat"), b"alive")
        return table_bytes(node) <= allowed_table_bytes(live_bytes, 1)
    wait_until(f"the tables of {live_bytes} live bytes shrink", has_returned, 120, every=0.2)


def _restart(node):
    expect(node.terminate() == 0, "the node did not stop cleanly")
    node.start()


def _overwritten_beside_a_snapshot(cluster, count, size):
    node = cluster.first(1)
    live = _load(cluster, count, size)
    run(cluster, "compact")
    snapshot = _take_snapshot(node, "&prefix=other/")
    _load(cluster, count, size)
    run(cluster, "compact")
    expect(table_bytes(node) >= 2 * live, "the snapshot has kept nothing")
    return node, live, snapshot


def _expect_space_after_a_release(cluster, count, size):
    node, live, snapshot = _overwritten_beside_a_snapshot(cluster, count, size)
    time.sleep(12)  # so that the replica's own compaction is futile too
    expect(node.call("DELETE", f"/v1/snapshots/{snapshot}").status == 204, "no release")
    _await_space(node, live)


def test_space_returns_after_a_snapshot(cluster):
    _expect_space_after_a_release(cluster, 5000, 2000)


def test_the_space_of_blobs_returns_after_a_snapshot(cluster):
    _expect_space_after_a_release(cluster, 600, 16_000)


def test_space_returns_if_a_restart_ends_the_snapshot(cluster):
    node, live, _ = _overwritten_beside_a_snapshot(cluster, 5000, 2000)
    _restart(node)
    _await_space(node, live)


def test_small_overwritten_values_free_their_space(cluster):
    node = cluster.first(1)
    live = _load(cluster, 50_000, 200) + 50_000 * 24
    run(cluster, "compact")
    before = _compacted_bytes(node)
    _load(cluster, 50_000, 200)
    wait_until("the replica compacts", lambda: _compacted_bytes(node) > before, 120)
    _await_space(node, live)


def _expect_space_from_short_runs(cluster, stop):
    node = cluster.first(1)
    _load(cluster, 5000, 2000)
    _load(cluster, 100, 2000, "kept/")
    run(cluster, "compact")
    run(cluster, "del", "--prefix", "k/")

    def has_returned():
        stop(node)
        node.start()
        time.sleep(1)
        return table_bytes(node) <= allowed_table_bytes(200_000, 1)
    wait_until("the tables shrink in runs of a second", has_returned, 60)
    expect(node.get_json("/v1/kv?count=true")["count"] == 100, "keys are missing")


def test_a_program_that_runs_for_a_second_reclaims_space(cluster):
    _expect_space_from_short_runs(cluster, lambda node: node.terminate())


def test_a_program_that_is_killed_after_a_second_reclaims_space(cluster):
    _expect_space_from_short_runs(cluster, lambda node: node.kill())


def test_a_restart_rewrites_nothing_if_there_is_no_garbage(cluster):
    """Small keys with a TTL take several times their size, and blobs hide theirs."""
    node = cluster.first(1)
    lines = b"".join(b'{"key":"t%d","value":"v","expires_at":"4000000000000"}\n' % number
                     for number in range(30_000))
    run(cluster, "import", "--format", "jsonl", "-", stdin=lines)
    _load(cluster, 100, 16_000)
    run(cluster, "compact")
    _restart(node)
    time.sleep(2)
    expect(_compacted_bytes(node) == 0, f"{_compacted_bytes(node)} bytes were compacted")


def test_garbage_beside_unnoticed_damage_stops_no_write(cluster):
    node = cluster.first(1)
    _load(cluster, 8000, 1000)
    run(cluster, "compact")
    table = max(Path(node.folder).glob("rows/0-*/*.sst"), key=lambda path: path.stat().st_size)
    _load(cluster, 3000, 1000)
    expect(node.terminate() == 0, "the node did not stop cleanly")
    content = bytearray(table.read_bytes())
    content[len(content) * 3 // 4] ^= 1
    table.write_bytes(content)
    node.start()
    wait_until("the damage is reported",
               lambda: b"replica_damaged" in node.call("GET", "/v1/admin/cluster").body)
    expect("background error" not in node.log(100_000).lower(), node.log())
    for number in range(5):
        expect(node.call("PUT", kv(f"new{number}"), random.randbytes(MIB)).status == 201, "no put")


def test_a_snapshot_keeps_no_memory_beside_writes(cluster):
    """The first is of a store without databases, and the second of read-only databases."""
    node = cluster.first(64, "--memory", "128MiB")
    if node.peak_memory() is None:
        raise Skipped("resident memory depends on the allocator, and this build has another one")
    _load(cluster, 2000, 1000, "old/")
    snapshot = _take_snapshot(node)
    for round_number in range(2):
        for tag in range(40):
            _load(cluster, 1000, 3500, f"{{{round_number}.{tag}}}/")
        expect(node.peak_memory() <= 128 * MIB, f"the peak was {node.peak_memory() / MIB} MiB")
        kept = _metric(node, "decree_read_snapshot_memory_bytes")
        expect(0 < kept < MIB, f"the snapshot keeps {kept} bytes")
        count = node.get_json(f"/v1/kv?count=true&timeout=60s&snapshot={snapshot}")["count"]
        expect(count == 2000 + 40_000 * round_number, f"the snapshot has {count} keys")
        _restart(node)
        snapshot = _take_snapshot(node)
