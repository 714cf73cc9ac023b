"""Scans, lists, counts and prefix deletes of large values: what they read, and on a slow disk."""
import base64
import json
import os
import struct
from pathlib import Path

from harness import expect, wait_until
from range_checks import expect_status
from splits import run
from table_files import with_slow_reads

_MIB = 1 << 20


def _fill(cluster, node, count, value_bytes):
    """After a restart, every value is in a file and no cache holds it. Returns the keys."""
    keys = [f"doc/{i:05}" for i in range(count)]
    lines = [b"%s\t%s\n" % (key.encode(), base64.b64encode(os.urandom(value_bytes * 3 // 4)))
             for key in keys]
    run(cluster, "import", "-", stdin=b"".join(lines))
    run(cluster, "compact")
    _restart(cluster, node)
    return keys


def _restart(cluster, node):
    node.terminate()
    node.start()
    cluster.wait_healthy()


def _bytes_read(node):
    return int(Path(f"/proc/{node.process.pid}/io").read_text().split()[1])


def _pages(node, query):
    cursor = ""
    while True:
        page = node.get_json(f"/v1/kv?prefix=doc/&{query}{cursor}")
        yield [item["key"] for item in page["items"]]
        if page["complete"]:
            return
        cursor = f"&cursor={page['cursor']}"


def _keys(node, query):
    return [key for page in _pages(node, query) for key in page]


def _count(node, query=""):
    return node.get_json(f"/v1/kv?prefix=doc/&count=true&timeout=60s&{query}")["count"]


def _expect_each_value_is_read_once(cluster, shards, value_bytes):
    node = cluster.first(shards)
    total = 40 * _MIB
    keys = _fill(cluster, node, total // value_bytes, value_bytes)
    reads = (("count", lambda: _count(node) == len(keys), 0.1 if value_bytes >= 8192 else 1.5),
             ("list", lambda: _keys(node, "keys_only=true&timeout=60s") == keys, 1.5),
             ("scan", lambda: _keys(node, "reverse=true&timeout=60s") == keys[::-1], 1.5))
    for name, is_right, limit in reads:
        before = _bytes_read(node)
        expect(is_right(), f"the {name} is wrong")
        ratio = (_bytes_read(node) - before) / total
        expect(ratio <= limit, f"the {name} read {ratio:.2f} times the data")
        _restart(cluster, node)


def test_one_shard_reads_each_large_value_once(cluster):
    _expect_each_value_is_read_once(cluster, 1, _MIB)


def test_many_shards_read_each_large_value_once(cluster):
    _expect_each_value_is_read_once(cluster, 32, _MIB)


def test_few_shards_read_each_medium_value_once(cluster):
    _expect_each_value_is_read_once(cluster, 4, 6000)


def test_a_snapshot_counts_without_values_unless_they_expire(cluster):
    node = cluster.first(2)
    keys = _fill(cluster, node, 8, _MIB)
    snapshot = node.call("POST", "/v1/snapshots?timeout=60s", b"").json()["id"]
    before = _bytes_read(node)
    expect(_count(node, f"snapshot={snapshot}") == len(keys), "the count is wrong")
    expect(_bytes_read(node) - before < _MIB, "the count has loaded a value")
    node.call("PUT", "/v1/kv/doc/brief?ttl=3s&timeout=60s", os.urandom(_MIB), timeout=70)
    run(cluster, "compact")
    wait_until("the count leaves out the expired key", lambda: _count(node) == len(keys), 60)


def test_a_slow_disk_shortens_pages_and_fails_nothing(cluster):
    _, set_delay = with_slow_reads(cluster)
    node = cluster.first(32)
    keys = _fill(cluster, node, 160, _MIB)
    expect(_count(node) == len(keys), "the count is wrong")  # opens the files
    set_delay(25_000)
    pages = list(_pages(node, "keys_only=true"))
    expect(len(pages) > 1 and all(pages[:-1]), f"pages of {[len(page) for page in pages]} keys")
    expect(sum(pages, []) == keys, "the list is wrong")
    counted = node.call("GET", "/v1/kv?prefix=doc/&count=true&range_token=true", timeout=60)
    expect(counted.status == 200 and counted.json()["count"] == len(keys), f"{counted}")
    expect_status(node, [{"op": "check_range", "token": counted.json()["range_token"]}], 200)
    deleted = node.call("DELETE", "/v1/kv?prefix=doc/", timeout=120)
    expect(deleted.status == 200 and deleted.json()["deleted"] == len(keys), f"{deleted}")


def test_a_slow_read_is_sent_once_and_not_blamed_on_silence(cluster):
    control, set_delay = with_slow_reads(cluster)
    node = cluster.first(1)
    _fill(cluster, node, 1, _MIB)
    expect(_count(node) == 1, "the count is wrong")  # opens the files

    def delayed_reads():
        return struct.unpack("qq", control.read_bytes())[1]

    set_delay(600_000_000)
    answer = node.call("GET", "/v1/kv?prefix=doc/&timeout=3s", timeout=60)
    expect(answer.status == 503 and "is up, but" in answer.json()["detail"], f"{answer}")
    expect(delayed_reads() == 1, f"{delayed_reads()} reads for one request over HTTP")
    done = cluster.cli("--timeout", "4s", "scan", "--prefix", "doc/")
    expect(done.returncode == 5 and b"is up, but" in done.stderr, f"{done}")
    expect(delayed_reads() == 2, f"{delayed_reads() - 1} reads for one native request")
    set_delay(0)


def test_a_snapshot_ends_at_once_when_its_node_is_removed(cluster):
    nodes = cluster.of(4, 4)
    snapshot = nodes[0].call("POST", "/v1/snapshots?timeout=60s&ttl=1h", b"").json()["id"]
    holder = next(node for node in reversed(nodes)
                  if b"\ndecree_read_snapshots 0\n" not in node.call("GET", "/metrics").body)
    holder.terminate()
    run(cluster, "node", "drain", str(holder.id), "--wait")
    run(cluster, "node", "remove", str(holder.id))
    target = f"/v1/kv?count=true&snapshot={snapshot}&timeout=1h"
    answer = cluster.live()[0].call("GET", target, timeout=120)
    expect(answer.status == 410 and "removed" in answer.json()["detail"], f"{answer}")


def test_a_dry_run_counts_the_keys_and_deletes_none(cluster):
    cluster.first(2)
    for key in ("a/1", "a/2", "b"):
        run(cluster, "put", key, "v")
    expect(run(cluster, "del", "--prefix", "a/", "--dry-run").stdout == b"2\n", "the plain form")
    as_json = run(cluster, "-o", "json", "del", "--hex", "--prefix", "61", "--dry-run").stdout
    expect(json.loads(as_json) == {"count": 2}, as_json)
    run(cluster, "del", "b", "--dry-run", status=2)
    run(cluster, "del", "--prefix", "", "--dry-run", status=2)
    expect(run(cluster, "scan", "--count").stdout == b"3\n", "a key was deleted")
