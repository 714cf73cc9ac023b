"""What a transaction sees, and what makes it run again."""
import contextlib
import itertools
import random
from unittest import mock

from clients import connect, decree, equal, fill, keys, raises


def runs(db, function, interference):
    """How often the function runs if another client interferes before its first commit."""
    seen = []

    def run(txn):
        seen.append(function(txn))
        if len(seen) == 1:
            interference()

    db.transact(run)
    return len(seen)


def test_reads_see_own_writes_as_in_a_dictionary(cluster):
    rng, model = random.Random(1), {}
    names = [prefix + str(i) for prefix in "ab" for i in range(8)]

    def run(txn):
        for name in rng.choices(names, k=8):
            if rng.random() < 0.6:
                model[name] = str(rng.random())
                txn.put(name, model[name])
            else:
                model.pop(name, None)
                txn.delete(name)
        item = txn.get(name := rng.choice(names))
        equal(item and item.text, model.get(name))
        prefix, start, end = map(rng.choice, (["", "a", "b"], ["", "a2"], ["", "b6"]))
        rows = [row for row in model.items()
                if row[0].startswith(prefix) and start <= row[0] < (end or "z")]
        equal(txn.count(prefix, start=start, end=end), len(rows))
        for reverse in (False, True):
            limit = rng.choice([None, 1, 2, 5])
            found = txn.scan(prefix, start=start, end=end, limit=limit, reverse=reverse)
            equal([(item.key.decode(), item.text) for item in found],
                  sorted(rows, reverse=reverse)[:limit])

    with connect(cluster.first(2)) as db, mock.patch("decree._transaction.PAGE_ROWS", 3):
        for _ in range(40):
            db.transact(run, max_runs=1)
        equal({item.key.decode(): item.text for item in db.scan()}, model)


def test_only_changes_to_what_was_read_conflict(cluster):
    def head(txn):
        return keys(txn.scan("q/", limit=1))

    with connect(cluster.first(2)) as db:
        for number, (function, written, wanted) in enumerate((
                (lambda txn: txn.get("q/2"), "q/2", 2),
                (lambda txn: [txn.get("q/1"), txn.delete("q/1")], "q/1", 2),
                (lambda txn: txn.add("q/1"), "q/1", 2),
                (lambda txn: txn.put("q/2", "blind"), "q/2", 1),
                (lambda txn: txn.count("q/"), "q/9", 2),
                (lambda txn: keys(txn.scan("q/")), "q/9", 2),
                (lambda txn: next(txn.scan("q/")), "q/1", 2),
                (lambda txn: keys(txn.scan("q/", limit=3)), "q/9", 1),
                (lambda txn: keys(txn.scan("q/", limit=1, reverse=True)), "q/5", 1),
                (head, "q/1", 2),
                (head, "q/3", 1),
                (lambda txn: [txn.delete("q/6"), head(txn)], "q/3", 1),
                (lambda txn: [txn.delete("q/2"), head(txn)], "q/3", 2),
                (lambda txn: [txn.delete("q/2"), head(txn)], "q/5", 1))):
            db.delete_prefix("q/")
            fill(db, "q/2", "q/4", "q/6")
            equal((number, runs(db, function, lambda: db.put(written, "1"))), (number, wanted))


def test_an_exception_ends_the_transaction_although_its_reads_have_changed(cluster):
    def run(txn):
        txn.put("discarded", "")
        if txn.get("k") is None:
            db.put("k", "")
            next(iter([]))

    with connect(cluster.first(1)) as db:
        with raises(StopIteration):
            db.transact(run)
        equal(keys(db.scan()), ["k"])


