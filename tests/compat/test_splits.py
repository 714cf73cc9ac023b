"""A partly upgraded cluster splits, and the released command line follows."""
import subprocess

import release
from harness import expect, wait_until
from release import run_cli
from splits import RECORDS, await_sweeps, fill, split


def test_a_mixed_cluster_splits_and_a_released_client_follows(cluster):
    release.start_nodes_with(cluster, release.DAEMON)
    nodes = cluster.of(3, 2)
    nodes[0].set(rebalance="off")
    fill(cluster)
    split(cluster, 0)
    for shard, node in enumerate(nodes):
        node.kill()
        node.program = cluster.program("decreed")
        release.expect_running(node.start(), node.program)
        wait_until("all replicas respond", lambda: cluster.cli("check").returncode == 0, 60)
        split(cluster, shard)
        rows = run_cli(cluster, "scan", program=release.CLI).decode().splitlines()
        expect(rows == [f"{key}\t{value}" for key, value in RECORDS.items()], "the scan differs")
    await_sweeps(cluster)
    wait_until("each key is in one shard",
               lambda: sum(shard["keys"] for shard in cluster.shards()) == len(RECORDS), 60)
    run_cli(cluster, "check", program=release.CLI)


def test_the_release_refuses_a_new_backup_and_names_the_cause(cluster):
    cluster.first("auto")
    fill(cluster)
    split(cluster, 0)
    run_cli(cluster, "backup", cluster.path("backup"))
    run_cli(cluster, "backup", "verify", cluster.path("backup"))
    old = subprocess.run([release.CLI, "backup", "verify", cluster.path("backup")],
                         capture_output=True, timeout=60, check=False)
    expect(old.returncode == 1 and b"a newer Decree wrote it" in old.stderr, f"{old}")
