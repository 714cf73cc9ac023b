"""Lost responses, dead nodes, changes of placement, and credentials."""
import asyncio
import json
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from types import SimpleNamespace

from certificates import Authority
from clients import connect, decree, equal, fill, keys, raises
from credentials import with_tls
from harness import expect, wait_until
from mock_proxy import losing_answers, proxy
from splits import split


def test_writes_count_once_through_a_move_a_split_and_a_killed_node(cluster):
    first, *_ = nodes = cluster.of(3, 1)
    first.set(rebalance="off", repair="off")
    cluster.join()
    stop, sums = threading.Event(), []

    def add():
        while not stop.wait(0.05):
            sums.append(db.add("n"))

    async def add_in_transactions():
        async with connect(*nodes, kind=decree.AsyncClient) as other:
            while not stop.wait(0.05):
                sums.append(await other.transact(lambda txn: txn.add("n")))

    def move():
        answer = first.call("POST", "/v1/admin/moves?timeout=60s", json.dumps(
            {"shard": 0, "from": nodes[2].id, "to": nodes[3].id}), timeout=70)
        equal(answer.status, 202)
        wait_until("moved", lambda: first.get_json(answer.headers["Location"])["stage"] == "done")

    with connect(*nodes) as db, db.watch(key="n") as events, ThreadPoolExecutor() as pool:
        fill(db, *(names := [f"row/{i}" for i in range(9)]))
        scan, scanned = db.scan("row/", per_shard=True, page_size=1), []
        writers = [pool.submit(add), pool.submit(add),
                   pool.submit(asyncio.run, add_in_transactions())]
        try:
            for fault in (move, lambda: split(cluster, 0), first.kill):
                scanned.append(next(scan))
                fault()
                goal = len(sums) + 10
                wait_until("writes go on",
                           lambda: len(sums) > goal or any(writer.done() for writer in writers))
        finally:
            stop.set()
        for writer in writers:
            writer.result()
        equal(sorted(sums), list(range(1, db.add("n"))))
        equal(keys([*scanned, *scan]), names)
        db.delete("n")
        watched = {int(value) for value in iter(lambda: next(events).value, None)}
        equal(watched, {*sums, len(sums) + 1})


def test_a_lost_response_is_fetched_again(cluster):
    with losing_answers(cluster.first(2)) as lossy, connect(lossy) as db:
        db.delete("k", if_version=db.put("k", "v", if_absent=True))
        equal([db.add("n"), db.transact(lambda txn: txn.add("n"))], [1, 2])
        with raises(decree.ConditionFailed):
            db.put("n", "v", if_absent=True)
        with raises(decree.Refused, code="impossible"):
            db.add("n", 2**63 - 1)


def test_a_late_copy_of_a_failed_commit_is_not_applied(cluster):
    """The client relies on this when it takes a 412 as the result of all its attempts."""
    node, statuses = cluster.first(4), []

    def handle(request):
        if request.command == "GET":
            return request.relay(node)
        direct.put(prefix + "phantom", "")
        answer = request.forward(node)
        direct.delete(prefix + "phantom")
        statuses.append(request.forward(node).status)
        request.respond(answer.status, answer.body)

    with proxy(handle, node) as repeating, connect(repeating) as db, connect(node) as direct:
        for prefix in ("{tag}/", "plain/"):
            with raises(decree.Conflict):
                db.transact(lambda txn: txn.put(prefix, str(txn.count(prefix))), max_runs=1)
        equal((set(statuses), direct.count()), ({412}, 0))


def test_a_refusal_does_not_hide_an_earlier_unknown_outcome(cluster):
    node, script = cluster.first(1), []

    def handle(request):
        if script:
            request.forward(node)
            if response := script.pop():
                request.respond(*response)
        else:
            request.respond(401, b'{"code":"unauthorized","outcome":"not_applied"}')

    with proxy(handle, node) as scripted, connect(scripted) as db, connect(node) as direct:
        for total, response in enumerate((None, (504, b'{"outcome":"unknown"}'), (502, b"<html>"),
                                          (503, b""), (500, b""), (200, b"<html>")), 1):
            script.append(response)
            with raises(decree.OutcomeUnknown, maybe_applied=True) as caught:
                db.add("n")
            equal(direct.add("n", idempotency_key=caught[0].idempotency_key), total)
            script.append(response)
            with raises(decree.Refused):
                db.get("n")


