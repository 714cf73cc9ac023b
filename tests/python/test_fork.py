"""A child uses what it inherited, and disturbs neither its parent nor its siblings."""
import asyncio
import contextlib
import ctypes
import gc
import multiprocessing
import os
import signal
import threading
import traceback
from concurrent.futures import ThreadPoolExecutor

from clients import connect, decree, equal, open_sockets, raises
from credentials import with_tls
from harness import wait_until

inherited = {}


@contextlib.contextmanager
def child(function, fork=os.fork):
    """Runs the function in a child, beside the block."""
    if not (pid := fork()):
        signal.alarm(200)
        try:
            function()
            os._exit(0)
        except BaseException:
            traceback.print_exc()
            os._exit(1)
    try:
        yield
    finally:
        status = os.waitpid(pid, 0)[1]
    equal(status, 0)


def read_and_count(number):
    return inherited["db"].get(f"user/{number}").text, inherited["db"].add("n")


def test_the_workers_of_a_pool_get_their_own_responses(cluster):
    node, names = cluster.first(2), [str(number) for number in range(40)]
    for _ in range(5):
        with connect(node) as inherited["db"]:
            inherited["db"].batch(decree.op.delete("n"),
                                  *(decree.op.put(f"user/{name}", name) for name in names))
            with multiprocessing.get_context("fork").Pool(4) as pool:
                values, sums = zip(*pool.map(read_and_count, names))
            equal((list(values), sorted(sums)), (names, list(range(1, 41))))
            equal(inherited["db"].add("n"), 41)


def test_tls_and_a_fork_by_c_code(cluster):
    def count(key):
        equal([db.add(key, len(key)) for _ in range(20)], [len(key) * i for i in range(1, 21)])
        db.delete(key)

    tls = with_tls(cluster).context("client")
    with connect(*cluster.nodes, tls=tls) as db:
        count("{t}")
        before = open_sockets()
        for fork in (os.fork, ctypes.PyDLL(None).fork):
            with child(lambda: [count("{t}child"), db.close()], fork):
                count("{t}parent")
        equal(open_sockets() - before, set())


def test_other_threads_are_inside_the_client(cluster):
    stop, locked = threading.Event(), threading.Event()

    def add():
        return [db.add("busy") for _ in iter(stop.is_set, True)]

    def hold_the_mutex():
        with db._twin._caller.delivery._sessions.get()._mutex:
            locked.set()
            stop.wait()

    with connect(cluster.first(1)) as db, ThreadPoolExecutor(5) as pool:
        adders = [pool.submit(add) for _ in range(4)]
        try:
            for number in range(1, 21):
                if number == 20:
                    holder = pool.submit(hold_the_mutex)
                    wait_until("it is held", lambda: locked.is_set() or holder.done())
                with child(lambda: equal(db.add("children"), number)):
                    pass
        finally:
            stop.set()
        holder.result()
        sums = sorted(total for adder in adders for total in adder.result())
        equal(sums, list(range(1, db.add("busy"))))


def test_a_watch_continues_in_both_processes(cluster):
    def read():
        equal([next(events).value for _ in range(2)], [b"2", b"3"])

    with connect(cluster.first(1)) as db, db.watch("k") as events, ThreadPoolExecutor() as pool:
        db.put("k", "1")
        equal(next(events).value, b"1")
        before, reader = open_sockets(), pool.submit(read)
        with child(events.close), child(read):
            db.put("k", "2")
            db.put("k", "3")
            reader.result()
        equal(open_sockets() - before, set())


def test_a_lock_stays_with_the_parent(cluster):
    def in_child():
        equal((lock.held, open_sockets() - before), (False, set()))
        with raises(decree.ConditionFailed):
            lock.batch(decree.op.put("k", ""))
        lock.release()
        with raises(decree.Conflict):
            lock.acquire()
        with db.lock("other", ttl="10m") as own:
            equal(own.held, True)

    node, before = cluster.first(1), open_sockets()
    with connect(node) as db, db.lock("lock", ttl="10m", timeout=0) as lock:
        with child(in_child):
            pass
        equal((lock.held, db.get("lock").version, db.count()), (True, lock.token, 1))


def test_a_fork_inside_a_running_event_loop(cluster):
    async def in_child(db, events):
        equal((await db.add("n"), (await anext(events)).value), (2, b"2"))
        await events.close()
        await db.close()
        gc.collect()

    async def main(node):
        async with connect(node, kind=decree.AsyncClient) as db, db.watch("n") as events:
            equal((await db.add("n"), (await anext(events)).value), (1, b"1"))
            reading = asyncio.ensure_future(anext(events))
            await db.get("n")
            with child(lambda: asyncio.run(in_child(db, events))):
                equal((await asyncio.wait_for(reading, 100)).value, b"2")
            equal(await db.add("n"), 3)

    asyncio.run(main(cluster.first(1)))
