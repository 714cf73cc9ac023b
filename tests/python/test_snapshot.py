"""Reads as of one instant."""
import asyncio
import os
import signal
import threading

from clients import connect, decree, equal, fill, keys, raises
from harness import wait_until


def test_every_read_shows_the_instant(cluster):
    with connect(cluster.first(4)) as db:
        fill(db, "a/1", "a/2", "a/3", "b")
        with db.snapshot(prefix="a/", ttl="1h") as snapshot:
            db.batch(decree.op.put("a/1", "new"), decree.op.delete("a/2"), decree.op.put("a/4", ""))
            equal((snapshot.get("a/1").text, snapshot.get("a/4")), ("stored", None))
            equal(keys(snapshot.scan(page_size=2)), ["a/1", "a/2", "a/3"])
            equal(keys(snapshot.scan("a/", reverse=True, limit=2)), ["a/3", "a/2"])
            equal((snapshot.count(), snapshot.count(start="a/2")), (3, 2))
            with raises(decree.Refused):
                snapshot.get("b")
        with raises(decree.SnapshotExpired):
            snapshot.count()
        snapshot.close()
        with raises(decree.Refused):
            db.snapshot(ttl="2h")


def test_a_read_waits_for_a_holder_that_pauses(cluster):
    first, *others = cluster.of(3, 8)
    with connect(first) as db:
        fill(db, *"abcdefgh")
        wait_until("leaders are spread", lambda: len({s["leader"] for s in cluster.shards()}) > 1)
        with db.snapshot(ttl="1h") as snapshot:
            for node in others:
                os.kill(node.process.pid, signal.SIGSTOP)
                threading.Timer(3, os.kill, (node.process.pid, signal.SIGCONT)).start()
            equal(snapshot.count(), 8)


def test_asyncio_releases_it_when_the_task_is_cancelled(cluster):
    async def main():
        async with connect(cluster.first(2), kind=decree.AsyncClient) as db:
            await db.put("k", "old")
            snapshot, has_read = db.snapshot(ttl="1h"), asyncio.Event()

            async def read():
                async with snapshot:
                    await db.put("k", "new")
                    equal([item.text async for item in snapshot.scan()], ["old"])
                    has_read.set()
                    await asyncio.Event().wait()

            task = asyncio.create_task(read())
            await asyncio.wait_for(has_read.wait(), 120)
            task.cancel()
            with raises(asyncio.CancelledError):
                await task
            with raises(decree.SnapshotExpired):
                await snapshot.get("k")

    asyncio.run(main())


def test_a_forked_child_reads_it_and_does_not_release_it(cluster):
    with connect(cluster.first(2)) as db:
        fill(db, "k")
        with db.snapshot(ttl="1h") as snapshot:
            if not (pid := os.fork()):
                try:
                    with snapshot:
                        count = snapshot.count()
                    os._exit(0 if count == 1 else 1)
                finally:
                    os._exit(2)
            equal(os.waitpid(pid, 0)[1], 0)
            equal(snapshot.count(), 1)
