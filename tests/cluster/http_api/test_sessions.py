"""Sessions and the header Decree-Cluster, as any HTTP client can use them."""
import json
import re
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from http.client import HTTPConnection

from credentials import bearer, with_tokens
from harness import expect, wait_until
from load import keys_of_every_shard, kv
from scenario import ask_leader
from splits import await_sweeps, split


def new_session(node, headers=None):
    answer = node.call("POST", "/v1/sessions", headers=headers)
    expect(answer.status == 200, f"a new session: {answer}")
    return answer.json()["session"]


def adds(keys, gets=()):
    ops = [{"op": "get", "key": key} for key in gets]
    ops += [{"op": "add", "key": key, "delta": 1} for key in keys]
    return "POST", "/v1/batch", json.dumps({"ops": ops})


def send(node, request, session, sequence, oldest=None, headers=None):
    method, path, body = request
    query = f"?timeout=10m&session={session}&sequence={sequence}&oldest={oldest or sequence}"
    return node.call(method, path + query, body, headers, timeout=120)


def value(node, key):
    return node.call("GET", kv(key) + "?timeout=60s", timeout=70).body


def move(node, shard, source, target):
    body = json.dumps({"shard": shard, "from": source.id, "to": target.id})
    started = node.call("POST", "/v1/admin/moves?timeout=30s", body, timeout=40)
    expect(started.status == 202, f"a move: {started}")
    wait_until("the move is done",
               lambda: node.get_json(started.headers["Location"])["stage"] == "done", 60)


def metric(node, name):
    return int(re.search(rf"(?m)^{name} (\d+)$", node.call("GET", "/metrics").body.decode())[1])


def test_a_session_repeats_its_responses_after_a_failover_a_move_and_a_split(cluster):
    cluster.of(3, 2)
    node = cluster.nodes[0]
    node.set(rebalance="off", repair="off")
    counters = [f"n{i}" for i in range(12)]
    requests = [("PUT", kv("k"), b"one"), ("DELETE", kv("k"), None), adds(["n"]), adds(counters)]
    session = new_session(node)

    def responses(at):
        answers = [send(at, each, session, i + 1, oldest=1) for i, each in enumerate(requests)]
        return [(answer.status, answer.etag, answer.body) for answer in answers]

    def expect_first_responses(when):
        for at in cluster.live():
            again = responses(at)
            expect(again == first, f"{when}: {again}, at first {first}")
        expect(value(at, "k") == b"two" and {value(at, key) for key in counters + ["n"]} == {b"1"},
               f"{when}: a write ran again")

    first = responses(node)
    expect([each[0] for each in first] == [201, 204, 200, 200], f"{first}")
    put = send(node, ("PUT", kv("k"), b"two"), new_session(node), 1)
    victim = next(each for each in cluster.nodes if each.id == int(put.headers["Decree-Node"]))
    victim.kill()
    expect_first_responses("after a failover")
    victim.start()
    cluster.wait_healthy()

    fourth = cluster.join()
    shard = put.headers["Decree-Shard"]
    move(node, int(shard), victim, fourth)

    def leads():
        node.call("POST", f"/v1/admin/shards/{shard}:transfer-leader",
                  json.dumps({"to": fourth.id}))
        return ask_leader(node).headers.get("Decree-Node") == str(fourth.id)
    wait_until("the new replica leads", leads, every=0.5)
    expect_first_responses("after a move")
    split(cluster, 0)
    split(cluster, 1)
    expect_first_responses("after splits")
    await_sweeps(cluster)
    cluster.expect_equal_replicas()


def test_a_session_releases_acknowledged_responses(cluster):
    node = cluster.first(64)
    session = new_session(node)
    expect(send(node, ("PUT", kv("{t}page"), b"x" * 60_000), session, 1).status == 201, "a put")
    view = adds(["{t}views"], gets=["{t}page"])
    for sequence in range(2, 1202):  # more than the shard could keep under idempotency keys
        answer = send(node, view, session, sequence)
        expect(answer.status == 200, f"write {sequence}: {answer}")
    wait_until("one response is kept",
               lambda: 60_000 < metric(node, "decree_session_bytes") < 61_000, 60)
    expect((metric(node, "decree_sessions"), metric(node, "decree_idempotency_bytes")) == (1, 0),
           "something else is kept")
    late = send(node, view, session, 2)
    expect(late.status == 409 and value(node, "{t}views") == b"1200", f"a duplicate: {late}")
    expect(send(node, view, late.json()["session"], 1).status == 200, "the offered session")
    node.call("PUT", kv("a") + "?timeout=60s", b"", {"Idempotency-Key": "a"}, 70)
    wait_until("a key is counted", lambda: metric(node, "decree_idempotency_bytes") > 0, 60)


