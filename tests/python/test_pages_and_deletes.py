"""The size of a scan's pages, and what batches and deletes report."""
import functools
import re

from clients import connect, decree, equal, fill, keys, raises
from mock_proxy import proxy

NAMES = [f"k{i:04}" for i in range(1500)]


def test_pages_start_small_and_grow_unless_the_caller_names_a_size(cluster):
    node, limits = cluster.first(1), []

    def handle(request):
        limits.extend(map(int, re.findall(r"limit=(\d+)", request.path)))
        request.relay(node)

    with proxy(handle) as counting, connect(counting) as db:
        for first in range(0, len(NAMES), 500):
            fill(db, *NAMES[first:first + 500])
        with db.snapshot() as snapshot:
            for scan in (functools.partial(db.scan, per_shard=True), snapshot.scan):
                for options, pages in (({"start": NAMES[0]}, [16, 128, 1000, 1000]),
                                       ({"page_size": 900}, [900] * 2),
                                       ({"limit": 1200}, [1000, 200])):
                    limits.clear()
                    equal(keys(scan(**options)), NAMES[:options.get("limit")])
                    equal(limits, pages)
        limits.clear()
        equal(keys(db.scan()), NAMES)
        equal(limits, [1000] * 3)  # The first page is read again in a snapshot.


def test_a_short_page_does_not_end_a_scan(cluster):
    node = cluster.first(2)

    def shorten(request):
        request.path = re.sub(r"limit=(\d+)", lambda n: f"limit={min(int(n[1]), 2)}", request.path)
        request.relay(node)

    def read(txn):
        txn.delete(NAMES[1])
        return keys(txn.scan(limit=6))

    with proxy(shorten) as short, connect(short) as db:
        fill(db, *NAMES[:9])
        equal((keys(db.scan()), keys(db.scan(limit=5))), (NAMES[:9], NAMES[:5]))
        equal(db.transact(read), [NAMES[0], *NAMES[2:7]])


def test_a_batch_may_repeat_a_key_and_a_delete_tells_whether_it_found_one(cluster):
    op, node = decree.op, cluster.first(2)
    with connect(node) as db:
        done = db.batch(op.delete("k"), op.put("k", "1"), op.delete("k"), op.put("k", "2"))
        equal([(result.created, result.deleted) for result in done],
              [(False, False), (True, False), (False, True), (True, False)])
        equal((db.get("k").text, db.get("k").version), ("2", done[-1].version))
        with raises(decree.ConditionFailed, op=2):
            db.batch(op.delete("k"), op.put("k", "3"), op.check("none", 1))
        equal([db.delete("k"), db.delete("k"), db.delete("k", if_version=0)], [True, False, False])
    # This proxy drops the header.
    with proxy(lambda request: request.relay(node)) as earlier, connect(earlier) as db:
        equal(db.delete("k"), None)
