"""Released and current nodes serve side by side, and move shards in both directions."""
import json

import release
from harness import expect, wait_until
from load import Load


def _move(cluster, node, inbound):
    """Moves one replica to or from the node. With four nodes, each shard is absent from one."""
    everyone = {other.id for other in cluster.nodes}
    for shard in cluster.shards():
        holders = {replica["node"] for replica in shard["replicas"]}
        if (node.id in holders) != inbound:
            break
    source = min(holders) if inbound else node.id
    [target] = everyone - holders
    expect(node.id in (source, target), f"no shard can move to node {node.id}")
    answer = node.call("POST", "/v1/admin/moves?timeout=20s", timeout=30,
                       body=json.dumps({"shard": shard["id"], "from": source, "to": target}))
    expect(answer.status == 202, f"the move was refused: {answer}")
    return answer.headers["Location"]


def _finish(node, move):
    wait_until("the move ends", lambda: node.get_json(move)["stage"] in ("done", "rolled_back"), 90)
    expect(node.get_json(move)["stage"] == "done", f"the move failed: {node.get_json(move)}")


def _roll(cluster, program, load):
    for node in cluster.nodes:
        acknowledged = load.acknowledged
        # A slow move is still copying at the restart: one build starts it, the other finishes it.
        node.set(move_rate_bytes_per_s=1 << 20)
        move = _move(cluster, node, inbound=False)
        expect(node.terminate() == 0, f"node {node.number} did not stop cleanly")
        node.program = program
        release.expect_running(node.start(), program)
        node.set(move_rate_bytes_per_s=64 << 20)
        _finish(node, move)
        wait_until("all nodes are up",
                   lambda: node.get_json("/v1/admin/cluster")["nodes_up"] == 4, 30)
        _finish(node, _move(cluster, node, inbound=True))
        cluster.wait_healthy()
        wait_until("writes go on", lambda: load.acknowledged > acknowledged + 50, 30)
        cluster.expect_equal_replicas()


def test_upgrade_and_downgrade_under_load_with_moves(cluster):
    release.start_nodes_with(cluster, release.DAEMON)
    first = cluster.of(4, 8)[0]
    release.expect_running(first, release.DAEMON)
    wait_until("every node has replicas", lambda: all(
        node["replicas"] > 3 for node in first.get_json("/v1/admin/nodes")["nodes"]), 60)
    first.set(rebalance="off")
    cluster.wait_healthy()
    sample = release.Sample(first)
    with Load(cluster, threads=2) as load:
        for program in (cluster.program("decreed"), release.DAEMON):
            _roll(cluster, program, load)
            sample.expect_unchanged(first)
    load.expect_all_read_back()


def test_an_upgrade_alone_moves_no_data(cluster):
    release.start_nodes_with(cluster, release.DAEMON)
    first = cluster.of(5, 16)[0]
    release.Sample(first)

    def planned():
        answer = first.call("POST", "/v1/admin/plan?timeout=20s", "{}", timeout=30)
        expect(answer.status == 200, f"no plan: {answer}")
        return json.loads(answer.body)["moves"]

    wait_until("the moves end", lambda: not planned() and
               not first.get_json("/v1/admin/cluster")["moves_active"], 90)
    moves = len(first.get_json("/v1/admin/moves")["moves"])
    for node in cluster.nodes:
        node.terminate()
        node.program = cluster.program("decreed")
        node.start()
        cluster.wait_healthy()
    release.run_cli(cluster, "upgrade", "finalize")
    cluster.wait_healthy()
    expect(not planned(), f"moves are planned: {planned()}")
    expect(len(first.get_json("/v1/admin/moves")["moves"]) == moves, "a move has started")
