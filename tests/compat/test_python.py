"""The Python package works with released nodes, and the released package with new nodes."""
import shutil
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from unittest import mock

import release
from harness import Skipped, expect, wait_until

sys.path.append(str(Path(__file__).resolve().parents[1] / "python"))
from clients import connect, decree, equal, keys, raises  # noqa: E402  (it needs the path above)
from mock_proxy import losing_answers, proxy  # noqa: E402


def test_the_new_package_with_a_released_node(cluster):
    release.start_nodes_with(cluster, release.DAEMON)
    node = cluster.first(4)
    with losing_answers(node) as lossy, connect(lossy) as db, connect(node) as direct:
        with direct.watch("k") as events:
            version = db.put("k", "v", if_absent=True)
            equal((next(events).version, db.get("k").text, keys(db.scan())), (version, "v", ["k"]))
            db.delete("k", if_version=version)
            equal(next(events).type, "delete")
        with db.lock("{t}lock", ttl="10m") as lock:
            lock.batch(decree.op.put("{t}k", "v", if_absent=True))
            with raises(decree.Conflict):
                direct.lock("{t}lock", timeout=0.3).acquire()
        equal([db.transact(lambda txn: txn.add("n")) for _ in range(2)], [1, 2])
        equal(keys(direct.scan()), ["n", "{t}k"])


def test_it_does_not_fail_over_to_another_cluster(cluster):
    new = cluster.first(1)
    release.start_nodes_with(cluster, release.DAEMON)
    old, second = cluster.first(1), cluster.first(1)
    for own, other in ((old, second), (old, new), (new, old)):
        for node in (own, other):
            node.get_json("/v1/admin/cluster", 60)
        with connect(own, other) as db, connect(other) as stranger, \
                mock.patch("decree._identity._STATUS", "/v1/admin/cluster?timeout=60s"), \
                mock.patch("decree._delivery._FIRST_ATTEMPT_S", 60):
            db.put("k", "v")
            own.kill()
            for call in (lambda: db.get("k", timeout=1), lambda: db.put("lost", "", timeout=1)):
                with raises(decree.Unavailable):
                    call()
            own.start()
            equal((db.get("k").text, stranger.get("lost")), ("v", None))


def test_writes_count_once_through_a_rolling_upgrade(cluster):
    release.start_nodes_with(cluster, release.DAEMON)
    nodes, stop, sums, writes = cluster.of(3, 2), threading.Event(), [], []

    def handle(request):
        """Loses each write's first response, and sends its repeat to the next node."""
        repeats = writes.count(request.write_id)
        if request.write_id:
            writes.append(request.write_id)
        try:
            answer = request.forward(nodes[(len(sums) + repeats) % 3])
            if repeats or not request.write_id:
                request.respond(answer.status, answer.body, answer.etag)
        except OSError:
            pass  # That node is restarting.

    def add():
        while not stop.is_set():
            sums.append(db.transact(lambda txn: txn.add("n")))

    def progress():
        goal = len(sums) + 6
        wait_until("writes go on", lambda: len(sums) >= goal or writer.done())

    with proxy(handle) as lossy, connect(lossy) as db, ThreadPoolExecutor() as pool, \
            mock.patch("decree._sessions._UNSUPPORTED_S", 0.2):
        writer = pool.submit(add)
        try:
            for node in nodes:
                progress()
                equal(node.terminate(), 0)
                node.program = cluster.program("decreed")
                node.start()
                cluster.wait_healthy()
            wait_until("it is finalized", lambda: not cluster.cli("upgrade", "finalize").returncode)
            wait_until("sessions are used", lambda: "session=" in writes[-1] or writer.done())
            progress()
        finally:
            stop.set()
        writer.result()
        equal(sums, list(range(1, int(db.get("n").value) + 1)))


def test_the_released_package_passes_its_tests_with_new_nodes(cluster):
    if release.LEVEL < 4:
        raise Skipped(f"release {release.VERSION} has no Python package")
    python = shutil.which("python3", path="/usr/bin") or sys.executable  # It has Debian's httpx.
    done = subprocess.run(
        [python, "-B", release.SOURCE / "tests/cluster/run.py", "--build", cluster.build,
         "--directory", release.SOURCE / "tests/python", "--modules", "calls", "faults",
         "transact"], capture_output=True, text=True, timeout=900, check=False)
    expect(done.returncode == 0, f"{done.stdout[-4000:]} {done.stderr[-2000:]}")
