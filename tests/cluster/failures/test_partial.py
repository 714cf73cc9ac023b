"""Nodes that run, but that some or all others cannot reach."""
import json
import shutil

from harness import expect, wait_until
from scenario import SLOW_ELECTIONS, cut_network, put
from watcher import Watcher

GROUP = "hurt"


def _link_alarms(node):
    return [(alarm["kind"], alarm["node"], alarm.get("peer"))
            for alarm in node.get_json("/v1/admin/cluster", 60)["alarms"]
            if alarm.get("kind") in ("link_down", "node_unreachable")]


def _may_stop(cluster):
    return [node.id for node in cluster.nodes if not cluster.cli(
        "--timeout", "20s", "node", "check-stop", str(node.id)).returncode]


def _spread_leaders(cluster):
    nodes = cluster.of(3, 8, *SLOW_ELECTIONS)
    wait_until("all lead", lambda: not any(map(cluster.leads_nothing, nodes)), 120)
    return nodes


def _serving(node):
    return node.call("GET", "/readyz?serving=true").status == 200


def test_requests_watches_and_transactions_pass_around_a_cut_link(cluster):
    with cut_network(cluster, 3) as network:
        first, second, third = _spread_leaders(cluster)
        first.set(rebalance="off")
        keys = [f"k{i}" for i in range(32)]
        with Watcher([second], "k") as watcher:
            network.separate(second, third)
            for node in (second, third):
                for key in keys:
                    put(node, key, b"1")
                adds = json.dumps({"ops": [{"op": "add", "key": key, "delta": 1} for key in keys]})
                answer = node.call("POST", "/v1/batch?timeout=20s", adds, timeout=25)
                rows = node.get_json("/v1/kv?prefix=k", 60)["items"]
                expect([row["value"] for row in rows] == ["2"] * 32, f"{answer}: {rows}")
            wait_until("all events arrive", lambda: len(
                {str(data) for kind, data in watcher.events if kind == "put"}) == 4 * 32, 60)
        wait_until("the alarm", lambda: _link_alarms(second) == [("link_down", 2, 3)], 60)
        expect(_may_stop(cluster) == [2, 3] and _serving(third), "node 1 holds the others together")
        first.set(rebalance="on")
        wait_until("node 1 leads", lambda: all(map(cluster.leads_nothing, (second, third))), 60)
        network.heal()
        wait_until("all is back", lambda: not _link_alarms(first) and
                   not cluster.leads_nothing(third), 120)


def test_a_node_behind_a_firewall_counts_as_down(cluster):
    with cut_network(cluster, 3) as network:
        *others, third = _spread_leaders(cluster)
        for node in others:
            network.cut_calls(node.number, third.number, third.rpc)
        wait_until("the alarm", lambda: _link_alarms(others[0]) == [("node_unreachable", 3, None)],
                   60)
        expect(_may_stop(cluster) == [3], "a stop would end all writes")
        told = cluster.cli("--timeout", "20s", "status").stdout.decode()
        expect(f"node 3 at {third.host}:{third.rpc}" in told, told)


def test_a_joiner_names_the_address_at_which_it_cannot_be_reached(cluster):
    cluster.first(1)
    address = f"127.0.0.1:{cluster.free_port()}"
    joiner = cluster.join("--advertise", address)
    wait_until("it says so", lambda: f"cannot reach this node at {address}" in joiner.log(9000), 60)


def test_only_an_isolated_node_fails_the_serving_probe(cluster):
    with cut_network(cluster, 3) as network:
        *others, third = cluster.of(3, 2)
        expect(_serving(third), "it has a quorum")
        for node in others:
            network.separate(node, third)
        wait_until("it fails", lambda: not _serving(third), 30)
        expect(all(map(_serving, others)) and third.call("GET", "/readyz").status == 200, "others")
        network.heal()
        wait_until("it passes again", lambda: _serving(third), 60)


def test_a_node_with_a_new_volume_replaces_its_predecessor_at_once(cluster):
    first, _, pod = cluster.first(4), cluster.join(), cluster.join("--name", "pod")
    cluster.wait_healthy()
    pod.kill()
    shutil.rmtree(pod.folder)
    pod.start()
    wait_until("it has all replicas",
               lambda: pod.call("GET", "/readyz?strict=true").status == 200, 60)
    done = cluster.cli("--timeout", "20s", "node", "drain", "pod", "--for", "1m", "--force")
    done.check_returncode()
    nodes = first.get_json("/v1/admin/nodes")["nodes"]
    expect([node["id"] for node in nodes if node.get("maintained_until")] == [4], nodes)