def test_concurrent_duplicates_in_a_session_run_once(cluster):
    node = cluster.first(4)
    keys = keys_of_every_shard(node, 4)
    session = new_session(node)

    def write(sequence):
        return send(node, adds(keys if sequence % 4 == 0 else keys[:1]), session, sequence, 1).body
    with ThreadPoolExecutor(16) as pool:
        bodies = list(pool.map(write, [n for n in range(40, 0, -1) for _ in range(2)]))
    expect(bodies[::2] == bodies[1::2], f"{bodies}")
    expect([value(node, key) for key in keys] == [b"40", b"10", b"10", b"10"], "the sums")


def test_a_session_needs_no_other_shard(cluster):
    node = cluster.first(2, "--replicas", "1")
    node.set(rebalance="off")
    other = cluster.join()
    key = "n"
    shard = int(node.call("GET", kv(key)).headers["Decree-Shard"])
    move(node, 1 - shard, node, other)
    other.kill()
    for _ in range(20):
        answer = send(node, adds([key]), new_session(node), 1)
        expect(answer.status == 200, f"{answer}")
    expect(value(node, key) == b"20", "the sum")


def test_a_session_belongs_to_its_token(cluster):
    tokens = {name: bearer(token) for name, token in with_tokens(cluster).items()}
    node = cluster.nodes[0]
    expect(node.call("POST", "/v1/sessions", headers=tokens["reader"]).status == 403, "a reader")
    add = adds(["app/n"])
    for owner, other in (("app", "writer"), ("writer", "app")):
        session = new_session(node, tokens[owner])
        first = send(node, add, session, 1, headers=tokens[owner])
        for sequence in (1, 2):  # to read the response, and to release it
            refused = send(node, add, session, sequence, headers=tokens[other])
            expect(refused.status == 409, f"{other} in the session of {owner}: {refused}")
        again = send(node, add, session, 1, headers=tokens[owner])
        expect((again.status, again.body) == (200, first.body), f"{again}, at first {first}")


def test_a_request_for_another_cluster_does_not_run(cluster):
    origin = "http://localhost:5173"
    node = cluster.first(1, "--cors-origins", origin)
    own = node.get_json("/v1/admin/cluster")["cluster_id"]
    requests = [("GET", kv("n"), None), ("PUT", kv("n"), b"7"), adds(["n"]),
                ("GET", "/v1/kv", None), ("DELETE", kv("n"), None), ("POST", "/v1/sessions", None),
                ("DELETE", "/v1/kv?prefix=n", None), ("GET", "/v1/watch", None)]
    node.call("PUT", kv("n") + "?timeout=60s", b"1", timeout=70)
    for request in requests:
        answer = node.call(*request, {"Decree-Cluster": f"{int(own, 16) ^ 1:016x}",
                                      "Origin": origin, "Accept": "text/event-stream"})
        expect(answer.status == 421 and answer.json()["code"] == "wrong_cluster", f"{answer}")
        expect("Decree-Cluster" in answer.headers["Access-Control-Expose-Headers"], "not exposed")
    expect(value(node, "n") == b"1", "a refused request ran")
    for request in requests:
        with closing(HTTPConnection(node.host, node.http, timeout=60)) as connection:
            connection.request(*request, {"Decree-Cluster": own})
            with connection.getresponse() as response:
                expect(response.status < 300 and response.headers["Decree-Cluster"] == own,
                       f"{request}: {response.status} {response.headers}")
    preflight = node.call("OPTIONS", "/v1/sessions", headers={"Origin": origin})
    expect("Decree-Cluster" in preflight.headers["Access-Control-Allow-Headers"], f"{preflight}")
