"""Range checks give the same results on released and current nodes, and after the upgrade."""
from typing import Any

import release
from batches import op, results
from harness import wait_until
from range_checks import check_of, expect_status


def _expect_checked(cluster: Any, check: dict[str, str]) -> None:
    for node in cluster.nodes:
        expect_status(node, [check, op("put", "r/new", value="v")], 200)
        expect_status(node, [check, op("put", "other", value="v")], 412)
        results(node, [op("delete", "r/new")])
    cluster.expect_equal_replicas()


def test_a_released_range_token_works_throughout_an_upgrade(cluster: Any) -> None:
    release.start_nodes_with(cluster, release.DAEMON)
    nodes = cluster.of(3, 2)
    nodes[0].set(rebalance="off")
    results(nodes[0], [op("put", f"r/{i}", value="v") for i in range(400)])
    check = check_of(nodes[0], "prefix=r/&count=true")
    for node in nodes:
        node.kill()
        node.program = cluster.program("decreed")
        release.expect_running(node.start(), node.program)

        def leads() -> bool:
            cluster.cli("shard", "transfer-leader", "0", "--to", str(node.id))
            return bool(cluster.shards()[0]["leader"] == node.id)
        cluster.wait_healthy()
        wait_until("the upgraded node leads a shard", leads, 60)
        _expect_checked(cluster, check)
    wait_until("the upgrade is finalized",
               lambda: cluster.cli("upgrade", "finalize").returncode == 0, 60)
    _expect_checked(cluster, check)
