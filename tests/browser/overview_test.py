#!/usr/bin/env python3
"""The overview while a fourth node receives 48 of 192 replicas: overview_test.py --build build."""
import json
import os
import random
import re
import sys

from chromium import Page, test_pages
from dashboard import PATIENCE_S, SCREEN, Dashboard
from harness import expect, wait_until

SHARDS = 64
VALUE_BYTES = 256 << 10
SLOW = 64 << 10  # bytes per second: the moves last until the test has seen them


def fill(node):
    """One value that cannot be compressed in each shard."""
    rng = random.Random(1)
    empty = set(range(SHARDS))
    while empty:
        path = f"/v1/kv/{rng.getrandbits(32)}?timeout=30s"
        shard = int(node.call("GET", path, timeout=PATIENCE_S).headers["Decree-Shard"])
        if shard in empty:
            answer = node.call("PUT", path, rng.randbytes(VALUE_BYTES), timeout=PATIENCE_S)
            expect(answer.status == 201, f"a put: {answer}")
            empty.remove(shard)


def active_moves(node):
    return node.get_json("/v1/admin/moves?ended=0")["moves"]


def switches(node):
    settings = node.get_json("/v1/admin/settings")
    return [settings[name] for name in ("rebalance", "repair", "drain")]


def expect_success(dashboard, button):
    """The notice of a failure stays."""
    dashboard.wait_idle(button)
    failure = dashboard.text("#notices [data-state=bad]")
    expect(not failure, failure)


def check_latency_covers_other_nodes(dashboard, cluster, idle):
    """The node that serves the page has no replicas, so it has timed no request."""
    def is_seen():
        for i in range(20):
            cluster.nodes[0].call("PUT", f"/v1/kv/k{i}", "v")
        return (re.search(r"p50 [\d.]+ m?s\s+p99 [\d.]+ m?s", dashboard.text("#write-latency")) and
                "whole cluster" in dashboard.text("#traffic-hint"))
    wait_until("the latency of writes is shown", is_seen, PATIENCE_S)
    expect('decree_requests_total{op="write"} 0\n' in idle.call("GET", "/metrics").body.decode(),
           "the node itself served no write")
    version = idle.get_json("/version")["version"]
    for node in cluster.nodes:
        row = " ".join(dashboard.text(f"#nodes [data-node='{node.id}']").split())
        expect(re.search(rf"\d+ % [\d.]+ [MG]iB {version} up \d", row), f"a node's process: {row}")


def check_charts_survive_a_reload(dashboard):
    wait_until("some history", lambda: dashboard.chart_points() >= 6, PATIENCE_S)
    before = dashboard.chart_points()
    dashboard.page.driver.refresh()
    after = wait_until("the first chart", dashboard.chart_points, PATIENCE_S)
    expect(after >= before, f"{before} points before the reload, {after} after")


def check_the_settings(dashboard, node):
    dashboard.view("settings")
    dashboard.click("#settings [name=rebalance]")
    dashboard.view("log")
    dashboard.view("settings")  # the unsaved change is still there
    node.set(threshold_percent=4)
    dashboard.click("#settings-save")
    expect_success(dashboard, "#settings-save")
    settings = node.get_json("/v1/admin/settings")
    expect(settings["rebalance"] == "on" and settings["threshold_percent"] == 4,
           f"only the changed field is sent: {settings}")
    dashboard.view("overview")


def check_one_screen(dashboard):
    dashboard.wait_text("#moves-hint", "32 active")
    # The total includes the moves that have not started.
    wait_until("the overall progress", lambda: re.search(
        r"of 1\d\.\d MiB copied · \d+ of 4\d moves done · 32 active · .*/s · about .* left",
        dashboard.text("#moves-hint")), PATIENCE_S)
    dashboard.photograph("overview")
    height = dashboard.page.value("document.documentElement.scrollHeight")
    expect(height <= SCREEN[1], f"the page is {height} pixels tall")
    clipped = dashboard.page.value("""[...document.querySelectorAll('#move-list, .scroll')]
        .filter((box) => box.scrollHeight > box.clientHeight || box.scrollWidth > box.clientWidth)
        .map((box) => box.closest('section').id)""")
    expect(not clipped, f"these need scrolling: {clipped}")
    cut = dashboard.page.value("""[...document.querySelectorAll('#move-list button span')]
        .filter((route) => route.scrollWidth > route.clientWidth)
        .map((route) => route.parentNode.textContent)""")
    expect(not cut, f"these moves do not show their target: {cut}")


def check_drain_buttons_fit(dashboard):
    for width in (1341, 1280, 1024, 390):
        dashboard.page.look(width, SCREEN[1])
        hidden = dashboard.page.value("""[...document.querySelectorAll('#nodes button')]
            .map((button) => button.getBoundingClientRect().right -
                             button.closest('.scroll').getBoundingClientRect().right)""")
        expect(hidden and max(hidden) < 1, f"{hidden} pixels are cut off at a width of {width}")
        scrolls = dashboard.page.value("((box) => box.scrollWidth > box.clientWidth)"
                                       "(document.querySelector('#nodes .scroll'))")
        expect(not scrolls, f"the table of nodes scrolls at a width of {width}")
    dashboard.page.look(*SCREEN)


