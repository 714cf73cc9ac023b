#!/usr/bin/env python3
"""A node from joining to removal, and a lost quorum: node_life_test.py --build build."""
import json
import sys

from selenium.webdriver.common.keys import Keys

from chromium import Page, test_pages
from dashboard import PATIENCE_S, PHONE, SCREEN, Dashboard
from harness import expect, wait_until

NAME = "storage-rack-17-frankfurt"


def row(node):
    return f"#nodes [data-node='{node.id}']"


def wait_state(dashboard, node, state, actions):
    def shown():
        return (dashboard.text(f"{row(node)} .state") == state and
                dashboard.cells(f"{row(node)} .actions") == actions)
    wait_until(f"node {node.id} is {state}, and offers {actions}", shown, 5 * PATIENCE_S)


def press(dashboard, node, action):
    dashboard.click(f"{row(node)} [data-action='{action}']")


def listed(cluster, node):
    nodes = cluster.nodes[0].get_json("/v1/admin/nodes", PATIENCE_S)["nodes"]
    return next(one for one in nodes if one["id"] == node.id)


def check_a_join(dashboard, cluster):
    """With the option that the page names."""
    dashboard.wait_text("#join code", "--join 127.0.0.1:")
    node = cluster.new_node(*dashboard.text("#join code").split(), "--name", NAME, "--zone",
                            "eu-central-1c").start(PATIENCE_S)
    wait_state(dashboard, node, "up", ["Maintain", "Drain"])
    wait_until("it has replicas", lambda: listed(cluster, node)["replicas"] and cluster.healthy(),
               5 * PATIENCE_S)
    return node


def check_the_log_has_the_join(dashboard):
    dashboard.view("log")
    dashboard.fill("#log-filter", "node 4")
    dashboard.wait_text("#log ol", "node join")
    expect(dashboard.text("#log ol").count("node join") == 1, dashboard.text("#log ol"))
    dashboard.view("overview")


def check_fewer_replicas(dashboard, node):
    """Both risks are stated, and only a yes to each changes the setting."""
    dashboard.view("settings")
    dashboard.wait_text("#settings-fields", "Replicas per shard")
    dashboard.fill("#settings [name=replicas]", "2")
    for button, replicas in (("#question-no", 3), ("#question-yes", 2)):
        dashboard.click("#settings-save")
        dashboard.answer("that a shard survives falls from 1 to 0")
        dashboard.answer("the loss of a zone would stop its shards.", button)
        dashboard.wait_idle("#settings-save")
        settings = node.get_json("/v1/admin/settings", PATIENCE_S)
        expect(settings["replicas"] == replicas, f"after {button}: {settings}")


def check_removing_the_serving_node(dashboard, cluster):
    node = cluster.join("--zone", "eu-central-1a")
    dashboard.open(node.http)
    press(dashboard, node, "Drain")
    dashboard.answer(f"Drain node {node.id}?")
    wait_state(dashboard, node, "drained", ["Undrain", "Remove"])
    press(dashboard, node, "Remove")
    dashboard.answer(f"Remove node {node.id} from the cluster?")
    dashboard.wait_text("#trouble", f"node {node.id}, which is removed")
    dashboard.click(f"#trouble a[href*=':{cluster.nodes[0].http}']")
    dashboard.wait_text("#place", "via node 1")


def check_a_phone(dashboard, node):
    """Names and columns are whole, and a tap shows a shard."""
    for size in (SCREEN, PHONE):
        dashboard.page.look(*size)
        expect(f"{NAME}, zone eu-central-1c" in dashboard.text(row(node)), "the name and zone")
        cut = dashboard.page.value("""[...document.querySelectorAll('.who a, #nodes .scroll')]
            .filter((one) => one.scrollWidth > one.clientWidth).map((one) => one.innerText)""")
        expect(not cut, f"cut off at a width of {size[0]}: {cut}")
    dashboard.page.value("document.querySelector('#matrix').scrollIntoView({block: 'center'})")
    box = dashboard.page.value("document.querySelector('#matrix canvas').getBoundingClientRect()")
    dashboard.page.tap_at(box["x"] + 70, box["y"] + 24)
    dashboard.wait_text("#matrix .card", "Shard 0 on node 1")
    dashboard.page.look(*SCREEN)


def check_a_risk_is_stated(dashboard, cluster):
    """The only node of its zone is drained only by force."""
    node = cluster.nodes[1]
    press(dashboard, node, "Drain")
    dashboard.wait_text("#question-text", "Warning: without node 2, one zone would hold most")
    expect(dashboard.text("#question-yes") == "Drain node 2 anyway", "the button says so too")
    dashboard.click("#question-no")
    expect(listed(cluster, node)["state"] == "up", "the question changes nothing")
    cluster.nodes[0].set(drain="off")
    press(dashboard, node, "Drain")
    dashboard.answer("no replicas will move")
    wait_state(dashboard, node, "draining", ["Undrain"])
    dashboard.expect_focus(row(node))
    press(dashboard, node, "Undrain")
    wait_state(dashboard, node, "up", ["Maintain", "Drain"])
    cluster.nodes[0].set(drain="on")


