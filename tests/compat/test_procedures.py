"""The two procedures of an upgrade work, and any other is refused and changes nothing."""
from pathlib import Path

import recordings
import release
from bank import Bank, Lists
from harness import expect, wait_until
from release import CURRENT_LEVEL, run_cli


def _released_cluster(cluster, level):
    release.start_nodes_with(cluster, release.DAEMON)
    cluster.first(4, "--format-level", str(level))
    nodes = [cluster.nodes[0], cluster.join(), cluster.join()]
    cluster.wait_healthy()
    release.start_nodes_with(cluster, cluster.program("decreed"))
    return nodes


def _status(node):
    return node.get_json("/v1/admin/cluster?timeout=20s", 30)


def _identity(node):
    return (Path(node.folder) / "IDENTITY").read_text()


def _expect_refused(node, words):
    node.spawn()
    expect(node.ended() == 1 and words in node.log(), f"it was not refused: {node.log()}")


def _upgrade(node):
    node.program = node.cluster.program("decreed")
    return node


def test_a_rolling_upgrade_stays_strictly_serializable(cluster):
    nodes = _released_cluster(cluster, release.LEVEL)
    addresses = [(node.host, node.http) for node in nodes]

    def await_progress():
        goal = bank.committed() + 100
        wait_until("transfers go on", lambda: bank.committed() > goal, 60)

    with Bank(addresses, threads=3).open(nodes[0]) as bank, Lists(addresses, threads=3) as lists:
        for node, stop in zip(nodes, ("terminate", "kill", "terminate")):
            await_progress()
            getattr(node, stop)()
            await_progress()
            _upgrade(node).start()
            cluster.wait_healthy()
        wait_until("it is finalized", lambda: not cluster.cli("upgrade", "finalize").returncode, 60)
        await_progress()
    bank.close(nodes[0])
    lists.close()
    expect(not bank.complaints and not lists.complaints, f"{bank.complaints} {lists.complaints}")
    expect(_status(nodes[0])["format_level"] == CURRENT_LEVEL, "the level did not rise")
    cluster.expect_equal_replicas()


def test_an_unfinalized_cluster_cannot_roll_but_can_be_stopped(cluster):
    nodes = _released_cluster(cluster, level=3)
    sample, node = release.Sample(nodes[0]), nodes[2]
    identity = _identity(node)
    node.terminate()
    _expect_refused(_upgrade(node), "Stop all nodes")
    _expect_refused(cluster.new_node("--join", f"127.0.0.1:{nodes[0].rpc}"), "Upgrade that cluster")
    refused = cluster.cli("--timeout", "1s", "get", "once")
    expect(refused.returncode == 1 and b"upgrade finalize" in refused.stderr, f"{refused}")
    expect(_identity(node) == identity and _status(nodes[0])["nodes_total"] == 3, "it has changed")
    node.program = release.DAEMON
    sample.expect_unchanged(node.start())

    for each in nodes:
        each.kill()
    for each in nodes:
        _upgrade(each).spawn()
    for each in nodes:
        sample.expect_unchanged(each.await_ports())
    wait_until("placement follows", lambda: _status(node)["format_level"] == release.LEVEL)
    cluster.wait_healthy()
    cluster.expect_equal_replicas()
    expect(run_cli(cluster, "get", "once", program=release.CLI).strip() == b"1", "old CLI failed")
    node.kill()
    node.program = release.DAEMON
    _expect_refused(node, f"has format {CURRENT_LEVEL}")


def test_a_refused_join_leaves_the_directory_to_the_release(cluster):
    nodes = _released_cluster(cluster, level=3)
    node = cluster.new_node("--join", f"127.0.0.1:{nodes[0].rpc}")
    _expect_refused(node, "Upgrade that cluster")
    node.program = release.DAEMON
    node.start().terminate()
    _expect_refused(_upgrade(node), "Stop all nodes")
    expect(b"too old for this release" in run_cli(cluster, "status"), "the status has no advice")


def test_a_finalization_that_failed_halfway_lets_no_node_roll(cluster):
    expected = recordings.unpack("0.7.0-placement-behind", cluster.folder)
    with recordings.own_network():
        *others, node = recordings.recorded_nodes(cluster, expected)
        for other in others:
            other.program = release.DAEMON
        recordings.start_together(others)
        expect(f"format {release.LEVEL}" in _identity(node), _identity(node))
        _expect_refused(node, "Stop all nodes")


def test_a_single_node_is_finalized_unless_it_is_told_otherwise(cluster):
    release.start_nodes_with(cluster, release.DAEMON)
    node = cluster.first(2)
    sample = release.Sample(node)
    node.environment = {**node.environment, "DECREE_AUTO_FINALIZE": "off"}
    for program in (cluster.program("decreed"), release.DAEMON):
        node.terminate()
        node.program = program
        sample.expect_unchanged(node.start())
    node.terminate()
    del node.environment["DECREE_AUTO_FINALIZE"]
    expect(_status(_upgrade(node).start())["format_level"] == CURRENT_LEVEL, "it was not finalized")
    sample.expect_unchanged(node)
