"""A task can be cancelled wherever it waits, and many calls can wait together."""
import asyncio
import contextlib
import gc
import itertools
import signal
import socket
import threading
import types
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

from clients import connect, decree, equal, open_sockets, raises
from credentials import with_tls
from harness import expect, wait_until
from mock_proxy import proxy


async def cancelled_at(number, late, coroutine):
    """Cancels at that suspension, at its start or `late`, when what it waits for has happened.

    Returns the exception, whose traceback keeps the collector from hiding a leak, or None.
    """
    @types.coroutine
    def counting():
        task, resume = asyncio.current_task(), lambda: coroutine.send(None)
        for count in itertools.count():
            try:
                future = resume()
            except StopIteration:
                expect(count <= number, f"cancellation {number} was swallowed")
                return None
            except asyncio.CancelledError as error:
                return error
            if count == number:
                future.add_done_callback(task.cancel) if late and future else task.cancel()
            try:
                yield future
                resume = lambda: coroutine.send(None)  # noqa: E731
            except BaseException as error:
                resume = lambda error=error: coroutine.throw(error)  # noqa: E731

    async def run():
        return await counting()

    return await asyncio.create_task(run())


def at_every_await(make_client, work, check):
    async def main():
        before, errors = open_sockets(), []
        for late in (False, True):
            for number in itertools.count():
                async with make_client() as db:
                    errors.append(await cancelled_at(number, late, work(db)))
                    await check(db)
                equal(len(asyncio.all_tasks()), 1)
                wait_until(f"no socket is left by {number}", lambda: open_sockets() <= before, 60)
                if not errors[-1]:
                    break
        expect(len(errors) > 6, f"only {len(errors)} runs")

    asyncio.run(main())


async def calls(db):
    async def both(txn):
        await txn.add("a")
        await txn.add("b")

    await db.put("large", bytes(70_000))
    equal([item.value async for item in db.scan("large")], [bytes(70_000)])
    async with db.watch(key="a") as events:
        await db.transact(both)
        await anext(events)


async def answers_are_right(db):
    version = await db.put("own", "value")
    equal(await db.get("own"), decree.Item(b"own", b"value", version))
    a, b = await db.batch(decree.op.get("a"), decree.op.get("b"))
    equal(a.value, b.value)


def test_calls_by_host_name(cluster):
    address = f"localhost:{cluster.first(1).http}"
    at_every_await(lambda: decree.AsyncClient(address, timeout=120), calls, answers_are_right)


def test_calls_with_tls(cluster):
    tls = with_tls(cluster).context("client")
    at_every_await(lambda: connect(*cluster.nodes, kind=decree.AsyncClient, tls=tls), calls,
                   answers_are_right)


def test_locks(cluster):
    async def work(db):
        await db.put("lock", "a dead holder", ttl=0.05)
        async with db.lock("lock", ttl="1h") as lock:
            await lock.batch(decree.op.add("n"))

    async def is_free(db):
        wait_until("its threads end", lambda: "decree-lock" not in str(threading.enumerate()), 100)
        async with db.lock("lock", timeout=100):
            pass

    node = cluster.first(1)
    at_every_await(lambda: connect(node, kind=decree.AsyncClient), work, is_free)


def test_a_watch_keeps_its_place_through_cancelled_reads_and_a_restart(cluster):
    node, seen = cluster.first(1), []

    async def read(events):
        seen.append(int((await anext(events)).value))

    async def main():
        async with connect(node, kind=decree.AsyncClient) as db, db.watch("n") as events:
            for number in range(1, 7):
                if number == 4:
                    node.kill()
                    node.start()
                await db.add("n")
                while await cancelled_at(0, number % 2, read(events)):
                    await asyncio.sleep(0.001)
                with raises(asyncio.TimeoutError):
                    await asyncio.wait_for(read(events), 0.1)
            equal((seen, await events.next(timeout=0.01)), ([1, 2, 3, 4, 5, 6], None))

    asyncio.run(asyncio.wait_for(main(), 120))


def test_closing_a_watch_ends_a_read_that_waits(cluster):
    async def main():
        async with connect(node, kind=decree.AsyncClient) as db, db.watch("k") as events:
            reading = asyncio.create_task(events.next())
            await db.get("k")
            with raises(RuntimeError):
                await anext(events)
        equal(await reading, None)

    node, before = cluster.first(1), open_sockets()
    asyncio.run(main())
    with ThreadPoolExecutor() as pool, connect(node) as db, db.watch("k") as events:
        equal((events.next(timeout=0), events.next(timeout=0.05)), (None, None))
        reading = pool.submit(list, events)
        db.get("k")
    equal((reading.result(), open_sockets() - before), ([], set()))