def test_a_write_that_no_node_took_was_not_applied(cluster):
    dead, statuses = SimpleNamespace(http=cluster.free_port()), [507, 429, 503]
    with connect(dead, timeout=0.1) as db:
        for call in (lambda: db.put("k", "v"), db.watch):
            with raises(decree.Unavailable, maybe_applied=False):
                call()
    with proxy(lambda request: request.respond(statuses.pop(), b'{"outcome":"not_applied"}'),
               False) as full, connect(dead, full) as db, raises(decree.Refused, status=507):
        db.put("k", "v")


def test_a_silent_node_is_left(cluster):
    released = threading.Event()
    with proxy(lambda _: released.wait(300)) as silent, connect(silent, cluster.first(1)) as db:
        try:
            equal(db.add("n"), 1)
        finally:
            released.set()


def test_cancelled_calls_leave_a_silent_node(cluster):
    released = threading.Event()

    async def get_twice():
        async with connect(silent, healthy, kind=decree.AsyncClient) as db:
            with raises(asyncio.TimeoutError):
                await asyncio.wait_for(db.get("k"), 0.5)
            released.set()
            return await db.get("k")

    with proxy(lambda request: request.respond(200, b"silent", '"1"') if released.is_set()
               else released.wait(300)) as silent, \
            proxy(lambda request: request.respond(200, b"healthy", '"1"')) as healthy:
        equal(asyncio.run(get_twice()).text, "healthy")


def test_an_idempotency_key_with_special_characters_can_be_repeated(cluster):
    key, sent = "order:7 \u00e9 100%", set()

    def handle(request):
        sent.add(request.headers["Idempotency-Key"])
        request.respond(500, b"")

    with proxy(handle, False) as failing, connect(failing) as db:
        for _ in range(2):
            with raises(decree.OutcomeUnknown) as caught:
                db.add("n", idempotency_key=key)
            key = caught[0].idempotency_key
    equal(len(sent), 1)


def test_a_slow_delete_by_prefix_is_not_sent_twice(cluster):
    def handle(request):
        time.sleep(3.5)
        request.respond(200, b'{"deleted":9}')

    with proxy(handle, False) as slow, \
            proxy(lambda request: request.respond(200, b'{"deleted":0}')) as other, \
            connect(slow, other) as db:
        equal(db.delete_prefix("k"), 9)


def test_a_watch_that_ended_within_its_initial_values_gets_them_all(cluster):
    with connect(cluster.first(2)) as db:
        fill(db, "a", "b")
        with db.watch(initial=True) as events:
            cursor = next(events).cursor
        with db.watch(initial=True, cursor=cursor) as events:
            for wanted in ("reset", "put", "put", "synced"):
                equal(next(events).type, wanted)


def test_tls_and_tokens(cluster):
    authority, stranger = with_tls(cluster), Authority(cluster.path("stranger"))
    [node], tls = cluster.nodes, authority.context()
    added = cluster.cli("--timeout", "50s", "token", "add", "app", "--role", "read")
    expect(added.returncode == 0, f"{added}")
    token = added.stdout.decode()

    async def put(**options):
        async with connect(node, kind=decree.AsyncClient, **options) as db:
            await db.put("k", "v")

    with connect(node, tls=tls, token=token) as db, db.watch() as events:
        asyncio.run(put(tls=authority.context("client")))
        equal((db.transact(lambda txn: txn.get("k")).value, next(events).value), (b"v", b"v"))
    for status, options in ((403, {"tls": tls, "token": token}), (401, {"tls": tls}),
                            (None, {"tls": stranger.context()})):
        with connect(node, **options) as db, raises(decree.Refused, status=status):
            db.put("k", "v")
        with raises(decree.Refused, status=status):
            asyncio.run(put(**options))
    with decree.Client(f"https://127.0.0.1:{node.http}") as db, raises(decree.Refused, status=None):
        db.get("k")
    with raises(ValueError):
        decree.Client(f"http://127.0.0.1:{node.http}", tls=tls)
