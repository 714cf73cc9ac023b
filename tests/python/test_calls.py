"""Each call against a healthy node."""
import asyncio
import pickle
from datetime import timedelta

from clients import connect, decree, equal, fill, keys, raises
from harness import expect

op = decree.op


def test_any_bytes_are_a_key_or_value(cluster):
    names = [b".", b"..", b"a/../b", b"/", b"//a/", b"%2E", b"%", b"\xff\x00", b"\xfe" * 1024,
             "{t}+ ?#&=€\u2028\u0085\r\n\n".encode()]
    with connect(cluster.first(2)) as db:
        for name in names:
            with db.watch(key=name) as events:
                item = decree.Item(name, name, db.put(name, name))
                equal(db.get(name), item)
                equal(list(db.scan(prefix=name)), [item])
                equal(db.batch(op.get(name))[0].value, name)
                event = next(events)
                equal(decree.Item(event.key, event.value, event.version), item)
                db.delete(name)
                equal((db.get(name), next(events).value), (None, None))
        for text in ("", "€5", "\0" * 2**20):
            db.batch(op.put("text", text))
            equal(db.get("text", stale=True).text, text)


def test_conditions_counters_and_batches(cluster):
    with connect(cluster.first(2)) as db:
        version = db.put("k", "v", if_version=0)
        for condition in ({"if_absent": True}, {"if_version": 0}, {"if_version": version + 1}):
            with raises(decree.ConditionFailed, version=version, maybe_applied=False):
                db.put("k", "w", **condition)
        for wrong in (0, version + 1):
            with raises(decree.ConditionFailed, version=version):
                db.delete("k", if_version=wrong)
        with raises(decree.ConditionFailed, op=1) as caught:
            db.batch(op.add("n"), op.put("k", "w", if_absent=True))
        equal(vars(pickle.loads(pickle.dumps(caught[0]))), vars(caught[0]))
        db.delete("k", if_version=db.put("k", "w", if_present=True))
        with raises(decree.ConditionFailed, version=0):
            db.put("k", "w", if_present=True)
        equal([db.add("n"), db.add("n", -2**63)], [1, 1 - 2**63])
        absent, created = db.batch(op.get("k"), op.put("k", "v"))
        equal((absent.version, absent.value, created.created, db.batch()), (0, None, True, []))


def test_ttls(cluster):
    with connect(cluster.first(1)) as db:
        expiries = []
        for ttl in (3600, timedelta(hours=2), "2h30m"):
            db.put("k", "1", ttl=ttl)
            expiries.append(db.get("k").expires_at)
        expect(expiries[0] < expiries[1] < expiries[2], f"{expiries}")
        db.put("k", "2", ttl="keep")
        equal(db.transact(lambda txn: [txn.add("k"), txn.add("k")]), [3, 4])
        equal(next(db.scan()).expires_at, expiries[2])
        db.touch("k", "never")
        equal(db.get("k").expires_at, None)
        db.transact(lambda txn: [txn.put("k", "1", ttl="1h"), txn.add("k")])
        expect(db.get("k").expires_at, "an add keeps the TTL of the transaction's own put")
        with db.watch("k") as events:
            db.touch("k", 0.01)
            expect(next(event for event in events if event.type == "delete").expired, "expired")


def test_scans(cluster):
    names = [f"k+{i}" for i in range(10)]
    with connect(cluster.first(2)) as db:
        fill(db, "k 1", "l", *names)
        equal(keys(db.scan("k+", page_size=3)), names)
        equal(keys(db.scan("k+", page_size=3, limit=4, reverse=True)), names[:5:-1])
        equal(keys(db.scan(start="k+2", end="k+4")), names[2:4])
        equal((next(db.scan(keys_only=True)).value, list(db.scan(limit=0))), (b"", []))
        equal([db.count("k+", start="k+7"), db.delete_prefix("k+"), db.count()], [3, 10, 2])


def test_bad_arguments(cluster):
    node = cluster.first(1)
    for endpoints in ([], "", "decree://127.0.0.1:1", "127.0.0.1:port"):
        with raises(ValueError):
            decree.Client(endpoints)
    for options in ({"timeout": 0}, {"timeout": 3600}, {"token": "a\nb"}):
        with raises(ValueError):
            connect(node, **options)
    with connect(node) as db:
        with raises(TypeError):
            db.put("k", 5)
        for options in ({"ttl": 0}, {"if_absent": True, "if_version": 1}):
            with raises(ValueError):
                db.put("k", "v", **options)
        for call in (lambda: db.get(""), lambda: db.delete(""), lambda: db.delete_prefix(""),
                     lambda: db.put("k" * 1025, ""), lambda: db.put("k" * 70000, ""),
                     lambda: db.put("k", bytes(2**20 + 1)), lambda: db.put("k", bytes(2**25)),
                     lambda: db.batch(op.put("k", bytes(2**24))),
                     lambda: db.put("k", "v", ttl="soon"), lambda: db.watch(cursor="nonsense")):
            with raises(decree.Refused, maybe_applied=False):
                call()


def test_asyncio(cluster):
    async def append(txn):
        await asyncio.gather(txn.add("n"), txn.add("n"))
        equal(len([item async for item in txn.scan("log/")]), number := await txn.count("log/"))
        txn.put(f"log/{number}", "")
        return number

    async def main(node):
        async with connect(node, kind=decree.AsyncClient) as db, db.watch("k") as events:
            with raises(asyncio.TimeoutError):
                await asyncio.wait_for(anext(events), 0.01)
            version = await db.put("k", "v")
            equal(((await anext(events)).version, (await db.get("k")).version), (version, version))
            numbers = await asyncio.gather(*(db.transact(append) for _ in range(4)))
            equal((sorted(numbers), await db.add("n", 0)), ([0, 1, 2, 3], 8))
        equal([event async for event in events], [])

    asyncio.run(main(cluster.first(2)))
