"""A snapshot lives while a live program holds it."""
import asyncio
import gc
import os
import re
import signal
import subprocess
import sys
import threading
import time
import weakref

from clients import ROOT, connect, decree, equal, fill, says
from harness import expect, wait_until
from mock_proxy import proxy

TTL_S = 6  # Outlasts a pause of the machine.


def held(node):
    return int(re.search(r"(?m)^decree_read_snapshots (\d+)$",
                         node.call("GET", "/metrics").body.decode())[1])


def threads():
    return sum(thread.name == "decree-snapshot" for thread in threading.enumerate())


def outlast_the_ttl(node):
    before = held(node)
    equal(node.call("POST", f"/v1/snapshots?ttl={TTL_S + 1}s&timeout=60s", b"", None, 70).status,
          201)
    wait_until("a snapshot that nobody renews ends", lambda: held(node) <= before, every=0.5)


def test_all_its_parts_live_through_a_slow_loop_and_a_blocked_event_loop(cluster):
    node, *_ = cluster.of(3, 8)

    async def main(db):
        async with connect(node, kind=decree.AsyncClient) as other, \
                other.snapshot(ttl=TTL_S) as unread:
            with db.snapshot(ttl=f"{TTL_S}.s") as snapshot:
                rows = snapshot.scan(page_size=1)
                next(rows)
                db.delete_prefix("k")
                outlast_the_ttl(node)
                equal((len(list(rows)), await unread.count()), (19, 20))

    with connect(node) as db:
        fill(db, *(f"k{i}" for i in range(20)))
        wait_until("leaders are spread", lambda: len({s["leader"] for s in cluster.shards()}) > 1)
        asyncio.run(main(db))
        wait_until("the threads end", lambda: not threads())


def test_many_snapshots_share_a_few_threads(cluster):
    node = cluster.first(1)
    with connect(node) as db:
        snapshots = [db.snapshot(ttl=TTL_S) for _ in range(200)]
        expect(threads() <= 8, f"{threads()} threads")
        outlast_the_ttl(node)
        equal([snapshot.count() for snapshot in snapshots], [0] * 200)
    wait_until("closing the client ends the renewals", lambda: not threads() and not held(node))


def test_a_dropped_snapshot_and_its_client_are_freed_and_it_expires(cluster):
    node = cluster.first(1)
    db = connect(node, kind=decree.AsyncClient)
    snapshot = asyncio.run(db.snapshot(ttl=1).__aenter__())
    references = [weakref.ref(db), weakref.ref(snapshot)]
    del db, snapshot
    gc.collect()
    wait_until("they are freed", lambda: not any(reference() for reference in references))
    wait_until("it ends", lambda: not threads() and not held(node))


def test_renewals_end_after_somebody_else_has_released_it(cluster):
    node = cluster.first(1)
    with connect(node) as db, db.snapshot(ttl=1) as snapshot:
        equal(node.call("DELETE", f"/v1/snapshots/{snapshot.id}").status, 204)
        wait_until("the thread ends", lambda: not threads())
        with says(decree.SnapshotExpired, "take a new snapshot"):
            snapshot.count()


def test_a_failed_renewal_is_repeated(cluster):
    node, failures = cluster.first(1), [b'{"code":"snapshot_expired"}']

    def handle(request):
        if failures and "snapshot=" in request.path:
            return request.respond(410, failures.pop())
        return request.relay(node)

    with proxy(handle) as flaky, connect(flaky) as db, db.snapshot(ttl=TTL_S) as snapshot:
        outlast_the_ttl(node)
        equal((failures, snapshot.count()), ([], 0))


def test_that_of_a_stopped_program_ends_although_its_child_runs(cluster):
    node = cluster.first(1)
    program = ("import decree, os, sys\n"
               "db = decree.Client(sys.argv[1], timeout=120)\n"
               f"snapshot = db.snapshot(ttl={TTL_S})\n"
               "if not os.fork():\n"
               f"    own = db.snapshot(ttl={TTL_S})\n"
               "    print(snapshot.id, own.id, flush=True)\n"
               "sys.stdin.read()\n")
    with subprocess.Popen([sys.executable, "-Bc", program, f"127.0.0.1:{node.http}"], text=True,
                          cwd=ROOT / "client/python", stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE) as parent:
        ids = parent.stdout.readline().split()
        os.kill(parent.pid, signal.SIGSTOP)
        try:
            wait_until("the parent's ends", lambda: held(node) < 2, every=0.5)
            time.sleep(1)  # Without renewals, the child's would end a moment later.
            equal([node.call("GET", f"/v1/kv?snapshot={one}").status for one in ids], [410, 200])
        finally:
            os.kill(parent.pid, signal.SIGCONT)
    equal(parent.returncode, 0)