def test_a_cancellation_among_stale_connections(cluster):
    async def main(node):
        async with connect(node, kind=decree.AsyncClient) as db:
            for number in range(4):
                await asyncio.gather(*(db.get("k") for _ in range(30)))
                node.kill()
                node.start()
                await cancelled_at(number, False, db.get("k"))
                await answers_are_right(db)

    asyncio.run(main(cluster.first(1)))


def test_connections_are_reused_beside_watches_and_bounded_in_a_crowd(cluster):
    async def main(node):
        async with connect(node, kind=decree.AsyncClient, timeout=600) as db, \
                contextlib.AsyncExitStack() as watches:
            for _ in range(70):
                await watches.enter_async_context(db.watch("k"))
            gc.collect()
            watching = open_sockets()
            await db.get("k")
            before = open_sockets()
            await db.put("other", "")
            equal((open_sockets(), len(before - watching)), (before, 1))
            doomed = [asyncio.create_task(db.get("k")) for _ in range(300)]
            adds = asyncio.gather(*(db.add("n") for _ in range(1200)))
            await asyncio.sleep(0)
            equal(len(open_sockets() - watching), 128)
            for task in doomed:
                task.cancel()
            equal(sorted(await adds), list(range(1, 1201)))

    with mock.patch("decree._io._STALLED_S", 600):
        asyncio.run(main(cluster.first(1)))


def test_connections_stay_bounded_while_all_nodes_stall(cluster):
    async def main():
        async with connect(*nodes, kind=decree.AsyncClient, timeout=600) as db:
            before, most = open_sockets(), 0
            for node in nodes:
                node.process.send_signal(signal.SIGSTOP)
            gets = asyncio.gather(*(db.get("k") for _ in range(700)))
            late = asyncio.create_task(db.put("k", "", timeout=4))
            while not gets.done():
                await asyncio.sleep(0.05)
                most = max(most, len(open_sockets() - before))
                for node in nodes if late.done() else ():
                    node.process.send_signal(signal.SIGCONT)
            expect(most <= 256, f"{most} connections")
            equal((set(await gets), type(late.exception())), ({None}, decree.Unavailable))

    nodes = cluster.of(2, 1)
    asyncio.run(main())


def test_calls_share_a_stalled_name_lookup(_):
    def look_up(host, *arguments, flags=0, **options):
        if not flags:
            lookups.append(host)
            answers.wait()
        return real(host, *arguments, flags=flags, **options)

    async def main():
        async with decree.AsyncClient(f"localhost:{server.http}", timeout=600) as db:
            patient = asyncio.gather(*(db.get("k") for _ in range(50)))
            with raises(decree.Unavailable):
                await db.get("k", timeout=0.3)
            started = len(lookups)
            answers.set()
            equal(({item.text for item in await patient}, started), ({"v"}, 1))

    real, lookups, answers = socket.getaddrinfo, [], threading.Event()
    with proxy(lambda request: request.respond(200, b"v", '"1"')) as server, \
            mock.patch("socket.getaddrinfo", look_up):
        asyncio.run(main())


def test_stalled_calls_do_not_block_the_others(_):
    async def main():
        async with connect(server, kind=decree.AsyncClient, timeout=600) as db:
            stalled = asyncio.create_task(db.get("stalled"))
            await asyncio.sleep(0)
            equal((await asyncio.wait_for(db.get("k"), 100)).text, "v")
            stalled.cancel()

    with proxy(lambda request: "stalled" in request.path or request.respond(200, b"v", '"1"')) \
            as server, mock.patch.multiple("decree._io", MAX_CALLS=1, _MAX_CONNECTIONS=1):
        asyncio.run(main())


def test_an_event_loop_that_cannot_wait_for_readiness(cluster):
    class Loop(asyncio.SelectorEventLoop):
        add_reader = asyncio.AbstractEventLoop.add_reader
        add_writer = asyncio.AbstractEventLoop.add_writer

    db = connect(cluster.first(1), kind=decree.AsyncClient)
    with contextlib.closing(Loop()) as loop:
        for step in (calls, answers_are_right, decree.AsyncClient.close):
            loop.run_until_complete(step(db))
