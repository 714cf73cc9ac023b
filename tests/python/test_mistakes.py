"""What a new user is likely to try either works or names the mistake."""
import asyncio
import gc
import pydoc
import ssl
import warnings

from clients import connect, decree, equal, raises, says
from credentials import with_tls
from harness import expect

op = decree.op


def test_the_wrong_port_or_scheme(cluster):
    with_tls(cluster)
    secure, plain = cluster.nodes[0], cluster.first(1)
    for port, tls, words in ((plain.rpc, None, "--listen"), (secure.http, None, "https"),
                             (plain.http, ssl.create_default_context(), "uses TLS")):
        with decree.Client(f"127.0.0.1:{port}", tls=tls, timeout=0.3) as db, \
                says(decree.Unavailable, words, maybe_applied=False):
            db.put("k", "v")


def test_an_endpoint_with_a_route(cluster):
    with says(ValueError, "without /v1/kv"):
        decree.Client(f"http://127.0.0.1:{cluster.free_port()}/v1/kv/")


def test_a_wrong_type_names_its_argument(cluster):
    node = cluster.first(1)
    with connect(node) as db:
        for words, call in (("timeout", lambda: connect(node, timeout="5s")),
                            ("token", lambda: connect(node, token=b"t")),
                            ("tls", lambda: connect(node, tls=5)),
                            ("timeout", lambda: db.get("k", timeout="5s")),
                            ("if_version", lambda: db.put("k", "", if_version="1")),
                            ("if_version", lambda: db.delete("k", if_version="1")),
                            ("idempotency_key", lambda: db.add("k", idempotency_key=1)),
                            ("ttl", lambda: db.put("k", "", ttl=[1])),
                            ("limit", lambda: next(db.scan(limit="1"))),
                            ("page_size", lambda: next(db.scan(page_size="1"))),
                            ("decree.op", lambda: db.batch({"op": "get"}))):
            with says(TypeError, words):
                call()


def test_lists_texts_and_timeouts(cluster):
    node = cluster.first(1)
    with connect(node, timeout=1800) as db:
        with db.watch("n") as events:
            equal([result.text for result in db.batch([op.add("n"), op.get("k")])], ["1", None])
            equal(events.next(timeout=120).text, "1")
        node.kill()
        for call in (db.get, db.add, db.delete, db.count, db.delete_prefix):
            with raises(decree.Unavailable):
                call("k", timeout=0.05)
    with says(RuntimeError, "closed"):
        db.get("k")


def test_a_touch_of_an_absent_key(cluster):
    with connect(cluster.first(1)) as db:
        with says(decree.ConditionFailed, "the key does not exist"):
            db.touch("k", 60)
        with says(decree.ConditionFailed, "the condition is not met"):
            db.touch("k", 60, if_version=db.put("k", "") + 1)


def test_help_shows_blocking_types(_):
    expect("Iterator[" in pydoc.render_doc(decree.Client.scan), "scan gives no iterator")
    for method in (decree.Client.scan, decree.Transaction.scan, decree.Transaction.add):
        text = pydoc.render_doc(method)
        expect("Async" not in text and "Coroutine" not in text, text)


def test_a_generator_is_no_transaction(cluster):
    def generator(txn):
        yield txn.put("k", "")

    with connect(cluster.first(1)) as db:
        for function in (generator, lambda txn: generator(txn)):
            with says(TypeError, "generator"):
                db.transact(function)
        equal(list(db.transact(lambda txn: (item for item in [txn.get("k")]))), [None])


def test_an_add_that_is_not_awaited_fails_the_transaction(cluster):
    async def forgetful(txn):
        txn.put("k", "")
        txn.add("n")

    async def main(node):
        async with connect(node, kind=decree.AsyncClient) as db:
            for function, words in ((forgetful, "not awaited"),
                                    (lambda txn: txn.put("k", ""), "async def")):
                with says(TypeError, words):
                    await db.transact(function)
            equal(await db.count(), 0)

    with warnings.catch_warnings():
        warnings.filterwarnings("ignore", "coroutine .* was never awaited")
        asyncio.run(main(cluster.first(1)))
        gc.collect()


def test_credentials_leave_loopback_in_clear_text_only_on_request(_):
    """A client connects on first use, so none of these does."""
    for endpoints, token in (("kv.example", "t"), ("127.0.0.1:1,http://192.0.2.1:1", "t"),
                             ("http://ada:secret@kv.example", None)):
        with says(ValueError, "insecure=True"):
            decree.Client(endpoints, token=token)
        decree.Client(endpoints, token=token, insecure=True).close()
    for endpoints in ("https://kv.example", "localhost", "127.0.0.2:1", "[::1]:1"):
        decree.Client(endpoints, token="t").close()
    with says(TypeError, "insecure must be bool"):
        decree.Client("kv.example", token="t", insecure="false")
