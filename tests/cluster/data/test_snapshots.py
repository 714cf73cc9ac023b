"""Read snapshots over HTTP, in exports and in backups."""
import itertools
import os
import re
import signal

from backups import restore_backup, take_backup
from bank import Bank
from batches import op, puts, results, scan
from credentials import bearer, with_tokens
from harness import expect, wait_until
from load import Threads
from range_checks import check_of, expect_status
from splits import RECORDS, fill, run, split


def take(node, query=""):
    answer = node.call("POST", f"/v1/snapshots?timeout=60s&{query}", b"", timeout=70)
    expect(answer.status == 201, f"{answer}")
    return answer.json()["id"]


def rows(node, snapshot, query=""):
    found, cursor = [], ""
    while True:
        page = scan(node, f"snapshot={snapshot}&{query}{cursor}")
        found += [(item["key"], item["value"]) for item in page["items"]]
        if page["complete"]:
            return found
        cursor = f"&cursor={page['cursor']}"


def metric(cluster, name):
    texts = [node.call("GET", "/metrics").body.decode() for node in cluster.live()]
    return sum(float(re.search(rf"(?m)^{name} (\S+)$", text)[1]) for text in texts)


def expect_problem(answer, status, code):
    expect((answer.status, answer.json()["code"]) == (status, code), f"{answer}")


def test_every_node_reads_the_instant_until_it_is_released(cluster):
    first, second, third = cluster.of(3, 4)
    results(first, puts("old"))
    snapshot = take(second, "prefix=k/&ttl=1h")
    expect(re.fullmatch(r"[\w-]+", snapshot), snapshot)
    results(first, [*puts("new", ["k/00", "k/99"]), op("delete", "k/01")])
    old = [(f"k/{i:02}", "old") for i in range(12)]
    for node in cluster.nodes:
        expect(rows(node, snapshot, "prefix=k/&limit=5") == old, "forwards")
        expect(rows(node, snapshot, "prefix=k/&limit=5&reverse=true") == old[::-1], "backwards")
        expect(scan(node, f"snapshot={snapshot}&prefix=k/0&count=true")["count"] == 10, "count")
        expect(node.call("GET", f"/v1/kv/k/01?snapshot={snapshot}").body == b"old", "get")
        expect_problem(node.call("GET", f"/v1/kv/k/99?snapshot={snapshot}"), 404, "not_found")
    expect(metric(cluster, "decree_read_snapshots") > 0, "the snapshot is not counted")
    expect(metric(cluster, "decree_read_snapshot_pauses_total") == 0, "an idle store paused")

    for method, target in (("GET", "/v1/kv/other?"), ("GET", "/v1/kv?prefix=k&"),
                           ("PUT", "/v1/kv/k/00?"), ("DELETE", "/v1/kv/k/00?"),
                           ("DELETE", "/v1/kv?prefix=k/&"), ("POST", "/v1/batch?")):
        body = b'{"ops":[{"op":"delete","key":"k/00"}]}' if method in ("PUT", "POST") else None
        answer = first.call(method, f"{target}snapshot={snapshot}", body)
        expect_problem(answer, 400, "invalid_argument")
    expect(first.call("GET", "/v1/kv/k/00").body == b"new", "a refused write took effect")
    expect_status(first, [check_of(first, f"prefix=k/&snapshot={snapshot}")], 412)
    for query in ("ttl=2h", "ttl=0s", "ttl=soon", "prefx=k"):
        expect_problem(first.call("POST", f"/v1/snapshots?{query}", b""), 400, "invalid_argument")
    expect_problem(first.call("GET", "/v1/kv/k/00?snapshot=x"), 400, "invalid_argument")

    for _ in range(2):
        expect(third.call("DELETE", f"/v1/snapshots/{snapshot}").status == 204, "release")
    wait_until("no node holds it", lambda: metric(cluster, "decree_read_snapshots") == 0, 30)
    for target in ("/v1/kv/k/00?", "/v1/kv?prefix=k/&", "/v1/kv?prefix=k/&count=true&"):
        expect_problem(first.call("GET", f"{target}snapshot={snapshot}"), 410, "snapshot_expired")


def test_it_ends_with_its_ttl_or_its_node(cluster):
    node = cluster.first(2)
    results(node, puts("v"))
    forgotten = take(node, "ttl=100ms")
    wait_until("it expires", lambda: metric(cluster, "decree_read_snapshots") == 0, 30)
    held = take(node, "ttl=1h")
    node.kill()
    node.start()
    for snapshot in (forgotten, held):
        answer = node.call("GET", f"/v1/kv?timeout=20s&snapshot={snapshot}", timeout=30)
        expect_problem(answer, 410, "snapshot_expired")


def test_audits_are_right_during_a_join_a_drain_and_a_split(cluster):
    first, second, _ = cluster.of(3, 4)

    def audit(snapshot):
        bank.audit([int(value) for _, value in rows(second, snapshot, "prefix=bank/a&limit=5")])

    with Bank([(node.host, node.http) for node in (first, second)]).open(first) as bank:
        wait_until("transfers commit", lambda: bank.committed() > 20, 60)
        oldest = take(first, "ttl=1h")
        before = rows(first, oldest)
        cluster.join()
        audit(take(second))
        run(cluster, "node", "drain", str(first.id), "--wait")
        audit(take(first))
        split(cluster, 1)
        audit(take(first, "prefix=bank/"))
        audit(oldest)
    expect(not bank.complaints, bank.complaints)
    expect(rows(second, oldest) == before, "the snapshot has changed")