def check_maintenance(dashboard, cluster, node):
    """It has an end, and lasts while the node is stopped."""
    press(dashboard, node, "Maintain")
    dashboard.wait_text("#question-text", "Start maintenance of node 4?")
    dashboard.fill("#question input", "120" + Keys.ENTER)
    wait_state(dashboard, node, "maintenance", ["End maintenance"])
    now = cluster.nodes[0].get_json("/v1/admin/cluster", PATIENCE_S)["time"]
    minutes = (listed(cluster, node)["maintained_until"] - now) / 60_000
    expect(100 < minutes < 121, f"{minutes} minutes are left")
    node.kill()
    wait_until("it is missed", lambda: dashboard.text(f"{row(node)} .state[data-state=bad]"),
               PATIENCE_S)
    expect(dashboard.cells(f"{row(node)} .actions") == ["End maintenance"], "no drain is offered")
    expect("maintenance until" in dashboard.text(row(node)), dashboard.text(row(node)))
    node.start(PATIENCE_S)
    wait_state(dashboard, node, "maintenance", ["End maintenance"])
    press(dashboard, node, "End maintenance")
    wait_state(dashboard, node, "up", ["Maintain", "Drain"])


def check_drain_and_removal(dashboard, cluster, node):
    press(dashboard, node, "Drain")
    dashboard.answer("the cluster survives the loss of 1 more node")
    wait_state(dashboard, node, "drained", ["Undrain", "Remove"])
    node.kill()
    dashboard.wait_text("#summary", "node 4 unreachable")
    dashboard.wait_text(row(node), "not responding")
    press(dashboard, node, "Remove")
    dashboard.answer("Remove node 4 from the cluster?")
    dashboard.wait("its row is gone", f"!document.querySelector({json.dumps(row(node))})")
    dashboard.expect_focus("#nodes")
    dashboard.wait_text("#summary", "all reachable")
    expect(listed(cluster, node)["state"] == "removed", "the cluster agrees")


def check_a_lost_quorum(dashboard, cluster):
    """Shard 0 moves to two new nodes, which then die. The placement group survives."""
    first = cluster.nodes[0]
    first.set(rebalance="off")
    doomed = [cluster.join("--zone", f"eu-central-1{zone}") for zone in "bc"]
    for source, target in zip(cluster.nodes[1:3], doomed):
        body = json.dumps({"shard": 0, "from": source.id, "to": target.id})
        wait_until("a move starts", lambda body=body: first.call(
            "POST", "/v1/admin/moves?timeout=9s", body).status == 202, PATIENCE_S)
        cluster.wait_healthy(5 * PATIENCE_S)
    for node in doomed:
        node.kill()
    dashboard.wait_text("#warnings li:first-child[data-state=bad]",
                        "Reads and writes of shard 0 have stopped")
    dashboard.wait_text("#warnings li:first-child", "bring back nodes 5, 6")
    dashboard.wait_text("#summary", "1 shard unavailable")
    dashboard.wait_text("#attention", "Shard 0: no quorum")
    dashboard.wait_text("#warnings", "Node 6 is dead")
    expect("Repair starts" not in dashboard.text("#warnings"), dashboard.text("#warnings"))
    dashboard.photograph("lost-quorum")
    dashboard.view("keys")
    dashboard.wait_text("#keys-status", "Cannot list keys")
    for node in doomed:
        node.spawn()
    dashboard.wait_text("#keys-status", "No keys found")
    cluster.wait_healthy(5 * PATIENCE_S)


def run(cluster, photographs):
    first = cluster.first(4, "--zone", "eu-central-1a")
    for zone in "bc":
        cluster.join("--zone", f"eu-central-1{zone}")
    cluster.wait_healthy(5 * PATIENCE_S)
    with Page(cluster.folder) as page:
        dashboard = Dashboard(page, photographs)
        dashboard.open(first.http)
        node = check_a_join(dashboard, cluster)
        check_the_log_has_the_join(dashboard)
        check_a_phone(dashboard, node)
        check_a_risk_is_stated(dashboard, cluster)
        check_maintenance(dashboard, cluster, node)
        check_drain_and_removal(dashboard, cluster, node)
        check_a_lost_quorum(dashboard, cluster)
        check_removing_the_serving_node(dashboard, cluster)
        check_fewer_replicas(dashboard, first)
        dashboard.expect_no_script_errors()


if __name__ == "__main__":
    sys.exit(test_pages("the life of a node", run))