def check_the_list_of_moves(dashboard):
    """It is compact, sorted by shard, and names the stages as the API and the CLI do."""
    rows = dashboard.page.value("""[...document.querySelectorAll('#moves [data-state=moving]')]
        .map((row) => ['b', 'small'].map((part) => row.querySelector(part).textContent))""")
    shards = [int(shard[len("shard "):-1]) for shard, _ in rows if shard != "placement:"]
    expect(len(shards) > 20 and shards == sorted(shards), f"the order: {shards}")
    expect("snapshot" in [stage for _, stage in rows], f"the stages: {rows}")
    expect("Cancel" not in dashboard.text("#moves"), "no actions until a move is selected")
    height = dashboard.page.value("document.querySelector('#moves').offsetHeight")
    expect(height < SCREEN[1] / 4, f"the moves are {height} pixels tall")


def check_the_log(dashboard, node):
    """A stopped plan has a name of its own, and no count has a fraction of zero."""
    stopped = node.call("DELETE", "/v1/admin/plan?timeout=20s", timeout=PATIENCE_S)
    expect(stopped.status < 300, f"stopping the plan: {stopped}")
    dashboard.view("log")
    dashboard.fill("#log-filter", "plan")
    dashboard.wait_text("#log ol", "plan stop")
    row = dashboard.cells("#log li")
    expect(row[1:3] == ["plan stop", "any running plan starts no more moves"], f"{row}")
    dashboard.fill("#log-filter", "target")
    log = dashboard.text("#log ol")
    expect(re.search(r"has \d+ replicas \(target 48\)", log), log)
    widths = dashboard.page.value("[...document.querySelector('#log li').children]"
                                  ".map((cell) => cell.offsetWidth)")
    expect(widths[2] > 0.7 * SCREEN[0], f"the text gets the room that is left: {widths}")
    dashboard.fill("#log-filter", "")
    dashboard.photograph("log")
    dashboard.view("overview")


def check_pause_all(dashboard, node, other):
    """The pause changes no setting, and the page of another node can end it."""
    node.set(drain="off")
    dashboard.click("#pause-all")
    dashboard.answer("Pause all moves?")
    dashboard.wait_text("#moves-hint", "active · paused")
    expect_success(dashboard, "#pause-all")
    dashboard.expect_focus("#moves")
    expect(switches(node) == ["on", "on", "off"], f"{switches(node)}")
    check_the_log(dashboard, node)
    dashboard.open(other.http)
    dashboard.wait_text("#warnings", "All moves are paused")
    moves = active_moves(node)
    expect(moves and all(move["paused"] for move in moves), json.dumps(moves))
    node.set(move_rate_bytes_per_s=64 << 20)
    dashboard.click("#resume-all")
    expect_success(dashboard, "#resume-all")
    expect(not node.get_json("/v1/admin/cluster")["moves_paused"], "the pause has ended")
    expect(switches(node) == ["on", "on", "off"], f"{switches(node)}")
    wait_until("the rebalance has ended",
               lambda: "No active moves" in dashboard.text("#moves-hint"), 5 * PATIENCE_S, every=1)


def check_bad_links(dashboard):
    """Adds alarms to what the page fetches, because cutting a link needs root."""
    dashboard.page.driver.execute_script("""
      const original = window.fetch;
      window.fetch = async (...request) => {
        if (request[0].includes('admin/events')) throw new TypeError('so that the page polls');
        const response = await original(...request);
        if (!response.url.includes('admin/cluster')) return response;
        const alarms = [{kind: 'link_down', node: 2, peer: 3, reason: 'a cut link'},
                        {kind: 'backup_stale', node: 1, reason: 'no backups are made'}];
        return Response.json({...await response.json(), alarms});
      };""")
    dashboard.end_stream()
    dashboard.wait_text("#nodes [data-node='2']", "no link to node 3")
    dashboard.wait_text("#nodes [data-node='3']", "no link to node 2")
    expect("link to" not in dashboard.text("#nodes [data-node='1']"), "node 1 has all its links")
    banners = dashboard.cells("#warnings")
    expect(banners[:2] == ["A cut link.", "No backups are made."], f"every alarm: {banners}")
    dashboard.photograph("bad-links")


def check_backups(dashboard, cluster):
    """On a node of its own, whose location does not exist at first."""
    expect(not dashboard.text("#backup"), "a cluster without backups has no such line")
    location = "file://" + cluster.path("mount/backups")
    dashboard.open(cluster.first(1, "--backup-to", location, "--restore-if-new").http)
    dashboard.wait_text("#backup", f"none known, in {location}. The last attempt failed: ")
    dashboard.wait_text("#warnings", "serving no data: node 1.")
    dashboard.photograph("backups")
    os.mkdir(cluster.path("mount"))
    created = cluster.cli("backups", "init", location, node=cluster.nodes[-1])
    expect(created.returncode == 0, f"backups init: {created.stderr!r}")
    dashboard.wait_text("#backup", f" s ago, in {location}.")


def run(cluster, photographs):
    first = cluster.first(SHARDS)
    first.set(rebalance="off")
    for _ in range(2):
        cluster.join()
    cluster.wait_healthy(5 * PATIENCE_S)
    first.set(move_rate_bytes_per_s=SLOW)
    fill(first)
    fourth = cluster.join()
    with Page(cluster.folder) as page:
        dashboard = Dashboard(page, photographs)
        dashboard.open(fourth.http)
        dashboard.wait_pulse("live")
        check_latency_covers_other_nodes(dashboard, cluster, fourth)
        check_charts_survive_a_reload(dashboard)
        check_the_settings(dashboard, first)
        check_one_screen(dashboard)
        check_drain_buttons_fit(dashboard)
        check_the_list_of_moves(dashboard)
        check_pause_all(dashboard, first, cluster.nodes[1])
        check_bad_links(dashboard)
        check_backups(dashboard, cluster)
        dashboard.expect_no_script_errors()


if __name__ == "__main__":
    sys.exit(test_pages("the overview", run))
