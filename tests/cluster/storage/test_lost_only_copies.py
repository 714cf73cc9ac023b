"""Once the only copy of a shard is lost, each error still names the damaged file."""
import json
import os
import subprocess
from pathlib import Path

from damaged_store import newest
from harness import expect, wait_until
from splits import run


def _admin(node, path):
    return node.call("GET", f"/v1/admin/{path}").json()


def _stop_and_damage(cluster, node):
    """Damages shard 0, which has the key `k`. Returns the file and the shard's replica."""
    expect(node.call("PUT", "/v1/kv/k", b"v").status < 300, "a put")
    run(cluster, "backup", cluster.path("flush"))
    replica, = _admin(node, "shards/0")["replicas"]
    node.terminate()
    current, = Path(cluster.folder).glob("*/rows/0-*/CURRENT")
    current.write_bytes(b"damaged")
    node.start()
    return current, replica


def _expect_named(node, file):
    answer = node.call("GET", "/v1/kv/k?timeout=1s")
    expect(answer.status == 503 and str(file).encode() in answer.body, f"{answer}")


def test_a_table_that_lacks_a_few_bytes_is_named(cluster):
    node = cluster.first(1, "--replicas", "1")
    run(cluster, "rebalance", "off")
    cluster.join()
    expect(node.call("PUT", "/v1/kv/k", b"v").status < 300, "a put")
    run(cluster, "backup", cluster.path("flush"))
    node.terminate()
    table, = Path(node.folder).glob("rows/0-*/*.sst")
    os.truncate(table, table.stat().st_size - 4)
    node.start()
    _expect_named(node, table)


def test_a_request_names_the_file_that_took_its_disk_out_of_service(cluster):
    node = cluster.first(1, "--data", cluster.path("second"))
    current, _ = _stop_and_damage(cluster, node)
    _expect_named(node, current)
    done = cluster.cli("--timeout", "1s", "check")  # the placement group was on that disk too
    expect(done.returncode != 0 and str(current).encode() in done.stderr, f"{done}")
    done = cluster.cli("--timeout", "1s", "backup", cluster.path("backup"))  # for the settings
    expect(done.returncode == 5 and str(current).encode() in done.stderr, f"{done}")


def test_the_target_of_a_move_does_not_hide_the_damage(cluster):
    node = cluster.first(1, "--replicas", "1", "--data", cluster.path("second"))
    run(cluster, "rebalance", "off")
    cluster.join()
    current, replica = _stop_and_damage(cluster, node)
    other, = (disk["id"] for each in _admin(node, "nodes")["nodes"] if each["id"] == node.id
              for disk in each["disks"] if disk["id"] != replica["disk"])
    move = {"shard": 0, "from": node.id, "to": node.id, "from_disk": replica["disk"],
            "to_disk": other}
    wait_until("the move starts",
               lambda: node.call("POST", "/v1/admin/moves", json.dumps(move)).status == 202)
    wait_until("its target exists", lambda: len(list(Path(cluster.folder).glob("*/rows/0-*"))) == 2)
    _expect_named(node, current)


def test_a_compaction_fails_instead_of_waiting_for_the_replica(cluster):
    node = cluster.first(1, "--replicas", "1")
    run(cluster, "rebalance", "off")
    cluster.join()
    current, _ = _stop_and_damage(cluster, node)
    wait_until("the node is up", lambda: _admin(node, "cluster")["nodes_up"] == 2)
    done = run(cluster, "-o", "json", "compact", "--shard", "0", status=1)
    expect(json.loads(done.stdout)["replicas_failed"] == 1 and str(current).encode() in done.stderr,
           f"{done}")


def test_the_last_node_of_a_cluster_recovers_its_log(cluster):
    first = cluster.first(1, "--replicas", "1")
    last = cluster.join()
    run(cluster, "node", "drain", str(first.id), "--wait")
    run(cluster, "compact", "--shard", "placement")  # so that its rows list both nodes
    run(cluster, "node", "remove", str(first.id))
    first.ended(60)
    last.terminate()
    segment = newest(Path(last.folder), "log/*.log")
    os.truncate(segment, 100)
    done = subprocess.run([*last.command(), "--recover", "all", "--accept-loss"], text=True,
                          capture_output=True, timeout=60, check=False)
    expect(done.returncode == 0 and str(segment) in done.stdout, f"{done}")
    last.start()
    expect(last.call("PUT", "/v1/kv/k?timeout=30s", b"v").status < 300, "a put")
