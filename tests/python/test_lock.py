"""A lock has one holder at a time, in Python and in C++."""
import asyncio
import signal
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from types import SimpleNamespace

from clients import ROOT, connect, decree, equal, raises, says
from harness import die_with_parent, expect, wait_until
from machines import set_faults
from mock_proxy import losing_answers, proxy

op = decree.op


def test_threads_and_tasks_take_turns(cluster):
    node, tokens = cluster.first(4), []

    def in_thread(_):
        with db.lock("lock", ttl="10m") as lock:
            db.put("n", str(int(db.get("n").value) + 1))
            tokens.append(lock.token)

    async def in_task(other):
        async with other.lock("lock", ttl="10m") as lock:
            await lock.batch(op.put("n", str(int((await other.get("n")).value) + 1)))
            tokens.append(lock.token)

    async def tasks():
        async with connect(node, kind=decree.AsyncClient) as other:
            await asyncio.gather(*(in_task(other) for _ in range(20)))

    with connect(node) as db, ThreadPoolExecutor(4) as pool:
        db.put("n", "0")
        threads = pool.map(in_thread, range(20))
        asyncio.run(tasks())
        equal((len(list(threads)), db.get("n").text, db.get("lock")), (20, "40", None))
    equal(tokens, sorted(set(tokens)))


def test_a_renewal_leaves_a_silent_node_in_time(cluster):
    leader = cluster.first(1, "--replicas", "1")
    leader.set(rebalance="off")
    silent = cluster.join()
    with connect(silent, leader) as db:
        db.put("k", "v")
        with db.lock("lock", ttl=5) as lock:
            silent.process.send_signal(signal.SIGSTOP)
            time.sleep(5.5)
            expect(lock.held, "the lock was lost")


_HOLDER = """import decree, sys
with decree.Client(sys.argv[1]).lock("python", ttl="10m") as lock:
    print(lock.token, flush=True)
    sys.stdin.read()
    held = lock.held
sys.exit(0 if held else 1)
"""


def test_a_suspended_holder_knows_that_its_lock_has_ended(cluster):
    """A suspend advances CLOCK_BOOTTIME, but not CLOCK_MONOTONIC."""
    node, machine = cluster.first(1), SimpleNamespace(faults=cluster.path("faults"))
    environment = {"DECREE_FAULTS": machine.faults, "PYTHONPATH": str(ROOT / "client/python"),
                   "LD_PRELOAD": cluster.program("tests/cluster/libfaults.so")}
    for command in ([cluster.program("tests/python/lock_peer_of_python_test"),
                     f"decree://127.0.0.1:{node.rpc}/?timeout=60s", "cpp", "60000"],
                    [sys.executable, "-B", "-c", _HOLDER, f"127.0.0.1:{node.http}"]):
        for suspended_ms, status in ((0, 0), (600_000, 1)):
            set_faults(machine)
            with subprocess.Popen(command, env=environment, stdin=subprocess.PIPE,
                                  stdout=subprocess.PIPE, preexec_fn=die_with_parent) as holder:
                expect(int(holder.stdout.readline()) > 0, "no token")
                set_faults(machine, boot_offset_ms=suspended_ms)
            equal((command[0], holder.returncode), (command[0], status))


def test_python_and_cpp_exclude_each_other(cluster):
    node = cluster.first(4)

    def peer(timeout_ms):
        return subprocess.Popen(
            [cluster.program("tests/python/lock_peer_of_python_test"),
             f"decree://127.0.0.1:{node.rpc}/?timeout=60s", "lock", str(timeout_ms)], text=True,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, preexec_fn=die_with_parent)

    with connect(node) as db:
        with db.lock("lock", ttl="10m") as first:
            expect("another holder" in peer(100).communicate()[0], "C++ took a held lock")
            waiter = peer(300_000)
            wait_until("C++ waits", lambda: db.count("lock#waiters-"))
        with waiter:
            token = int(waiter.stdout.readline())
            for timeout in (0, 0.2):
                with says(decree.Conflict, "another holder"):
                    db.lock("lock", timeout=timeout).acquire()
            threading.Timer(0.2, waiter.stdin.close).start()
            with db.lock("lock", timeout=300) as last:
                equal((first.token < token < last.token, waiter.wait()), (True, 0))


def test_it_outlives_its_ttl_with_a_blocked_event_loop_and_a_dead_endpoint(cluster):
    node, dead = cluster.first(1), threading.Event()

    async def main():
        async with connect(doomed, node, kind=decree.AsyncClient) as db, \
                db.lock("lock", ttl=15, owner="ada") as lock:
            first = await db.get("lock")
            dead.set()
            time.sleep(15.5)
            equal((lock.held, lock.token, first.text[:4]), (True, first.version, "ada "))
            equal([result.value for result in await lock.batch(op.get("lock"))], [first.value])
        equal(lock.held, False)

    with proxy(lambda request: dead.is_set() or request.relay(node)) as doomed:
        asyncio.run(main())


def test_a_holder_that_is_cut_off_knows_before_the_next_one_begins(cluster):
    node, cut = cluster.first(1), threading.Event()
    with proxy(lambda request: cut.is_set() or request.relay(node)) as link, \
            connect(link) as far, connect(node) as db, far.lock("lock", ttl=3) as old:
        cut.set()
        with db.lock("lock", ttl="10m") as new:
            equal((old.held, old.token < new.token), (False, True))
            cut.clear()
            with says(decree.ConditionFailed, "no longer held"):
                old.batch(op.put("k", ""))
            old.release()
            equal((db.get("k"), db.get("lock").version), (None, new.token))


def test_the_value_tells_a_renewal_from_a_new_holder(cluster):
    node = cluster.first(2)
    with losing_answers(node) as lossy, connect(lossy) as db, connect(node) as direct:
        with db.lock("lock", ttl="10m") as lock:
            direct.touch("lock", "10m")  # As a renewal whose response has not arrived.
            equal(lock.batch(op.add("n"))[0].text, "1")
        equal(direct.get("lock"), None)
        with lock:
            with raises(decree.ConditionFailed, op=0):
                lock.batch(op.check("n", 0))
            equal(lock.held, True)
            direct.put("lock", "another")
            with raises(decree.ConditionFailed):
                lock.batch(op.add("n"))
            equal(lock.held, False)
        equal((direct.get("lock").text, direct.get("n").text), ("another", "1"))


def test_an_acquisition_with_an_unknown_outcome_is_recognized(cluster):
    node, failures = cluster.first(1), [500]

    def handle(request):
        if request.command == "PUT" and failures:
            request.forward(node)
            return request.respond(failures.pop(), b"")
        request.respond(404, b"") if "/watch" in request.path else request.relay(node)

    with proxy(handle) as faulty, connect(faulty) as db, db.lock("lock", ttl="1h", timeout=100):
        equal(failures, [])


def test_misuse(cluster):
    with connect(cluster.first(1)) as db:
        for name, value in (("ttl", 1), ("ttl", "keep"), ("ttl", float("inf")), ("timeout", -1)):
            with says(ValueError, name):
                db.lock("lock", **{name: value})
        with raises(decree.Refused):
            db.lock("").acquire()
        with says(RuntimeError, "not been acquired"):
            db.lock("lock").batch()
        with db.lock("lock") as lock, says(RuntimeError, "in use"):
            lock.acquire()
