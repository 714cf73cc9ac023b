"""The format level keeps release 0.1.0 in until the upgrade is finalized, and out afterwards."""
import release
from harness import expect, wait_until
from load import Load
from release import run_cli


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
            run_cli(cluster, "upgrade", "finalize", status=1)
            _restart_with(node, current)
            cluster.wait_healthy()
        wait_until("the status says that finalizing is due",
                   lambda: b"decree upgrade finalize" in run_cli(cluster, "status"), 30)
        expect(b"from 1 to 2" in run_cli(cluster, "upgrade", "finalize"), "the level did not rise")
        expect(b"already 2" in run_cli(cluster, "upgrade", "finalize"), "a repeat changed it")
        acknowledged = load.acknowledged
        wait_until("writes go on", lambda: load.acknowledged > acknowledged + 200, 30)
    load.expect_all_read_back()
    cluster.expect_equal_replicas()
    third.kill()
    third.program = release.DAEMON
    _expect_refused(third, "has format 2")
    third.program = current
    sample.expect_unchanged(third.start())
    _expect_refused(cluster.new_node("--join", f"127.0.0.1:{first.rpc}"), "upgrade this node")
    expect(run_cli(cluster, "get", "once", program=release.CLI).strip() == b"1", "old CLI failed")


def test_the_release_joins_and_reopens_a_cluster_founded_at_level_1(cluster):
    first = cluster.first(4, "--format-level", "1")
    sample = release.Sample(first)
    release.start_nodes_with(cluster, release.DAEMON)
    release.expect_running(cluster.join(), release.DAEMON)
    release.start_nodes_with(cluster, cluster.program("decreed"))
    cluster.join()
    cluster.wait_healthy()
    expect(_level(first) == 1, "the cluster is not at level 1")
    first.flags = []  # The release has no --format-level.
    sample.expect_unchanged(_restart_with(first, release.DAEMON))
    cluster.wait_healthy()
    cluster.expect_equal_replicas()


def test_a_current_node_joins_a_released_cluster(cluster):
    release.start_nodes_with(cluster, release.DAEMON)
    cluster.first(4)
    release.start_nodes_with(cluster, cluster.program("decreed"))
    joined = cluster.join()
    release.expect_running(_restart_with(joined, release.DAEMON), release.DAEMON)
