"""Keys that an import or a restore has put into a new store outlast compactions beside readers."""
import json
import random
import urllib.parse

from backups import filled_cluster, restore_backup, take_backup
from batches import op, results, scan
from harness import expect
from load import Threads
from splits import run, split

ROWS_PER_SHARD = 2500  # of 1 KB: each shard ingests them as one table


class _Counters(Threads):
    def __init__(self, node):
        super().__init__(2)
        self.node = node
        self.counts = set()

    def _run(self, _):
        while not self.counts or not self._stop.is_set():
            answer = self.node.call("GET", "/v1/kv?count=true&timeout=60s", timeout=70)
            self.counts.add(answer.json().get("count", repr(answer)))


def _records(shards):
    rng = random.Random(1)
    return {f"k/{i:06}": rng.randbytes(500).hex() for i in range(shards * ROWS_PER_SHARD)}


def _take_snapshot(node):
    answer = node.call("POST", "/v1/snapshots?timeout=60s&ttl=1h", b"", timeout=70)
    expect(answer.status == 201, f"{answer}")
    return answer.json()["id"]


def _expect_records(cluster, node, records):
    lines = map(json.loads, run(cluster, "export", "-", node=node).stdout.splitlines())
    found = {line["key"]: line["value"] for line in lines}
    expect(found == records, f"{len(found)} of {len(records)} keys are left")


def _expect_snapshot(node, snapshot, records):
    found, cursor = {}, ""
    while cursor is not None:
        page = scan(node, f"snapshot={snapshot}&limit=1000{cursor}")
        found.update((item["key"], item["value"]) for item in page["items"])
        cursor = None if page["complete"] else "&cursor=" + urllib.parse.quote(page["cursor"])
    expect(found == records, f"the snapshot has {len(found)} of {len(records)} keys")


def _compact_beside_a_snapshot(cluster, node, records):
    """The first compaction writes the rows to RocksDB, so that the snapshot is one of RocksDB's."""
    run(cluster, "compact", node=node)
    snapshot = _take_snapshot(node)
    run(cluster, "compact", node=node)
    _expect_records(cluster, node, records)
    kept = dict(list(records.items())[100:])
    results(node, [op("delete", key) for key in records if key not in kept])
    run(cluster, "compact", node=node)
    _expect_records(cluster, node, kept)
    _expect_snapshot(node, snapshot, records)
    run(cluster, "check", node=node)
    return kept


def test_an_import_outlasts_a_compaction_beside_a_snapshot(cluster):
    node = cluster.first("auto")
    records = _records(1)
    filled_cluster(cluster, records)
    kept = _compact_beside_a_snapshot(cluster, node, records)
    node.terminate()
    _expect_records(cluster, node.start(), kept)


def test_a_restore_outlasts_a_compaction_beside_a_snapshot(cluster):
    cluster.first(2)
    records = _records(2)
    filled_cluster(cluster, records)
    take_backup(cluster, cluster.path("backup"))
    _compact_beside_a_snapshot(cluster, restore_backup(cluster, cluster.path("backup"), 2), records)


def test_sorted_batches_outlast_it_on_three_nodes_and_after_a_split(cluster):
    nodes = cluster.gatherers(3, 1)
    for node in nodes:
        node.spawn()
    for node in nodes:
        node.await_ports(60)
    cluster.wait_healthy()
    records = _records(1)
    puts = [op("put", key, value=value) for key, value in records.items()]
    for first in range(0, len(puts), 100):
        results(nodes[0], puts[first:first + 100])
    kept = _compact_beside_a_snapshot(cluster, nodes[0], records)
    split(cluster, 0)
    _compact_beside_a_snapshot(cluster, nodes[0], kept)


def test_an_import_outlasts_a_compaction_beside_counts(cluster):
    node = cluster.first(16)
    records = _records(16)
    filled_cluster(cluster, records)
    with _Counters(node) as counters:
        run(cluster, "compact")
    expect(counters.counts == {len(records)}, f"{counters.counts} instead of {len(records)} keys")
    _expect_records(cluster, node, records)
