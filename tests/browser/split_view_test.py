#!/usr/bin/env python3
"""The overview while shards split, and then with a dead node: split_view_test.py --build build."""
import re
import signal
import sys

from chromium import Page, test_pages
from dashboard import PATIENCE_S, Dashboard
from harness import expect, wait_until


def start_split(node, shard):
    """Retries while the shard sweeps or a replica has not reported yet."""
    def started():
        answer = node.call("POST", f"/v1/admin/shards/{shard}:split")
        expect(answer.status in (202, 409, 422, 503), f"a split: {answer}")
        return answer.status == 202 and answer.json()["id"]
    return wait_until(f"shard {shard} begins to split", started, PATIENCE_S)


def start_paused_split(cluster, shard):
    """A split takes a fraction of a second, but waits for a follower that is stopped."""
    first = cluster.nodes[0]
    leader = first.get_json("/v1/admin/cluster")["leader"]
    follower = next(node for node in cluster.nodes[1:] if node.id != leader)

    def started():
        follower.process.send_signal(signal.SIGSTOP)
        try:
            answer = first.call("POST", f"/v1/admin/shards/{shard}:split")
            expect(answer.status in (202, 422), f"a split: {answer}")
            if answer.status != 202:
                return None
            move = answer.json()["id"]
            paused = first.call("POST", f"/v1/admin/moves/{move}:pause")
            expect(paused.status < 300, f"a pause: {paused}")
            return move
        finally:
            follower.process.send_signal(signal.SIGCONT)
    return wait_until(f"shard {shard} begins to split", started, PATIENCE_S, every=1)


def check_a_split(dashboard, cluster):
    dashboard.wait_text("#shards-hint", "1 shard on 3 nodes")
    move = start_paused_split(cluster, 0)
    dashboard.wait_state(move, "paused")
    dashboard.wait_text(f"#moves [data-move='{move}']", "splits off 1")
    for node in cluster.nodes:
        dashboard.wait_cell(0, node.id, "Splitting off shard 1: paused")
    line = dashboard.text("#moves-hint")
    expect("1 active" in line and "copied" not in line, f"a split copies nothing: {line}")
    dashboard.select_move(move)
    dashboard.wait_text("#move-detail", "split into shards 0 and 1")
    dashboard.photograph("splitting")
    dashboard.press_button(move, "Resume")
    dashboard.wait_state(move, "done")
    dashboard.wait_text("#shards-hint", "2 shards on 3 nodes")


def check_a_gap_in_the_ids(dashboard, node):
    """Shard 1 splits off shard 3, which is then the third column, and later the fourth."""
    start_split(node, 1)
    dashboard.wait_text("#shards-hint", "3 shards")
    said = dashboard.cell(2, 1)
    expect("Shard 3 on node 1" in said and "1/4 of all hashes" in said, said)
    start_split(node, 0)
    dashboard.wait_text("#shards-hint", "4 shards")
    said = dashboard.text("#matrix .card")
    expect("Shard 3 on node 1" in said, f"the same shard is chosen: {said}")
    dashboard.wait_state(start_split(node, 3), "done")
    dashboard.wait_text("#shards-hint", "5 shards")
    wait_until("each key is counted once", lambda: dashboard.text(
        "#summary dl > :last-child small") == "50 keys", PATIENCE_S)


def check_a_dead_node(dashboard, cluster):
    """Its old figures are not shown, and the page says when repair starts or why it cannot."""
    dead = cluster.nodes[2]
    dead.kill()
    dashboard.wait_text("#warnings", f"Node {dead.id} is dead; no other node can take its replicas")
    row = dashboard.cells(f"#nodes [data-node='{dead.id}']")
    expect([row[column].strip() for column in (3, 5, 6, 7)] == ["–"] * 4, f"{row}")
    usage = dashboard.text(f"#nodes [data-node='{cluster.nodes[0].id}'] .usage")
    expect(re.fullmatch(r"\d+ %", usage), f"the disk of a live node: {usage}")
    dashboard.wait_text("#attention li:last-child", "Shard 7")
    dashboard.click("#attention li:last-child button")
    dashboard.wait_text("#matrix .card", "Shard 7 on node 1")
    cluster.join()
    wait_until("the time of the repair", lambda: re.search(
        rf"Node {dead.id} is dead\. Repair starts in \d+ min unless it returns",
        dashboard.text("#warnings")), PATIENCE_S)
    dashboard.photograph("dead-node")


def run(cluster, photographs):
    first = cluster.first("auto")
    first.set(rebalance="off", dead_node_delay_s=3600)
    for _ in range(2):
        cluster.join()
    cluster.wait_healthy(PATIENCE_S)
    for i in range(50):
        answer = first.call("PUT", f"/v1/kv/k{i}?timeout=9s", "v")
        expect(answer.status == 201, f"a put: {answer}")
    with Page(cluster.folder) as page:
        dashboard = Dashboard(page, photographs)
        dashboard.open(first.http)
        dashboard.wait_pulse("live")
        check_a_split(dashboard, cluster)
        check_a_gap_in_the_ids(dashboard, first)
        check_a_dead_node(dashboard, cluster)
        dashboard.expect_no_script_errors()


if __name__ == "__main__":
    sys.exit(test_pages("the view of splits and of a dead node", run))
