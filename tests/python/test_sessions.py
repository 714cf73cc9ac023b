"""Retries need no lasting space and no other shard, and stay within one cluster."""
import json
import re
import shutil
import threading
from concurrent.futures import ThreadPoolExecutor, wait
from unittest import mock

from clients import connect, decree, equal, raises, says
from harness import expect, wait_until
from mock_proxy import proxy

op = decree.op


def test_received_responses_do_not_fill_a_shard(cluster):
    with connect(cluster.first(64), timeout=60) as db:
        db.put("{doc}/body", "x" * 60_000)
        for views in range(1, 1201):
            equal(int(db.batch(op.get("{doc}/body"), op.add("{doc}/views"))[1].value), views)
    sizes = re.findall(rb"(?m)^decree_(?:session|idempotency)_bytes (\S+)",
                       cluster.nodes[0].call("GET", "/metrics").body)
    expect(len(sizes) == 2 and sum(map(float, sizes)) < 100_000, f"{sizes}")


def test_a_write_needs_only_its_own_shard(cluster):
    first, second = cluster.first(8, "--replicas", "1"), cluster.join()
    wait_until("shards have moved",
               lambda: sum(shard["leader"] == second.id for shard in cluster.shards()) >= 3)
    first.set(rebalance="off")
    cluster.wait_healthy()
    key = next(str(i) for i in range(100) if first.call(
        "GET", f"/v1/kv/{i}?timeout=60s", timeout=70).headers["Decree-Node"] == str(first.id))
    second.kill()
    with connect(first, timeout=30) as db:
        for total in range(1, 24, 2):
            equal((db.add(key), db.transact(lambda txn: txn.add(key))), (total, total + 1))
            db.touch(key, "1h")


def test_an_unknown_outcome_is_resolved_after_later_writes(cluster):
    node, failures = cluster.first(1), [500]

    def handle(request):
        answer = request.forward(node)
        request.respond(*((failures.pop(), b"") if failures else (answer.status, answer.body)))

    with proxy(handle, node) as faulty, connect(faulty) as db:
        with raises(decree.OutcomeUnknown) as caught:
            db.add("n")
        key = caught[0].idempotency_key
        equal([db.add("n"), db.add("n", idempotency_key=key), db.add("n")], [2, 1, 3])
        with raises(decree.Refused, code="impossible"):
            db.add("n", 5, idempotency_key=key)
    equal(node.call("PUT", "/v1/kv/n", b"", {"Idempotency-Key": key}).status, 400)


def test_a_write_moves_to_a_new_session_only_if_it_cannot_have_run(cluster):
    """A shard refuses a number that a later write has released, as after an expiry."""
    node, script = cluster.first(1), []

    def handle(request):
        step = script.pop(0) if script else None
        if step == "lose":
            return request.forward(node)
        if step == "expire":
            session = request.write_id.partition("&")[0]
            node.call("PUT", f"/v1/kv/other?{session}&sequence=99&timeout=60s", b"", timeout=70)
        request.relay(node)

    with proxy(handle, node) as scripted, connect(scripted) as db, \
            mock.patch("decree._delivery._FIRST_ATTEMPT_S", 60):
        script += ["expire"]
        equal(db.add("n"), 1)
        script += ["lose", "expire"]
        with raises(decree.OutcomeUnknown) as caught:
            db.add("n")
        with raises(decree.OutcomeUnknown, idempotency_key=caught[0].idempotency_key):
            db.add("n", idempotency_key=caught[0].idempotency_key)
        equal(db.add("n"), 3)


def test_a_stuck_write_keeps_its_response_and_ends_its_session(cluster):
    node, applied, go_on, sessions = cluster.first(1), threading.Event(), threading.Event(), set()

    def handle(request):
        sessions.add(request.write_id.partition("&")[0])
        if json.loads(request.body)["ops"][0]["delta"] == 1 or go_on.is_set():
            request.relay(node)
        elif request.forward(node).status == 200:
            applied.set()

    with proxy(handle, node) as lossy, connect(lossy) as db, ThreadPoolExecutor() as pool, \
            mock.patch("decree._sessions._MAX_SPAN", 4):
        stuck = pool.submit(db.add, "n", 100)
        applied.wait(120)
        equal([db.add("n") for _ in range(10)], list(range(101, 111)))
        go_on.set()
        equal((stuck.result(), len(sessions)), (100, 2))


def test_another_cluster_is_skipped(cluster):
    own, other = cluster.first(1), cluster.first(1)
    with connect(own, other) as db, db.watch() as events, ThreadPoolExecutor() as pool:
        db.put("k", "1")
        equal(next(events).value, b"1")
        own.kill()
        calls = [pool.submit(call) for call in (
            lambda: db.get("k").value, lambda: db.add("n"), lambda: next(events).key)]
        equal([call.result() for call in wait(calls, timeout=1).done], [])
        own.start()
        equal([call.result() for call in calls], [b"1", 1, b"n"])
    equal(other.get_json("/v1/kv")["items"], [])


def test_another_cluster_at_the_same_address_is_refused(cluster):
    node = cluster.first(1)
    with connect(node) as db:
        db.put("k", "1")
        node.kill()
        shutil.rmtree(node.folder)
        node.start()
        for call in (lambda: db.put("k", "2", idempotency_key="o"), lambda: db.get("k"), db.watch):
            with says(decree.Refused, "belongs to cluster", code="wrong_cluster"):
                call()
    equal(node.get_json("/v1/kv")["items"], [])


def test_an_ended_session_releases_its_last_responses(cluster):
    def tickets_after_rotation(unknown):
        sessions = decree._sessions.Sessions()
        with mock.patch("decree._sessions.time") as clock:
            clock.monotonic.return_value = 0
            sessions.offer("old")
            running = sessions.begin()
            clock.monotonic.return_value = decree._sessions._LIFETIME_S
            sessions.offer("new")
            equal(sessions.begin(), ("new", 1, 1))
            if unknown:
                sessions.retire(running)
            sessions.finish(running)
            return [sessions.begin(), sessions.begin()]

    equal(tickets_after_rotation(False), [("old", 2, 2), ("new", 2, 1)])
    equal(tickets_after_rotation(True), [("new", 2, 1), ("new", 3, 1)])
