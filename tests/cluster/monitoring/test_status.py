"""What the programs say about the cluster's health, and what strangers can write to its log."""
import socket

from harness import expect, wait_until
from splits import run


def _rows(cluster):
    return [line.split("\t") for line in run(cluster, "status").stdout.decode().splitlines()]


def test_status_names_the_nodes_that_a_shard_needs(cluster):
    first, *_ = cluster.of(3, 1)
    first.set(rebalance="off")
    others = [cluster.join(), cluster.join()]
    for source, target in zip((2, 3), others):
        wait_until("the move", lambda: cluster.cli(
            "move", "start", "0", "--from", str(source), "--to", str(target.id),
            "--watch").returncode == 0, 60)
    for node in others:
        node.kill()
    wait_until("both repairs are given up", lambda: sum(
        "cannot be repaired" in row[1] for row in _rows(cluster)) == 2, 60)
    rows = _rows(cluster)
    expect(["unavailable", "1"] in rows and ["without leader", "1"] in rows, rows)
    alarm = next(row[1] for row in rows if row[0] == "ALARM")
    expect(alarm.startswith("reads and writes of shard 0") and alarm.endswith("nodes 4, 5"), alarm)
    wait_until("the metric", lambda: any(b"\ndecree_shards_unavailable 1\n" in node.call(
        "GET", "/metrics").body for node in cluster.live()), 30)
    for node in cluster.nodes[1:3]:
        node.kill()
    wait_until("the last node says what it knows", lambda: first.call(
        "GET", "/v1/admin/cluster").json().get("detail", "").endswith("nodes 2, 3, 4, 5"), 60)
    told = run(cluster, "status", status=5).stderr.decode()
    expect("shard 0" in told and "nodes 2, 3, 4, 5" in told, told)


def test_status_warns_of_fewer_replicas_than_configured(cluster):
    def warnings():
        return [row[1] for row in _rows(cluster) if row[0] == "WARNING"]
    cluster.first(4)
    few = "data has fewer replicas than configured: 1 of 3; add 2 nodes"
    wait_until("the warning of one node", lambda: warnings() == [few], 30)
    cluster.join()
    third = cluster.join()
    wait_until("no warning", lambda: not warnings(), 60)
    third.kill()
    wait_until("the warning of a lost node", lambda: any(
        text.startswith("4 of 4 shards have fewer live replicas") for text in warnings()), 30)


def test_setting_fewer_replicas_says_what_is_lost(cluster):
    cluster.first(1)
    for replicas, warning in ((5, None), (4, "from 2 to 1"), (3, None), (2, "from 1 to 0")):
        said = run(cluster, "rebalance", "set", "replicas", str(replicas)).stderr.decode()
        expect(warning in said if warning else not said, f"{replicas}: {said!r}")


def test_all_moves_are_paused_and_resumed(cluster):
    cluster.first(2)
    run(cluster, "move", "pause", status=2)
    expect(run(cluster, "move", "pause", "--all").stdout == b"all moves are paused\n", "pause")
    expect(any("all moves are paused" in row[1] for row in _rows(cluster)), "status is silent")
    expect(b"resume --all" in run(cluster, "shard", "split", "0", status=1).stderr, "a split")
    run(cluster, "move", "resume", "--all")
    run(cluster, "shard", "split", "0", "--watch")


def test_strangers_cannot_fill_the_log(cluster):
    node = cluster.first(1)
    for _ in range(300):
        socket.create_connection((node.host, node.rpc)).close()
    run(cluster, "status")
    expect("connection from" not in node.log(1 << 20), node.log())
    for _ in range(300):
        with socket.create_connection((node.host, node.rpc)) as stranger:
            stranger.sendall(b"GET / HTTP/1.0\r\n\r\n")
    wait_until("the limit", lambda: "further such lines are dropped" in node.log(1 << 20), 30)
    expect(node.log(1 << 20).count("connection from") <= 80, node.log())
