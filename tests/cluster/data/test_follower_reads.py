"""A node answers the reads of its HTTP clients itself, while they outnumber the writes."""
import json
import re

from harness import expect, wait_until
from scenario import formed, leader_of, put

READS = [("GET", "/v1/kv/k", None), ("GET", "/v1/kv?prefix=k", None),
         ("POST", "/v1/batch", json.dumps({"ops": [{"op": "get", "key": "k"}]}).encode())]


def _is_answered_by(node, asked, read):
    answers = [asked.call(*read, {"Content-Type": "application/json"}) for _ in range(20)]
    return all(a.status == 200 and a.headers["Decree-Node"] == str(node.id) for a in answers)


def test_a_follower_answers_until_the_setting_is_off(cluster):
    first = formed(cluster, 3, 1, "--workers", "2", "--leases", "on")[0]
    expect(first.get_json("/v1/admin/settings")["follower_reads"] == "on", "the default")
    put(first, "k", b"0")
    for read in READS:
        for node in cluster.nodes:
            wait_until(f"node {node.id} answers {read}", lambda: _is_answered_by(node, node, read))
    for number in range(30):
        put(cluster.nodes[number % 3], "k", b"%d" % number)
        for node in cluster.nodes * 3:
            answer = node.call("GET", "/v1/kv/k?timeout=20s", timeout=25)
            expect(answer.body == b"%d" % number, f"after put {number}: {answer}")
    wait_until("the metric counts them", lambda: any(
        re.search(rb"(?m)^decree_follower_reads_total [1-9]", node.call("GET", "/metrics").body)
        for node in cluster.nodes))

    wrong = first.call("PATCH", "/v1/admin/settings", b'{"follower_reads": 3}')
    expect(wrong.status == 400 and b"follower_reads must be" in wrong.body, f"{wrong}")
    first.set(follower_reads="off")
    wait_until("only the leader answers", lambda: all(
        _is_answered_by(leader_of(cluster, first)[0], node, read)
        for node in cluster.nodes for read in READS))
