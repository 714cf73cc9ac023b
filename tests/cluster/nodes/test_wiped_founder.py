"""The first node loses its data and starts again without --join."""
import shutil
import socket
import subprocess
from pathlib import Path

from credentials import with_tls
from harness import expect, wait_until
from peer import claim


def _wipe(node):
    node.kill()
    shutil.rmtree(node.folder)


def _expect_refusal_then_rejoin(cluster):
    first, second, third = cluster.nodes
    expect(cluster.cli("--timeout", "30s", "put", "k", "v").returncode == 0, "a put")
    cluster.expect_equal_replicas()
    _wipe(first)
    first.spawn()
    expect(first.ended(30) == 1 and "start with --join" in first.log(), first.log())
    second.kill()
    third.kill()
    first.spawn()
    expect(first.ended(30) == 1, "it remembers without its peers")
    second.start()
    third.start()
    _wipe(first)
    first.flags += ["--join", f"{second.host}:{second.rpc}"]
    first.start()
    expect(cluster.cli("--timeout", "30s", "get", "k").stdout == b"v", "it has returned")


def test_its_former_peers_stop_it(cluster):
    cluster.of(3, 2)
    _expect_refusal_then_rejoin(cluster)


def test_its_former_peers_stop_it_over_tls(cluster):
    with_tls(cluster, 3)
    cluster.wait_healthy()
    _expect_refusal_then_rejoin(cluster)


def test_it_is_stopped_after_its_id_was_removed(cluster):
    first, second, *_ = cluster.of(4, 1)
    cluster.expect_equal_replicas()
    _wipe(first)
    for action in ("drain", "remove"):
        wait_until(action, lambda: cluster.cli("node", action, "1").returncode == 0, 120, every=1)
    wait_until("it is removed",
               lambda: second.get_json("/v1/admin/cluster")["nodes_total"] == 3, 120)
    for node in cluster.live():  # or a link to the former member could still claim its address
        node.kill()
        node.start()
    first.spawn()
    expect(first.ended(30) == 1 and "start with --join" in first.log(), first.log())
    _wipe(first)
    first.flags += ["--join", f"{second.host}:{second.rpc}"]
    expect(first.start().id == 5, "a new member can use the address")


def test_only_a_node_certificate_can_stop_it(cluster):
    ca = with_tls(cluster)
    node = cluster.nodes[0]
    for cluster_id, context in ((2, ca.context()), (4, ca.context("client")),
                                (6, ca.context("node1"))):
        connection = socket.create_connection((node.host, node.rpc), timeout=20)
        with context.wrap_socket(connection, server_hostname=node.host) as secure:
            claim(secure, cluster_id)
    expect(node.ended(30) == 1 and f"member of cluster {6:016x}" in node.log(), node.log())


def test_a_deliberate_cluster_runs_beside_the_old_one_and_clients_do_not_mix_them(cluster):
    first, second, _ = cluster.of(3, 2)
    expect(second.call("PUT", "/v1/kv/k?timeout=9s", b"v").status == 201, "a put")
    cluster.expect_equal_replicas()
    _wipe(first)
    first.flags += ["--bootstrap-expect", "1"]
    first.start()
    wait_until("the former peers have called", lambda: "belongs to cluster" in first.log(), 30)
    for command in (["get", "k"], ["put", "k", "w"], ["scan"], ["status"], ["export", "-"],
                    ["backup", cluster.path("backup")]):
        done = cluster.cli(*command)
        expect(done.returncode == 1 and b"different clusters" in done.stderr
               and b"--join" in done.stderr, f"{done}")
    expect(first.call("GET", "/v1/kv/k").status == 404, "the new cluster serves and is empty")
    for _ in range(20):
        answer = second.call("GET", "/v1/kv/k?consistency=stale&timeout=9s")
        expect(answer.body == b"v", f"the old cluster passes over that address: {answer}")


def test_a_client_notices_peers_that_start_later(cluster):
    first, second = cluster.of(2, 1)
    second.kill()
    _wipe(first)
    first.flags += ["--bootstrap-expect", "1"]
    first.start()
    log = Path(cluster.path("watch.log"))

    def watch_says(text):
        first.call("PUT", "/v1/kv/k", b"some-value")
        return text in log.read_text()

    endpoints = ",".join(f"{node.host}:{node.rpc}" for node in (first, second))
    with log.open("w") as out, subprocess.Popen(
            [cluster.program("decree"), "--endpoints", endpoints, "watch"],
            stdout=out, stderr=out) as watch:
        try:
            wait_until("the client uses the lone node", lambda: watch_says("some-value"), 30)
            second.spawn()
            wait_until("it refuses", lambda: watch_says("different clusters"), 30)
        finally:
            watch.kill()