def test_it_keeps_its_instant_across_a_restore(cluster):
    source = cluster.first(2)
    fill(cluster)
    take_backup(cluster, cluster.path("backup"))
    source.kill()
    node = cluster.first(2)
    before = take(node, "ttl=1h")
    run(cluster, "restore", cluster.path("backup"))
    after = take(node, "ttl=1h")
    results(node, puts("new", list(RECORDS)[:10]))
    run(cluster, "compact")
    expect(rows(node, before) == [], "the snapshot shows restored keys")
    expect(rows(node, after) == list(RECORDS.items()), "the snapshot has changed")
    cluster.expect_equal_replicas()


def test_an_id_grants_no_rights(cluster):
    tokens = with_tokens(cluster)

    def call(user, method, target, body=None):
        return cluster.nodes[0].call(method, f"{target}timeout=30s", body, bearer(tokens[user]), 40)

    for key in ("app/k", "secret"):
        expect(call("boss", "PUT", f"/v1/kv/{key}?", b"v").status == 201, key)
    whole = call("reader", "POST", "/v1/snapshots?", b"").json()["id"]
    expect(call("app", "GET", f"/v1/kv/app/k?snapshot={whole}&").body == b"v", "its own key")
    for method, target in (("GET", f"/v1/kv/secret?snapshot={whole}&"),
                           ("GET", f"/v1/kv?prefix=secret&snapshot={whole}&"),
                           ("DELETE", f"/v1/snapshots/{whole}?"), ("POST", "/v1/snapshots?"),
                           ("POST", "/v1/snapshots?prefix=secret&")):
        answer = call("app", method, target, b"" if method == "POST" else None)
        expect(answer.status == 403, f"{method} {target}: {answer}")
    narrowed = call("app", "GET", f"/v1/kv?snapshot={whole}&")
    expect([item["key"] for item in narrowed.json()["items"]] == ["app/k"], f"{narrowed}")
    expect(cluster.nodes[0].call("GET", f"/v1/kv/secret?snapshot={whole}").status == 401, "none")

    cluster.cli_flags = ["--token-file", cluster.path("app.token")]
    done = run(cluster, "export", "--snapshot", "--prefix", "app/", "--format", "tsv", "-")
    expect(done.stdout == b"app/k\tv\n", f"{done}")
    expect(b"secret" not in cluster.cli("export", "--snapshot", "-").stdout, "a foreign key")

    taken = [call("app", "POST", "/v1/snapshots?prefix=app/&ttl=1h&", b"") for _ in range(257)]
    expect(taken[-1].status == 429 and b"256" in taken[-1].body, f"{taken[-1]}")
    expect(call("reader", "POST", "/v1/snapshots?", b"").status == 201, "another token")


class OrderedWriter(Threads):
    """Writes n/0, n/1, ... in turn, so that every instant has a gapless run of them."""

    def __init__(self, node):
        super().__init__(1)
        self.node, self.written = node, 0

    def _run(self, _):
        while not self._stop.is_set():
            if self.node.call("PUT", f"/v1/kv/n/{self.written}", b"v", timeout=30).status < 300:
                self.written += 1

    def await_more(self):
        wanted = self.written + 50
        wait_until("more keys are written", lambda: self.written > wanted, 60)
        return wanted


def expect_gapless(exported, at_least):
    numbers = sorted(int(line.split()[0][2:]) for line in exported.splitlines())
    expect(numbers == list(range(len(numbers))), f"a gap among {len(numbers)} keys")
    expect(len(numbers) >= at_least, f"{len(numbers)} keys, but {at_least} were acknowledged")


def test_exports_and_backups_hold_one_instant(cluster):
    nodes, backups = list(cluster.of(3, 16)), []
    with OrderedWriter(nodes[0]) as writer:
        for number in range(3):
            written = writer.await_more()
            done = run(cluster, "export", "--format", "tsv", "-")
            expect_gapless(done.stdout, written)
            if number == 2:
                os.kill(nodes[2].process.pid, signal.SIGSTOP)
                written = writer.await_more()
            report = take_backup(cluster, cluster.path(f"backup{number}"))
            expect(report["one_instant"], f"{report}")
            backups.append((cluster.path(f"backup{number}"), written))
    for node in nodes:
        node.kill()
    for directory, written in backups:
        node = restore_backup(cluster, directory, 1)
        expect_gapless(run(cluster, "export", "--format", "tsv", "-", node=node).stdout, written)
        node.kill()


def test_an_export_resumes_only_within_its_snapshot(cluster):
    node = cluster.first(1)
    results(node, puts("old"))
    path = cluster.path("out.tsv")
    whole = run(cluster, "export", "--format", "tsv", "-").stdout
    snapshot = take(node, "ttl=1h")
    results(node, puts("new"))
    for status in (0, 1):  # The first run releases the snapshot.
        with open(path + ".part", "wb") as file:
            file.writelines(itertools.islice(whole.splitlines(True), 3))
        with open(path + ".part.id", "w", encoding="utf-8") as file:
            file.write(snapshot)
        done = run(cluster, "export", "--snapshot", "--resume", path, status=status)
        with open(path, "rb") as file:
            expect(file.read() == whole, "the export shows another instant")
    expect(b"without --resume" in done.stderr, f"{done}")
    run(cluster, "export", "--snapshot", path)
    left = [name for name in os.listdir(cluster.folder) if ".part" in name]
    expect(not left and metric(cluster, "decree_read_snapshots") == 0, f"{left}")


def test_an_export_waits_for_its_snapshot_only_until_the_timeout(cluster):
    node = cluster.first(1)
    node.process.send_signal(signal.SIGSTOP)
    # The time limit is just below the library's default for taking a snapshot.
    done = cluster.cli("--timeout", "100ms", "export", "--snapshot", "-", seconds=9.5)
    expect(done.returncode == 5 and not done.stdout, f"{done}")
    node.kill()
