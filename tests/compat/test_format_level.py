"""The format level keeps a release in until the upgrade is finalized, and out afterwards."""
import release
from harness import expect, wait_until
from load import Load
from release import CURRENT_LEVEL, run_cli


def _restart_with(node, program):
    expect(node.terminate() == 0, f"node {node.number} did not stop cleanly")
    node.program = program
    return node.start()


def _expect_refused(node, words):
    node.spawn()
    expect(node.ended() == 1 and words in node.log(), f"the old node was not refused: {node.log()}")


def _level(node):
    return node.get_json("/v1/admin/cluster")["format_level"]


def test_finalizing_under_load_shuts_the_release_out(cluster):
    release.start_nodes_with(cluster, release.DAEMON)
    first, second, third = cluster.of(3, 4)
    sample = release.Sample(first)
    current = cluster.program("decreed")
    with Load(cluster, threads=2) as load:
        for node in (first, second, third):
            done = cluster.cli("--timeout", "20s", "upgrade", "finalize")
            expect(done.returncode == 1, f"finalized with a node of the release: {done}")
            expect(_level(first) == release.LEVEL, "the level rose early")
            _restart_with(node, current)
            cluster.wait_healthy()
        wait_until("the status says that finalizing is due",
                   lambda: first.get_json("/v1/admin/cluster")["upgrade_due"], 30)
        for words in (f"from {release.LEVEL} to {CURRENT_LEVEL}", f"already {CURRENT_LEVEL}"):
            said = run_cli(cluster, "upgrade", "finalize").decode()
            expect(words in said, f"expected '{words}': {said}")
        # Rows that the release wrote move, and are verified as the new level does it.
        first.set(rebalance="off")
        release.start_nodes_with(cluster, current)
        target = cluster.join()
        for shard in cluster.shards():
            run_cli(cluster, "move", "start", shard["id"], "--from", second.id, "--to", target.id,
                    "--watch")
        release.start_nodes_with(cluster, release.DAEMON)
        acknowledged = load.acknowledged
        wait_until("writes go on", lambda: load.acknowledged > acknowledged + 200, 30)
    load.expect_all_read_back()
    cluster.expect_equal_replicas()
    third.kill()
    third.program = release.DAEMON
    _expect_refused(third, f"has format {CURRENT_LEVEL}")
    third.program = current
    sample.expect_unchanged(third.start())
    _expect_refused(cluster.new_node("--join", f"127.0.0.1:{first.rpc}"), "upgrade this node")
    expect(run_cli(cluster, "get", "once", program=release.CLI).strip() == b"1", "old CLI failed")


def test_the_release_joins_and_reopens_a_cluster_founded_at_its_level(cluster):
    first = cluster.first(4, "--format-level", str(release.LEVEL))
    sample = release.Sample(first)
    release.start_nodes_with(cluster, release.DAEMON)
    release.expect_running(cluster.join(), release.DAEMON)
    release.start_nodes_with(cluster, cluster.program("decreed"))
    cluster.join()
    cluster.wait_healthy()
    expect(_level(first) == release.LEVEL, "the cluster is not at the level of the release")
    sample.expect_unchanged(_restart_with(first, release.DAEMON))
    cluster.wait_healthy()
    cluster.expect_equal_replicas()


def test_a_current_node_joins_a_released_cluster(cluster):
    release.start_nodes_with(cluster, release.DAEMON)
    cluster.first(4)
    release.start_nodes_with(cluster, cluster.program("decreed"))
    joined = cluster.join()
    release.expect_running(_restart_with(joined, release.DAEMON), release.DAEMON)
