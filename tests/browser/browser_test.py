#!/usr/bin/env python3
"""The dashboard as a user sees it: browser_test.py --build build. Leaves photographs there."""
import json
import random
import sys

from selenium.webdriver.common.keys import Keys

from chromium import Page, test_pages
from dashboard import PATIENCE_S, Dashboard, new_token
from harness import expect, wait_until
from page_cases import CASES

MIB = 1 << 20
SLOW = MIB // 4  # bytes a second: the moves of this test rest until it has seen them


def settings(node, **values):
    answer = node.call("PATCH", "/v1/admin/settings", json.dumps(values))
    expect(answer.status == 200, f"settings: {answer}")


def fill_a_shard(node):
    """6 MiB that cannot be compressed, in one shard; returns its number."""
    rng = random.Random(1)
    for i in range(12):
        answer = node.call("PUT", f"/v1/kv/%7Bfull%7D{i}", rng.randbytes(MIB // 2))
        expect(answer.status in (200, 201), f"a put: {answer}")
    return int(answer.headers["Decree-Shard"])


def start_move(node, shard, source, target):
    body = json.dumps({"shard": shard, "from": source, "to": target})
    answer = node.call("POST", "/v1/admin/moves", body)
    expect(answer.status == 202, f"a move: {answer}")
    return answer.json()["id"]


def check_functions(dashboard):
    """What the page computes, against examples."""
    for module, expression, wanted in CASES:
        seen = dashboard.page.value(f"import('./{module}.js').then((m) => {expression})")
        expect(seen == wanted, f"{module}.js: {expression} is {seen!r}, not {wanted!r}")


def check_the_events(dashboard, node):
    """The node sends what is new: only the metrics of nodes are asked for."""
    dashboard.view("log")
    dashboard.wait("the decrees", "document.querySelectorAll('#log li').length > 3")
    settings(node, threshold_percent=9)
    dashboard.wait("the newest is on top", "document.querySelector('#log li').innerText"
                   ".includes('threshold_percent')")
    asked = [address for address in dashboard.page.requests
             if "/v1/admin/" in address and not address.endswith(":inspect")]
    expect(sorted(address.split("/")[-1] for address in asked) == ["events", "tokens"],
           f"asked for more than the events and its role: {asked}")
    expect("move snapshot" not in dashboard.text("#log ol"), "middle stages are left out")
    dashboard.click("#log-stages")
    for part in ("move snapshot", "replicas match, with digest"):
        expect(part in dashboard.text("#log ol"), f"{part!r} is in {dashboard.text('#log ol')}")
    dashboard.view("overview")


def check_the_summary(dashboard):
    strip = " ".join(dashboard.text("#summary").split())
    for part in ("nodes up 4 of 4", "leaderless 0", "fault tolerance 1 node", "replicas 3 of 3"):
        expect(part in strip.lower(), f"{part!r} is in {strip!r}")
    warnings = dashboard.text("#warnings")
    expect("repair is off" in warnings and "fewer replicas" not in warnings, warnings)


def check_the_disks(dashboard, node):
    """The first node has copies of all shards, the fourth none yet."""
    loads = dashboard.text(f"#nodes [data-node='{node.id}'] .replicas .load")
    expect("8" in loads and "+" in loads, f"against the mean: {loads}")
    width = ("(node) => document.querySelector(`#nodes [data-node='${node}'] .scale i`)"
             ".getBoundingClientRect().width")
    expect(dashboard.page.value(f"({width})({node.id}) > 0 && ({width})(4) === 0"), "its bar")


def check_a_cancelled_move(dashboard, cluster, shard):
    first, fourth = cluster.nodes[0], cluster.nodes[3]
    move = start_move(first, shard, cluster.nodes[2].id, fourth.id)
    dashboard.press_button(move, "Cancel")
    dashboard.wait_state(move, "rolled_back")
    expect("cancelled by an operator" in dashboard.text("#move-detail"), "why")
    expect("requested by an operator" in dashboard.text("#move-detail"),
           "the reason is shown in its display form")


def check_a_move_to_its_end(dashboard, cluster, shard):
    """Paused and resumed by its buttons; seen in the matrix and by its bar."""
    first, source, target = cluster.nodes[0], cluster.nodes[1].id, cluster.nodes[3].id
    dashboard.wait_cell(shard, target, "No replica on this node")
    move = start_move(first, shard, source, target)
    dashboard.wait("it can be paused", f"!!document.querySelector(\"#moves [data-move='{move}']\")")
    dashboard.tab_to(f"#moves [data-move='{move}'] button")
    dashboard.page.press(Keys.ENTER, Keys.TAB, Keys.ENTER)
    dashboard.wait_state(move, "paused")
    dashboard.wait_cell(shard, target, "Incoming")
    dashboard.wait_cell(shard, source, "Outgoing")
    rested = dashboard.progress(move)
    expect(0 <= rested < 80, f"a paused move is at {rested} %")
    dashboard.photograph("moving")
    dashboard.press_button(move, "Resume")
    wait_until("its bar gets on", lambda: dashboard.progress(move) > rested, PATIENCE_S)
    line = "document.querySelector('#moves-hint').innerText"
    dashboard.wait("its pace and its end", f"/iB of .*iB\\/s · .* left/.test({line})")
    dashboard.wait("the time of a move is shaded", "!!document.querySelector('#latency .moving')")
    settings(first, move_rate_bytes_per_s=64 * MIB)
    dashboard.wait_state(move, "done")
    expect(dashboard.progress(move) == 100, "the bar of a move that is done is full")
    dashboard.wait_cell(shard, source, "No replica on this node")
    said = dashboard.cell(shard, target)
    expect("Voter" in said or "Leader" in said, f"the new copy has a vote: {said}")


def check_a_plan(dashboard, first):
    """Shown, then run as it was shown."""
    before = max(move["id"] for move in first.get_json("/v1/admin/moves")["moves"])
    dashboard.view("plan")
    dashboard.click("#plan-make")
    dashboard.wait("a plan", "!document.querySelector('#plan-run').hidden")
    expect("node 4" in dashboard.text("#plan-view"), "what would move, and where to")
    dashboard.photograph("plan")
    dashboard.click("#plan-run")
    dashboard.view("overview")
    dashboard.wait("a move of the plan", "Math.max(...[...document.querySelectorAll('[data-move]')]"
                   f".map((row) => Number(row.dataset.move))) > {before}")


def check_traffic(dashboard, cluster):
    """What native clients ask is seen, too, whichever node serves it."""
    def asks_and_is_seen():
        for i in range(4):
            expect(cluster.cli("get", f"{{full}}{i}").returncode == 0, "a get")
            expect(cluster.cli("put", f"k{i}", "v").returncode == 0, "a put")
        served = dashboard.text("#throughput .all")
        return served not in ("", "0/s") and " ms" in dashboard.text("#latency .p99")
    wait_until("requests and their times are seen", asks_and_is_seen, PATIENCE_S)


def check_a_lost_node(dashboard, node):
    """The page says so, and goes on by itself once the node is back."""
    expect(not dashboard.page.complaints, f"the browser complains: {dashboard.page.complaints}")
    node.kill()
    dashboard.wait("it has noticed", "document.querySelector('#pulse').dataset.state === 'lost'")
    expect(f"Node {node.id} is not responding" in dashboard.text("#trouble"), "who is missing")
    node.start()
    dashboard.wait("it has recovered", "document.querySelector('#pulse').dataset.state === 'live'")
    expect(dashboard.text("#trouble") == "", "and says nothing of it any more")
    others = [c for c in dashboard.page.complaints if "Failed to load resource" not in c]
    expect(not others, f"the browser complains: {others}")


def check_a_lost_majority(dashboard, cluster):
    """Nothing that was good before is still said to be."""
    strip = "document.querySelector('#summary').innerText"
    dashboard.wait("all is well", f"{strip}.includes('OK')")
    for node in cluster.nodes[1:]:
        node.kill()
    dashboard.wait("it has noticed", f"{strip}.includes('Unknown') && !/all /.test({strip})")
    dashboard.wait_text("#trouble", "reads and writes have stopped; bring back nodes 2, 3")
    for node in cluster.nodes[1:]:
        dashboard.wait(f"node {node.id} is not shown as up", "document.querySelector("
                       f"'#nodes [data-node=\"{node.id}\"] .state').dataset.state === 'bad'")
    dashboard.photograph("no-majority")


def check_a_page_opened_in_an_outage(dashboard, cluster):
    """It states the outage, and fills itself when the outage ends."""
    dashboard.page.driver.refresh()
    dashboard.wait_text("#trouble", "reads and writes have stopped; bring back nodes 2, 3")
    dashboard.wait_text("#summary", "Unknown")
    dashboard.view("settings")
    dashboard.wait_text("#settings-status", "Failed to read the settings")
    expect(not dashboard.text("#settings-save"), "there is nothing to save")
    for node in cluster.nodes[1:]:
        node.spawn()
    dashboard.wait_text("#settings-fields", "Replicas per shard")
    expect(dashboard.text("#settings-save") and not dashboard.text("#settings-status"), "a form")
    for node in cluster.nodes:
        node.kill()


def check_the_rows_of_the_matrix(dashboard):
    """Of many shards, some are enlarged at a time: by a click or by Enter, until Escape."""
    hint = "document.querySelector('#shards-hint').innerText"
    size = ("(() => { const canvas = document.querySelector('#matrix canvas');"
            " return canvas.clientHeight; })()")
    dashboard.wait("all are there", f"{hint}.startsWith('256 shards')")
    whole = dashboard.page.value(size)
    said = dashboard.cell(100, 1)
    dashboard.page.press(Keys.ENTER)
    dashboard.wait("its row alone", f"/^64 to 127 of 256 shards/.test({hint})")
    expect(dashboard.page.value(size) < whole, "one row is left")
    expect(dashboard.text("#matrix .card") == said, "the same shard is chosen")
    dashboard.page.press(Keys.ESCAPE)
    dashboard.wait("all again", f"{hint}.startsWith('256 shards')")
    box = dashboard.page.value("(() => { const box = document.querySelector('#matrix canvas')"
                               ".getBoundingClientRect(); return [box.x, box.y]; })()")
    dashboard.page.click_at(box[0] + 100, box[1] + 30)
    dashboard.wait("the first row", f"{hint}.startsWith('0 to 63')")
    dashboard.click("#shards-all")
    dashboard.wait("all by the button", f"{hint}.startsWith('256 shards')")


def check_the_token(dashboard, cluster):
    """A node that asks who one is: the page takes a token, and asks again for a wrong one."""
    tokens = cluster.path("tokens")
    token = new_token(cluster, tokens, "me")
    guarded = cluster.new_node("--shards", "256", "--auth-file", tokens).start(PATIENCE_S)
    dashboard.open(guarded.http)
    for malformed in ("пароль", f"“{token}”"):
        dashboard.sign_in(malformed)
        dashboard.wait_text("#token", "That is not a token")
    with dashboard.reloading():
        dashboard.sign_in("wrong")
    dashboard.wait_text("#token", "The token was not accepted")
    dashboard.sign_in(token)
    dashboard.wait_pulse("live")
    expect(dashboard.page.value("document.querySelector('#token').hidden"), "and asks no more")


def run(cluster, photographs):
    cluster.of(3, 8)
    first = cluster.nodes[0]
    settings(first, rebalance="off", repair="off", move_rate_bytes_per_s=SLOW)
    fourth = cluster.join()
    shard = fill_a_shard(first)
    # What answers its report tells it the rate.
    wait_until("the fourth node has reported", lambda: any(
        node["id"] == fourth.id and node["state"] == "up"
        for node in first.get_json("/v1/admin/nodes")["nodes"]), PATIENCE_S)
    with Page(cluster.folder) as page:
        dashboard = Dashboard(page, photographs)
        dashboard.open(first.http)
        dashboard.wait_pulse("live")
        check_functions(dashboard)
        check_the_events(dashboard, first)
        check_the_summary(dashboard)
        check_the_disks(dashboard, first)
        check_a_cancelled_move(dashboard, cluster, shard)
        check_a_move_to_its_end(dashboard, cluster, shard)
        check_traffic(dashboard, cluster)
        check_a_plan(dashboard, first)
        check_a_lost_node(dashboard, first)
        check_a_lost_majority(dashboard, cluster)
        check_a_page_opened_in_an_outage(dashboard, cluster)
        check_the_token(dashboard, cluster)
        check_the_rows_of_the_matrix(dashboard)


if __name__ == "__main__":
    sys.exit(test_pages("the dashboard", run))
