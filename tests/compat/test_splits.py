"""After a split, a released client gets a right result or an error that says to upgrade."""
import subprocess

import release
from harness import Skipped, expect, wait_until
from load import Load, keys_of_every_shard, kv
from release import run_cli
from splits import RECORDS, await_sweeps, expect_records, fill, run, split


def _old(cluster, *arguments):
    return cluster.cli("--timeout", "20s", *arguments, program=release.CLI)


def _expect_told_to_upgrade(done):
    expect(done.returncode != 0 and b"upgrade" in done.stderr, f"no clear refusal: {done}")


def test_a_released_client_keeps_the_shards_that_have_not_split(cluster):
    if release.LEVEL >= 3:
        raise Skipped(f"release {release.VERSION} follows splits")
    node = cluster.of(3, 2)[0]
    fill(cluster)
    whole, divided = sorted(keys_of_every_shard(node, 2),
                            key=lambda key: node.call("GET", kv(key)).headers["Decree-Shard"])
    for key in (whole, divided):
        run_cli(cluster, "put", key, "before", program=release.CLI)

    # The reports that tell of this put also tell of the old client.
    run_cli(cluster, "put", "last", "1")
    wait_until("every node has reported", lambda: sum(s["keys"] for s in cluster.shards()) ==
               len(RECORDS) + 3 and all(len({r["applied"] for r in shard["replicas"]}) == 1
                                        for shard in cluster.shards()))
    refused = cluster.cli("shard", "split", "1")
    expect(refused.returncode != 0 and b"--force" in refused.stderr, f"no refusal: {refused}")
    with subprocess.Popen([release.CLI, "--endpoints", f"{node.host}:{node.rpc}", "watch"],
                          stdout=subprocess.DEVNULL, stderr=subprocess.PIPE) as watch:
        try:
            split(cluster, 1, "--force")
            errors = watch.communicate(timeout=60)[1]
        finally:
            watch.kill()
    expect(watch.returncode != 0 and b"upgrade" in errors, f"the watch ended with {errors!r}")

    run_cli(cluster, "put", whole, "after", program=release.CLI)
    expect(run_cli(cluster, "get", whole, program=release.CLI).strip() == b"after", "the get")
    for arguments in (["put", divided, "after"], ["get", divided], ["scan"], ["check"],
                      ["export", cluster.path("export")], ["backup", cluster.path("old")]):
        _expect_told_to_upgrade(_old(cluster, *arguments))
    expect(run_cli(cluster, "get", divided).strip() == b"before", "a refused put was applied")
    expect_records(cluster)


def test_a_mixed_cluster_splits_and_a_released_client_follows(cluster):
    if release.LEVEL < 3:
        raise Skipped(f"release {release.VERSION} cannot split")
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


def test_an_upgrade_in_mid_sweep_ends_with_exact_counts(cluster):
    if release.LEVEL != 3:
        raise Skipped(f"release {release.VERSION} does not sweep")
    release.start_nodes_with(cluster, release.DAEMON)
    nodes = cluster.of(3, 1)
    fill(cluster)
    more = 300_000
    run(cluster, "import", "--format", "tsv", "-",
        stdin="".join(f"more/{i}\tv\n" for i in range(more)).encode())

    def keys():
        return sum(shard["keys"] for shard in cluster.shards())

    with Load(cluster) as load:  # which slows the sweep
        split(cluster, 0)
        wait_until("both halves are sweeping", lambda: all(
            0 < shard["keys"] < more for shard in cluster.shards()), 60)
        for node in nodes:
            node.kill()
        for node in nodes:
            node.program = cluster.program("decreed")
            node.start()
        wait_until("the sweep goes on", lambda: keys() > 1.2 * more, 60)
        wait_until("the upgrade is finalized",
                   lambda: cluster.cli("upgrade", "finalize").returncode == 0, 60)
        await_sweeps(cluster)
    load.expect_all_read_back()
    loaded = nodes[0].get_json("/v1/kv?prefix=load/&count=true")["count"]
    wait_until("each key is in one shard", lambda: keys() == len(RECORDS) + more + loaded, 60)
    expect_records(cluster)
    run(cluster, "check")


def test_a_release_reads_or_refuses_the_backup_of_a_store_that_has_split(cluster):
    cluster.first("auto")
    fill(cluster)
    split(cluster, 0)
    run_cli(cluster, "backup", cluster.path("backup"))
    done = _old(cluster, "backup", "verify", cluster.path("backup"))
    if release.LEVEL >= 3:
        expect(done.returncode == 0, f"the release refused it: {done}")
    else:
        expect(done.returncode != 0 and b"format" in done.stderr, f"the release read it: {done}")
