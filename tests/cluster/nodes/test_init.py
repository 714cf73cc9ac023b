"""An empty node that other machines can reach founds a cluster only after decreed --init."""
import contextlib
import os
import shutil
import socket
from pathlib import Path

from harness import Skipped, die_with_parent, expect, wait_until
from load import kv
from network import Network, allowed


@contextlib.contextmanager
def _machines(cluster, count):
    """Each new node has an address of its own network namespace."""
    if not allowed():
        raise Skipped("network namespaces need root")
    with Network(range(1, count + 1)) as network:
        def outfit(node):
            node.host, node.rpc, node.http = network.address(node.number), 4740, 4780
            node.preexec = lambda: (network.move_to(node.number), die_with_parent())
            node.flags.append("--insecure")
        cluster.outfit = outfit
        yield


def _expect_refusal(node):
    node.spawn()
    expect(node.ended(20) == 1, node.log())
    reason = node.log().splitlines()[-1]
    expect(all(step in reason for step in ("--init", "--join", "mounted")), reason)


def _init(node, *flags, status=0):
    done = node.init(*flags)
    expect(done.returncode == status, f"{done}")
    return done.stderr.decode()


def _files(folder):
    return {path: path.read_bytes() for path in Path(folder).rglob("*")
            if path.is_file() and path.name != "RESERVE"}


def test_a_wiped_first_node_founds_no_second_cluster_before_its_peers_return(cluster):
    with _machines(cluster, 3):
        first = cluster.first(2, "--bootstrap-expect", "1")
        peers = [cluster.join(), cluster.join()]
        cluster.wait_healthy()
        expect(first.call("PUT", kv("k") + "?timeout=9s", b"v").status == 201, "a put")
        cluster.expect_equal_replicas()
        for node in cluster.nodes:
            node.kill()
        shutil.rmtree(first.folder)
        first.flags = ["--insecure"]
        for _ in range(2):
            _expect_refusal(first)
        expect(not os.path.exists(first.folder), "the refused start has created its directory")
        for node in peers:
            node.start()
        first.flags += ["--join", f"{peers[0].host}:{peers[0].rpc}"]
        expect(first.start().call("GET", kv("k") + "?timeout=9s").body == b"v", "it has returned")


def test_a_refused_node_founds_a_cluster_with_the_options_of_init(cluster):
    with _machines(cluster, 2):
        node = cluster.new_node()
        _expect_refusal(node)
        expect("created cluster" in _init(node, "--shards", "2", "--replicas", "2"), "no report")
        node.start()
        cluster.join()
        expect(cluster.cli("--timeout", "30s", "put", "k", "v").returncode == 0, "a put")
        cluster.wait_healthy()
        expect(len(cluster.shards()) == 2, cluster.shards())
        expect(node.get_json("/v1/admin/settings")["replicas"] == 2, "replicas")
        expect(node.get_json("/v1/admin/nodes")["nodes"][0]["rpc"] == f"{node.host}:4740", "rpc")


def test_any_reachable_port_needs_init(cluster):
    with _machines(cluster, 1):
        node = cluster.new_node()
        reachable, node.host = f"{node.host}:4790", "127.0.0.1"
        node.flags += ["--admin-http", reachable]
        _expect_refusal(node)


def test_a_failed_join_is_no_store(cluster):
    with _machines(cluster, 1):
        node = cluster.new_node()
        node.flags += ["--join", f"{node.host}:4741"]
        node.spawn()
        wait_until("it waits", lambda: "waiting to join" in node.log(), 20)
        node.terminate()
        node.flags = ["--insecure", "--shards", "2"]
        _expect_refusal(node)
        _init(node)
        node.start()


def test_a_store_that_began_on_loopback_needs_no_init(cluster):
    with _machines(cluster, 1):
        node = cluster.new_node("--shards", "2")
        address, node.host = node.host, "127.0.0.1"
        node.start().terminate()
        node.host = address
        node.start()


def test_init_changes_no_existing_store(cluster):
    node = cluster.first(2)
    expect(node.call("PUT", kv("k"), b"v").status == 201, "a put")
    expect("locked" in _init(node, status=1), "it is running")
    node.kill()
    for damage in (lambda: None, lambda: shutil.rmtree(node.folder + "/meta")):
        damage()
        before = _files(node.folder)
        said = _init(node, "--data", cluster.path("second"), status=1)
        expect("already holds a store" in said, said)
        expect(_files(node.folder) == before and not os.path.exists(cluster.path("second")),
               "it has changed files")


def test_init_needs_no_free_port(cluster):
    node = cluster.new_node("--shards", "2")
    with socket.create_server(("127.0.0.1", 0)) as taken:
        node.rpc = taken.getsockname()[1]
        _init(node)
    expect(not os.path.exists(node.ports_path), "it has written a ports file")


def test_the_first_start_after_init_knows_its_disks(cluster):
    node = cluster.new_node("--shards", "2", "--data", cluster.path("second"))
    _init(node)
    shutil.rmtree(cluster.path("second"))
    node.spawn()
    expect(node.ended(20) == 1 and "Mount that disk" in node.log(), node.log())


def test_a_store_from_init_is_still_new_for_a_restore(cluster):
    location = "file://" + cluster.path("backups")
    old = cluster.first(2)
    expect(old.call("PUT", kv("k"), b"v").status == 201, "a put")
    expect(cluster.cli("backup", location).returncode == 0, "a backup")
    old.terminate()
    new = cluster.new_node("--shards", "2", "--backup-to", location, "--restore-if-new")
    _init(new)
    new.start()
    wait_until("it has restored", lambda: new.call("GET", kv("k")).body == b"v", 60)


def test_init_is_only_a_flag_and_only_for_a_new_cluster(cluster):
    node = cluster.new_node()
    expect("join" in _init(node, "--join", f"127.0.0.1:{cluster.free_port()}", status=2), "--join")
    for other in (["--recover", "all"], ["--check-config"], ["--print-config"]):
        expect("excludes" in _init(node, *other, status=2), other)
    Path(cluster.path("decreed.toml")).write_text("init = true\n", encoding="utf-8")
    said = _init(node, "--config", cluster.path("decreed.toml"), status=2)
    expect("unknown key 'init'; run decreed once with the flag --init" in said, said)
    expect(not os.path.exists(node.folder), "a refused command has created the directory")
    node.environment = {"DECREE_INIT": "true"}
    node.start()
    expect("DECREE_INIT is not a setting and is ignored; run" in node.log(9000), node.log(9000))


def test_a_failed_join_leaves_no_store_for_a_node_that_must_not_create_one(cluster):
    node = cluster.new_node("--join", f"127.0.0.1:{cluster.free_port()}", "--join-timeout", "1ms")
    for words in ("failed to join", "holds no store"):
        node.spawn()
        expect(node.ended() == 1 and words in node.log(), node.log())
        node.flags = ["--create-if-missing", "off"]
