"""The Python package works with released nodes, and the released package with new nodes."""
import ast
import re
import shutil
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from unittest import mock

import release
from credentials import with_tokens
from harness import expect, wait_until

sys.path.append(str(Path(__file__).resolve().parents[1] / "python"))
from clients import ROOT, connect, decree, equal, keys, raises  # noqa: E402  (needs that path)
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


def test_a_bare_host_reaches_a_released_node(cluster):
    release.start_nodes_with(cluster, release.DAEMON)
    token = with_tokens(cluster)["writer"]
    for node in (cluster.nodes[0], cluster.first(1)):
        with mock.patch.multiple("decree._endpoint", DEFAULT_PORT=cluster.free_port(),
                                 SCHEME_PORTS={"http": node.http}), \
                decree.Client("127.0.0.1", token=token) as db:
            equal(db.put("k", "v"), db.get("k").version)


def test_it_does_not_fail_over_to_another_cluster(cluster):
    new = cluster.first(1)
    release.start_nodes_with(cluster, release.DAEMON)
    old, second = cluster.first(1), cluster.first(1)
    for own, other in ((old, second), (old, new), (new, old)):
        for node in (own, other):
            node.get_json("/v1/admin/cluster", 60)
        with connect(own, other) as db, connect(other) as stranger, \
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

    with proxy(handle) as lossy, connect(lossy) as db, ThreadPoolExecutor() as pool:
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


def _python():
    return shutil.which("python3", path="/usr/bin") or sys.executable  # It has Debian's httpx.


def _run_python_tests(cluster, root, *selection):
    done = subprocess.run(
        [_python(), "-B", root / "tests/cluster/run.py", "--build", cluster.build, "--directory",
         root / "tests/python", *selection], capture_output=True, text=True, timeout=900)
    told = "\n".join(line for line in done.stdout.splitlines() if not line.startswith("[  OK  ]"))
    expect(done.returncode == 0, f"{told[:8000]} {done.stderr[-2000:]}")
    print(told)


def test_the_released_package_passes_its_tests_with_new_nodes(cluster):
    _run_python_tests(cluster, release.SOURCE, "--modules", "calls", "faults", "transact")


def test_the_new_package_passes_the_released_tests(cluster):
    root = Path(cluster.path("release"))
    shutil.copytree(release.SOURCE, root, ignore=shutil.ignore_patterns("build", "testdata"))
    shutil.rmtree(root / "client/python")
    shutil.copytree(ROOT / "client/python", root / "client/python")
    shutil.copy(ROOT / "CMakeLists.txt", root)  # A test compares the package's version with it.
    # These expect the torn reads and restarts that the changelog lists under "Changed".
    changed = ("test_pages_start_small_and_grow_unless_the_caller_names_a_size",
               "test_an_exception_counts_only_if_the_reads_still_hold")
    for module in root.glob("tests/python/test_*.py"):
        # Its manual names only an SSLContext.
        text = module.read_text().replace("tls=authority.cert,", "tls=authority.context(),")
        # The changelog's upgrade step, for a scan that must outlive a node.
        text = text.replace('= db.scan("row/", page', '= db.scan("row/", per_shard=True, page')
        omitted = [test.name for test in ast.parse(text).body
                   if isinstance(test, ast.FunctionDef) and test.name.startswith("test_")
                   and (test.name in changed
                        or re.search(r"\b(decree|db)\._[a-z]", ast.unparse(test)))]
        module.write_text(text + "".join(f"del {name}\n" for name in omitted))
    _run_python_tests(cluster, root, "-j", "4")


def test_each_package_resolves_the_unknown_outcomes_of_the_other(cluster):
    def add(root, server, *key):
        program = ("import decree, sys\n"
                   "try: print(decree.Client(sys.argv[1]).add('n', idempotency_key=(sys.argv[2:] or"
                   " [None])[0]))\n"
                   "except decree.OutcomeUnknown as error: print(error.idempotency_key)")
        return subprocess.check_output(
            [_python(), "-Bc", program, f"http://127.0.0.1:{server.http}", *key],
            cwd=root / "client/python", text=True, timeout=120).strip()

    node = cluster.first(1)
    with proxy(lambda request: request.forward(node) and request.respond(500, b""), node) as lossy:
        equal(add(ROOT, node, add(release.SOURCE, lossy)), "1")
        equal(add(release.SOURCE, node, add(ROOT, lossy)), "2")