def test_no_run_sees_half_of_a_transfer(cluster):
    readers = (lambda txn, key: int(txn.get(key) is not None), lambda txn, key: txn.count(key),
               lambda txn, key: len(list(txn.scan(key))))

    def place(source, target):
        db.batch(decree.op.put(target, "$"), decree.op.delete(source))

    def audit(txn):
        for number in range(earlier_reads):
            txn.get(f"other/{number}")
        found = first(txn, "here")
        totals.append(None)
        if len(totals) == 1:
            place(*way)
        totals[-1] = found + second(txn, "there")

    with connect(cluster.first(4)) as db:
        fill(db, *(f"other/{number}" for number in range(12)))
        for first, second, earlier_reads, way in itertools.product(
                readers, readers, (0, 12), (("here", "there"), ("there", "here"))):
            place(*reversed(way))
            totals = []
            db.transact(audit)
            equal(totals, [None, 1])


def test_reads_of_old_keys_need_no_validation(cluster):
    names = [f"k{number}" for number in range(100)]
    with connect(cluster.first(16)) as db:
        for name in names:
            db.put(name, name, ttl="1h")
        with mock.patch("decree._requests.batch", wraps=decree._requests.batch) as batch:
            found = db.transact(lambda txn: [txn.get(name) for name in names])
        equal((found, batch.call_count), (list(map(db.get, names)), 9))


def test_failures_write_nothing(cluster):
    def ignore_a_failed_read(txn):
        with contextlib.suppress(decree.Error):
            txn.get("k" * 1025)
        txn.put("k", "")

    async def coroutine(txn):
        txn.put("k", "")

    with connect(cluster.first(1)) as db:
        for function in (ignore_a_failed_read, lambda txn: [txn.put("k", "x"), txn.add("k")],
                         lambda txn: [txn.put(str(i), "") for i in range(513)]):
            with raises(decree.Refused):
                db.transact(function)
        with raises(TypeError):
            db.transact(coroutine)
        with raises(RuntimeError):
            db.transact(lambda txn: txn).put("k", "")
        with raises(decree.Conflict, maybe_applied=False):
            db.transact(lambda txn: [txn.get("n"), db.add("n"), txn.put("k", "")], max_runs=3)
        equal([(item.key, item.text) for item in db.scan()], [(b"n", "3")])


def test_increments_and_touches_conflict_only_if_the_run_reads_their_keys(cluster):
    with connect(cluster.first(4)) as db:
        for reads in (False, True):
            db.put("counter", "1")
            db.put("session", "ann")

            def run(txn, reads=reads):
                txn.increment("counter", 2)
                txn.increment("counter", 3)
                txn.increment("new", ttl_if_new="1h")
                txn.touch("session", "1h")
                return reads and txn.get("counter")

            equal(runs(db, run, lambda: db.add("counter", 10)), 2 if reads else 1)
            equal(db.get("counter").text, "16")
            equal([bool(db.get(key).expires_at) for key in ("counter", "new", "session")],
                  [False, True, True])
        with raises(decree.ConditionFailed):
            db.transact(lambda txn: (txn.put("other", "v"), txn.touch("absent", "1h")))
        with raises(decree.Refused):
            db.transact(lambda txn: (txn.put("other", "v"), txn.increment("session")))
        with raises(decree.ConditionFailed):
            db.transact(lambda txn: (txn.touch("other", "1h"), txn.put("other", "v", ttl="keep")))
        equal(db.get("other"), None)
        db.transact(lambda txn: (txn.increment("other", ttl_if_new="1h"),
                                 txn.put("other", "5", ttl="keep")))
        equal((db.get("other").text, bool(db.get("other").expires_at)), ("5", True))


def test_only_a_new_counter_gets_its_ttl(cluster):
    with connect(cluster.first(4)) as db:
        equal(db.add("rate", ttl_if_new="1h"), 1)
        first = db.get("rate").expires_at
        equal(cluster.cli("add", "rate", "1", "--ttl-if-new", "9h").returncode, 0)
        equal(db.add("rate", ttl_if_new="9h"), 3)
        equal((bool(first), db.get("rate").expires_at), (True, first))
