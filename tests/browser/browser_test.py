#!/usr/bin/env python3
"""The dashboard as a user sees it: browser_test.py --build build. Leaves photographs there."""
import json
import os
import random
import subprocess
import sys

from chromium import Page, test_pages
from harness import expect, wait_until
from page_cases import CASES

MIB = 1 << 20
SLOW = MIB // 4  # bytes a second: the moves of this test rest until it has seen them
PATIENCE_S = 60


class Dashboard:
    def __init__(self, page, node, photographs):
        self.page, self.photographs = page, photographs
        page.look(1280, 900)
        page.call("Page.navigate", url=f"http://127.0.0.1:{node.http}/ui")
        self.wait("it is up to date", "document.querySelector('#pulse')?.dataset.state === 'live'")

    def wait(self, what, expression, seconds=PATIENCE_S):
        return wait_until(what, lambda: self.page.value(expression), seconds, every=0.05)

    def text(self, selector):
        return self.page.value(f"document.querySelector({json.dumps(selector)})?.innerText ?? ''")

    def cell(self, shard, node):
        """What the matrix says of a cell that the keyboard leads to: nodes 1 to 4 are its rows."""
        self.page.value("document.querySelector('#matrix').focus()")
        ways = 3 * ["ArrowUp"] + shard * ["ArrowRight"] + (node - 1) * ["ArrowDown"]
        for key in ["Home", *ways]:
            self.page.press(key)
        return self.text("#matrix .card")

    def wait_cell(self, shard, node, part):
        wait_until(f"{part!r} is said of shard {shard} on node {node}",
                   lambda: part in self.cell(shard, node), PATIENCE_S)

    def press_button(self, move, name):
        """Pause, Resume or Cancel of a move, once it is there."""
        button = f"#moves [data-move='{move}'] button"
        number = (f"1 + [...document.querySelectorAll(\"{button}\")]"
                  f".findIndex((one) => one.innerText === '{name}')")
        which = self.wait(f"{name} of move {move}", number)
        self.page.click(f"{button}:nth-of-type({which})")

    def tab_to(self, selector):
        """By the keyboard alone."""
        for _ in range(200):
            self.page.press("Tab")
            if self.page.value(f"document.activeElement.matches({json.dumps(selector)})"):
                return
        expect(False, f"Tab does not lead to {selector}")

    def progress(self, move):
        bar = f"#moves [data-move='{move}'] .bar"
        return self.page.value(f"Number(document.querySelector(\"{bar}\")?.ariaValueNow ?? -1)")

    def wait_state(self, move, state):
        selector = f"#moves [data-move='{move}'][data-state='{state}']"
        self.wait(f"move {move} is {state}", f"!!document.querySelector(\"{selector}\")")

    def photograph(self, name):
        """As it looks by day, by night and on a phone."""
        for look in ((1280, 900, "light"), (1280, 900, "dark"), (390, 844, "light")):
            self.page.look(*look)
            # Two frames later the sizes and colours are drawn.
            self.page.value("new Promise(done => requestAnimationFrame(() => "
                            "requestAnimationFrame(() => done(true))))")
            path = os.path.join(self.photographs, f"{name}-{look[0]}-{look[2]}.png")
            self.page.photograph(path)
        self.page.look(1280, 900)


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
        seen = dashboard.page.value(f"import('/ui/{module}.js').then((m) => {expression})")
        expect(seen == wanted, f"{module}.js: {expression} is {seen!r}, not {wanted!r}")


def check_the_events(dashboard, node):
    """The node sends what is new: nothing is asked for."""
    dashboard.wait("the decrees", "document.querySelectorAll('#log li').length > 3")
    settings(node, threshold_percent=9)
    dashboard.wait("the newest is on top", "document.querySelector('#log li').innerText"
                   ".includes('threshold_percent')")
    asked = [address for address in dashboard.page.requests if "/v1/admin/" in address]
    expect(len(asked) == 1 and asked[0].endswith("/v1/admin/events"), f"asked: {asked}")


def check_the_summary(dashboard):
    strip = " ".join(dashboard.text("#summary").split())
    for part in ("nodes up 4 of 4", "leaderless 0", "fault tolerance 1 node"):
        expect(part in strip.lower(), f"{part!r} is in {strip!r}")


def check_the_disks(dashboard, node):
    """The first node has copies of all shards, the fourth none yet."""
    loads = dashboard.text(f"#nodes [data-node='{node.id}'] .load")
    expect("replicas" in loads and "8" in loads and "+" in loads, f"against the mean: {loads}")
    width = ("(node) => document.querySelector(`#nodes [data-node='${node}'] .scale i`)"
             ".getBoundingClientRect().width")
    expect(dashboard.page.value(f"({width})({node.id}) > 0 && ({width})(4) === 0"), "its bar")


