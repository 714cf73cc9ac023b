"""Released and current nodes form one cluster with --bootstrap-expect."""
import release
from harness import expect


def _form(cluster, released):
    nodes = cluster.gatherers(3, 2)
    nodes[released].program = release.DAEMON
    for node in nodes:
        node.spawn()
    for node in nodes:
        node.await_ports()
    cluster.wait_healthy()
    status = nodes[1].get_json("/v1/admin/cluster")
    expect(status["nodes_total"] == 3 and status["format_level"] == release.LEVEL, status)
    release.run_cli(cluster, "put", "k", "v")
    cluster.expect_equal_replicas()


def test_the_release_founds_the_cluster(cluster):
    _form(cluster, released=0)


def test_the_release_joins_the_cluster(cluster):
    _form(cluster, released=2)
