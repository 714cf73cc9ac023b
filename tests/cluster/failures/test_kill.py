"""kill -9 of any one of three nodes under load: nothing acknowledged is lost, writes go on."""
from harness import wait_until
from load import Load, keys_of_every_shard
from recovery import expect_every_shard_writes, has_caught_up

SHARDS = 8


def test_any_of_three_nodes_may_be_killed(cluster):
    nodes = cluster.of(3, SHARDS)
    keys = keys_of_every_shard(nodes[0], SHARDS)
    with Load(cluster) as load:
        for victim in nodes:
            victim.kill()
            expect_every_shard_writes(cluster, keys)
            victim.start()
            wait_until(f"node {victim.number} is ready again",
                       lambda v=victim: v.call("GET", "/readyz").status == 200, 20)
            wait_until(f"node {victim.number} has caught up",
                       lambda v=victim: has_caught_up(cluster, v), 30)
    load.expect_all_read_back()
    cluster.expect_equal_replicas()


def test_a_restarted_cluster_has_everything(cluster):
    nodes = cluster.of(3, SHARDS)
    with Load(cluster) as load:
        wait_until("some writes", lambda: load.acknowledged > 300, 20)
        for node in nodes:
            node.kill()
    for node in nodes:
        node.start()
    cluster.wait_healthy()
    load.expect_all_read_back()
    cluster.expect_equal_replicas()