def check_a_cancelled_move(dashboard, cluster, shard):
    first, fourth = cluster.nodes[0], cluster.nodes[3]
    move = start_move(first, shard, cluster.nodes[2].id, fourth.id)
    dashboard.press_button(move, "Cancel")
    dashboard.wait_state(move, "rolled_back")
    expect("cancelled by an operator" in dashboard.text(f"#moves [data-move='{move}']"), "why")
    expect("requested by an operator" in dashboard.text(f"#moves [data-move='{move}']"),
           "the reason is shown in its display form")


def check_a_move_to_its_end(dashboard, cluster, shard):
    """Paused and resumed by its buttons; seen in the matrix and by its bar."""
    first, source, target = cluster.nodes[0], cluster.nodes[1].id, cluster.nodes[3].id
    dashboard.wait_cell(shard, target, "No replica on this node")
    move = start_move(first, shard, source, target)
    dashboard.wait("it can be paused", f"!!document.querySelector(\"#moves [data-move='{move}']\")")
    dashboard.tab_to(f"#moves [data-move='{move}'] button")
    dashboard.page.press("Enter")
    dashboard.wait_state(move, "paused")
    dashboard.wait_cell(shard, target, "Incoming")
    dashboard.wait_cell(shard, source, "Outgoing")
    rested = dashboard.progress(move)
    expect(0 <= rested < 80, f"a paused move is at {rested} %")
    dashboard.photograph("moving")
    dashboard.press_button(move, "Resume")
    wait_until("its bar gets on", lambda: dashboard.progress(move) > rested, PATIENCE_S)
    row = f"document.querySelector(\"#moves [data-move='{move}'] .figures\")"
    dashboard.wait("its pace and its end", f"/iB of .*iB\\/s · .* left/.test({row}.innerText)")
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
    dashboard.page.click("#plan-make")
    dashboard.wait("a plan", "!document.querySelector('#plan-run').hidden")
    expect("node 4" in dashboard.text("#plan-view"), "what would move, and where to")
    dashboard.photograph("plan")
    dashboard.page.click("#plan-run")
    dashboard.wait("a move of the plan", "Math.max(...[...document.querySelectorAll('[data-move]')]"
                   f".map((row) => Number(row.dataset.move))) > {before}")


def check_traffic(dashboard, cluster):
    """What native clients ask is seen, too, whichever node serves it."""
    def asks_and_is_seen():
        for i in range(4):
            expect(cluster.cli("get", f"{{full}}{i}").returncode == 0, "a get")
            expect(cluster.cli("put", f"k{i}", "v").returncode == 0, "a put")
        served = dashboard.text("#throughput .all")
        return served and not served.endswith(" 0/s") and " ms, p99 " in dashboard.text("#latency")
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
    dashboard.photograph("no-majority")


def check_the_rows_of_the_matrix(dashboard):
    """Of many shards, some are enlarged at a time: by a click or by Enter, until Escape."""
    hint = "document.querySelector('#shards-hint').innerText"
    size = ("(() => { const canvas = document.querySelector('#matrix canvas');"
            " return canvas.clientHeight; })()")
    dashboard.wait("all are there", f"{hint}.startsWith('256 shards')")
    whole = dashboard.page.value(size)
    said = dashboard.cell(100, 1)
    dashboard.page.press("Enter")
    dashboard.wait("its row alone", f"/^96 to 143 of 256 shards/.test({hint})")
    expect(dashboard.page.value(size) < whole, "one row is left")
    expect(dashboard.text("#matrix .card") == said, "the same shard is chosen")
    dashboard.page.press("Escape")
    dashboard.wait("all again", f"{hint}.startsWith('256 shards')")
    box = dashboard.page.value("(() => { const box = document.querySelector('#matrix canvas')"
                               ".getBoundingClientRect(); return [box.x, box.y]; })()")
    dashboard.page.click_at(box[0] + 100, box[1] + 30)
    dashboard.wait("the first row", f"{hint}.startsWith('0 to 47')")
    dashboard.page.click("#shards-all")
    dashboard.wait("all by the button", f"{hint}.startsWith('256 shards')")


def check_the_token(dashboard, cluster):
    """A node that asks who one is: the page takes a token, and asks again for a wrong one."""
    tokens = cluster.path("tokens")
    made = [subprocess.run([cluster.program("decree"), "token", "new", *who, "--auth-file", tokens],
                           stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, check=True,
                           timeout=20).stdout.decode().strip()
            for who in (["tenant", "--prefix", "a/"], ["me"])]
    guarded = cluster.new_node("--shards", "256", "--auth-file", tokens).start(PATIENCE_S)
    dashboard.page.call("Page.navigate", url=f"http://127.0.0.1:{guarded.http}/ui/")
    for token in ("wrong", *made):
        dashboard.wait("it asks for a token", "document.querySelector('#token')?.hidden === false")
        dashboard.page.value(f"document.querySelector('#token input').value = '{token}'")
        dashboard.page.click("#token button")
    dashboard.wait("it is up to date", "document.querySelector('#pulse').dataset.state === 'live'")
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
        dashboard = Dashboard(page, first, photographs)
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
        check_the_token(dashboard, cluster)
        check_the_rows_of_the_matrix(dashboard)


if __name__ == "__main__":
    sys.exit(test_pages("the dashboard", run))
