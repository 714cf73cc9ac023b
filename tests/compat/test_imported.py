"""Rows that the release imported into a new store survive compactions beside a snapshot.

Release 0.6.0 ingested them with RocksDB's sequence number 0. A compaction drops such rows while a
snapshot has that number too.
"""
import json

import release
from harness import expect, wait_until
from release import run_cli

# Enough for an ingestion, and too few for a second one.
VALUES = {f"k{i:04}": f"{i:04}".ljust(1000, "v") for i in range(2100)}
DELETED_PREFIX = "k00"


def _import_with_the_release(cluster):
    release.start_nodes_with(cluster, release.DAEMON)
    node = cluster.first(1)
    release.start_nodes_with(cluster, cluster.program("decreed"))
    with open(cluster.path("rows.jsonl"), "w", encoding="utf-8") as file:
        file.writelines(json.dumps({"key": k, "value": v}) + "\n" for k, v in VALUES.items())
    run_cli(cluster, "import", cluster.path("rows.jsonl"), program=release.CLI)
    return node


def _call(node, method, target):
    answer = node.call(method, f"{target}&timeout=60s", timeout=90)
    expect(answer.status < 300, f"{method} {target}: {answer}")
    return answer.json()


def _expect_rows(node, expected, query=""):
    rows, cursor = {}, ""
    while True:
        page = _call(node, "GET", f"/v1/kv?limit=1000{query}{cursor}")
        rows |= {item["key"]: item["value"] for item in page["items"]}
        if page["complete"]:
            break
        cursor = f"&cursor={page['cursor']}"
    expect(rows == expected, f"the scan{query} has {len(rows)} rows, expected {len(expected)}")


def _compact_beside_a_snapshot(cluster, node):
    # This opens the database for writing. A view of a read-only one is no snapshot in RocksDB.
    run_cli(cluster, "compact", node=node)
    snapshot = _call(node, "POST", "/v1/snapshots?ttl=1h")["id"]
    run_cli(cluster, "compact", node=node)
    _call(node, "DELETE", f"/v1/kv?prefix={DELETED_PREFIX}")
    run_cli(cluster, "compact", node=node)
    _expect_rows(node, VALUES, f"&snapshot={snapshot}")
    remaining = {key: value for key, value in VALUES.items() if not key.startswith(DELETED_PREFIX)}
    _expect_rows(node, remaining)
    expect(node.terminate() == 0, "the stop failed")
    _expect_rows(node.start(), remaining)


def test_after_an_upgrade(cluster):
    node = _import_with_the_release(cluster)
    expect(node.terminate() == 0, "the stop failed")
    node.program = cluster.program("decreed")
    node.start()
    if release.LEVEL < 6:  # Snapshots need that level.
        wait_until("it is finalized", lambda: not cluster.cli("upgrade", "finalize").returncode)
    _compact_beside_a_snapshot(cluster, node)


def test_after_a_restore_of_its_backup(cluster):
    _import_with_the_release(cluster)
    run_cli(cluster, "backup", cluster.path("backup"), program=release.CLI)
    restored = cluster.first(1)
    run_cli(cluster, "restore", cluster.path("backup"), node=restored)
    _compact_beside_a_snapshot(cluster, restored)
