"""--backup-to and --restore-if-new, with real processes and a store that fails."""
import glob
import http.client
import itertools
import json
import re
import time

from backups import filled_cluster, records_in
from harness import expect, wait_until
from load import Threads, kv
from object_stores import SECRET_KEY, FaultyS3
from scheduled_backups import (PATIENCE_S, WAITS, alarm, all_records, await_backup, await_ready,
                               delete_nodes, leader_of, metric, put, run_at_location, schedule,
                               start_together, status, until)

LAST_SUCCESS = "decree_backup_last_success_timestamp_seconds"


def expect_closed(cluster, node):
    for method, target, body in [
            *(("GET", "/readyz" + form, None)
              for form in ("", "?serving=true", "?caught_up=true", "?strict=true")),
            ("GET", kv("k"), None), ("GET", kv("k") + "?consistency=stale", None),
            ("PUT", kv("k"), b"v"), ("DELETE", kv("k"), None), ("GET", "/v1/kv?prefix=k", None),
            ("DELETE", "/v1/kv?prefix=k", None), ("GET", "/v1/watch?prefix=k", None),
            ("POST", "/v1/batch", b'{"ops":[{"op":"get","key":"k"}]}'),
            ("POST", "/v1/snapshots", b""), ("POST", "/v1/sessions", b"")]:
        answer = node.call(method, target, body)
        expect(answer.status == 503 and WAITS in answer.json()["detail"] and
               answer.json()["retryable"], f"{method} {target}: {answer}")
    for command in (["get", "k"], ["put", "k", "v"], ["scan"]):
        def is_refused(arguments=command):
            done = cluster.cli("--timeout", "300ms", *arguments, node=node)
            expect(done.returncode != 0 and not done.stdout, f"{arguments}: {done}")
            return WAITS.encode() in done.stderr  # on a slow machine, it may only time out
        wait_until(f"{command} gives the reason", is_refused, PATIENCE_S)
    expect(node.call("GET", "/livez").status == 200 and metric(node, "decree_ready") == 0, "probes")
    until("its report arrives", lambda: node.id in status(node)["nodes_awaiting_restore"])
    expect(WAITS.encode() in cluster.cli("status", node=node).stdout, "the status hides the wait")


class Clients(Threads):
    """They write new keys and read an old one, and keep trying whatever happens to the nodes."""

    def __init__(self, nodes):
        super().__init__(len(nodes))
        self.nodes = nodes
        self.acknowledged = []
        self.failures = []

    def _run(self, number):
        node = self.nodes[number]
        for step in itertools.count():
            if self._stop.wait(0.005):
                return
            key = f"load/{number}/{step}"
            try:
                if node.call("PUT", kv(key), key).status in (200, 201):
                    self.acknowledged.append(key)
                read = node.call("GET", kv("old"))
                if read.status not in (200, 503, 504):
                    self.failures.append(f"node {node.number}: {read}")
            except (OSError, http.client.HTTPException):
                continue

    def await_writes(self):
        before = len(self.acknowledged)
        until("the clients write", lambda: len(self.acknowledged) > before + 30)


def test_a_successor_continues_the_backups(cluster):
    folder = cluster.path("backups")
    schedule(cluster, f"file://{folder}")
    nodes = cluster.of(3, 2)
    put(nodes[0], "k")
    time_ms = await_backup(nodes[0])
    expect(glob.glob(f"{folder}/index/*") and glob.glob(f"{folder}/packs/*"), "no objects")
    expect(status(nodes[1])["backup"]["location"] == f"file://{folder}", f"{status(nodes[1])}")
    line = rf"last backup\t[\d.ms ]+ ago, in file://{re.escape(folder)}\n"
    expect(re.search(line, text := cluster.cli("status").stdout.decode()), text)
    leader = leader_of(cluster)
    expect(max(metric(node, LAST_SUCCESS) for node in nodes) >= time_ms // 1000, "its time")
    expect(sum(metric(node, "decree_backup_uploaded_bytes_total") for node in nodes) > 0, "bytes")

    leader.kill()
    survivor = cluster.live()[0]
    put(survivor, "later")
    await_backup(survivor)
    until("all is well", lambda: not alarm(survivor) and not status(survivor)["backup"]["error"])
    delete_nodes(nodes)
    schedule(cluster, f"file://{folder}", restore=True)
    await_ready([cluster.first(1)])
    expect(all_records(cluster) == {"k": "v", "later": "v"}, f"{all_records(cluster)}")


def test_a_failing_store_raises_the_alarm_with_its_cause(cluster):
    with FaultyS3() as s3:
        schedule(cluster, s3.url(), s3.environment)
        node = cluster.first(1)
        for fault, cause in [("full", "507|StorageFull"), ("deny", "AccessDenied"),
                             ("refuse", "connection|127.0.0.1"), ("drop_writes", "list|lost")]:
            await_backup(node)
            until("no alarm", lambda: not alarm(node) and not status(node)["backup"]["error"])
            failures = metric(node, "decree_backup_failures_total")
            s3.fault = fault
            until(f"an alarm for {fault}", lambda words=cause: re.search(
                f"(?i)last error: .*({words})", alarm(node) or ""))
            put(node, fault)
            expect(metric(node, "decree_backup_failures_total") > failures, "it is not counted")
            shown = (node.log(1 << 30) + cluster.cli("status").stdout.decode() +
                     json.dumps(status(node)) +
                     json.dumps(node.get_json(f"/v1/admin/nodes/{node.id}:inspect")))
            expect(SECRET_KEY not in shown, f"{fault} shows the secret key")
            s3.fault = None


def test_an_index_that_cannot_be_read_is_no_backup(cluster):
    with FaultyS3() as s3:
        schedule(cluster, s3.url(), s3.environment)
        node = cluster.first(1)
        await_backup(node)
        intact = set()
        s3.affects = lambda method, name: method == "GET" and name not in intact
        with s3.lock:
            intact.update(s3.objects)
            s3.fault = "corrupt"
        damaged_from_ms = time.time() * 1000
        for restarted in (False, True):
            until("three failures", lambda: metric(node, "decree_backup_failures_total") >= 3)
            time_ms = status(node)["backup"]["time"]
            expect(0 < time_ms <= damaged_from_ms, f"a damaged backup counts: {status(node)}")
            until("the alarm", lambda: "checksum" in (alarm(node) or ""))
            if not restarted:
                node.kill()
                node.start()
        s3.fault = None
        await_backup(node)


def test_a_hanging_store_delays_no_client_and_a_stop_only_by_its_limit(cluster):
    with FaultyS3() as s3:
        schedule(cluster, s3.url(), s3.environment)
        node = cluster.first(1, "--backup-stop-timeout", "1s")
        for method in ("PUT", "LIST"):
            await_backup(node)
            hanging = s3.hanging
            s3.affects, s3.fault = lambda asked, _, wanted=method: asked == wanted, "hang"
            until("a request hangs", lambda before=hanging: s3.hanging > before)
            for i in range(20):
                put(node, f"{method}/{i}")
            until("the alarm", lambda: alarm(node))
            expect(node.terminate() == 1 and "backup-stop-timeout" in node.log(), node.log())
            s3.fault = None
            node.start()


def test_lost_packs_raise_an_alarm(cluster):
    with FaultyS3() as s3:
        schedule(cluster, s3.url(), s3.environment)
        node = cluster.first(1)
        put(node, "k")
        await_backup(node)
        expect(not alarm(node, "backup_prune_failed"), "an alarm without a cause")
        for name in s3.list("store/packs/"):
            s3.delete(name)
        until("the alarm", lambda: "pack" in (alarm(node, "backup_prune_failed") or ""))
        await_backup(node)
        node.kill()
        schedule(cluster, s3.url(), s3.environment, restore=True)
        await_ready([cluster.first(1)])
        expect(all_records(cluster) == {"k": "v"}, "the next backup is not whole")


def test_an_empty_cluster_does_not_bury_the_backups_of_another(cluster):
    folder = cluster.path("backups")
    schedule(cluster, f"file://{folder}")
    old = cluster.first(1)
    put(old, "k")
    await_backup(old)
    old.terminate()
    before = sorted(glob.glob(f"{folder}/*/*"))
    new = cluster.first(1)
    until("the alarm", lambda: "--take-over" in (alarm(new) or ""))
    expect("restore" in alarm(new), f"it advises only to bury the backups: {alarm(new)}")
    expect(status(new)["backup"]["time"] is None and metric(new, LAST_SUCCESS) == 0, "not its own")
    expect(sorted(glob.glob(f"{folder}/*/*")) == before, "the location has changed")
    done = cluster.cli("backup", f"file://{folder}", "--take-over")
    expect(done.returncode == 0, f"{done}")
    await_backup(new)


def test_only_a_store_that_has_never_served_is_restored(cluster):
    url = f"file://{cluster.path('backups')}"
    old = cluster.first(1)
    put(old, "k")
    expect(cluster.cli("backup", url).returncode == 0, "the backup failed")
    old.kill()
    flags = ["--backup-to", url, "--backup-every", "300ms", "--restore-if-new"]

    served = cluster.first(1)
    served.terminate()
    served.flags += flags
    served.start()
    until("the alarm", lambda: "--take-over" in (alarm(served) or ""))
    expect(all_records(cluster) == {}, f"keys came back: {all_records(cluster)}")
    served.kill()

    created = cluster.new_node("--shards", "1")
    expect(created.init().returncode == 0, "--init failed")
    created.flags += flags
    await_ready([created.start()])
    expect(all_records(cluster) == {"k": "v"}, f"{all_records(cluster)}")


def test_an_unreachable_store_never_counts_as_empty(cluster):
    with FaultyS3() as s3:
        run_at_location(cluster, s3.environment, "backups", "init", s3.url())
        schedule(cluster, s3.url(), s3.environment, restore=True)
        s3.fault = "deny"
        node = cluster.first(1)
        until("the cause", lambda: b"AccessDenied" in node.call("GET", "/readyz").body)
        expect(SECRET_KEY.encode() not in node.call("GET", "/readyz").body, "it shows the secret")
        expect_closed(cluster, node)
        node.kill()
        s3.fault, asked = "refuse", len(s3.requests)
        node.start()
        until("it tries again", lambda: len(s3.requests) > asked + 2)
        expect_closed(cluster, node)
        s3.fault = None
        await_ready([node])
        expect(all_records(cluster) == {}, "a refused write was applied")
        expect("holds no backup" in node.log(1 << 30), "a mistyped location would go unnoticed")

        node.kill()
        s3.fault = "hang"
        node.start()
        expect(node.call("GET", "/readyz").status == 200, "it forgot that the wait had ended")
        put(node, "k")


def test_all_nodes_are_deleted_under_load(cluster):
    with FaultyS3() as s3:
        run_at_location(cluster, s3.environment, "backups", "init", s3.url())
        schedule(cluster, s3.url(), s3.environment, restore=True)
        nodes = cluster.gatherers(3, 4)
        start_together(nodes)
        await_ready(nodes)
        put(nodes[0], "old")
        with Clients(nodes) as clients:
            clients.await_writes()
            backed_up = list(clients.acknowledged)
            await_backup(nodes[0])
            s3.fault, s3.affects = "hang", lambda method, _: method == "GET"
            delete_nodes(nodes)
            start_together(nodes)
            expect_closed(cluster, nodes[-1])
            lost_until = len(clients.acknowledged)
            s3.fault = None
            await_ready(nodes)
            clients.await_writes()
        expect(not clients.failures, f"a client read a half-restored store: {clients.failures[:3]}")
        expected = {"old", *backed_up, *clients.acknowledged[lost_until:]}
        missing = expected - set(all_records(cluster))
        expect(not missing, f"{len(missing)} keys are missing, such as {sorted(missing)[:3]}")
        await_backup(nodes[0])


def test_the_restoring_leader_is_killed(cluster):
    def stored_keys():
        return sum(shard["keys"] for shard in cluster.shards())

    def kill_leader():
        leader = until("a leader", lambda: leader_of(cluster))
        leader.kill()
        until("a successor", lambda: leader_of(cluster))
        leader.start()

    with FaultyS3() as s3:
        run_at_location(cluster, s3.environment, "backups", "init", s3.url())
        schedule(cluster, s3.url(), s3.environment, restore=True)
        old = cluster.first(2)
        await_ready([old])
        records = records_in(20_000, 500)
        filled_cluster(cluster, records)
        await_backup(old)
        old.kill()

        s3.fault = "hang"
        s3.affects = lambda method, name: method == "GET" and "/packs/" in name
        nodes = cluster.gatherers(3, 4)
        start_together(nodes)
        until("the fetch has begun", lambda: s3.hanging)
        kill_leader()
        # So the restore cannot end.
        s3.affects = lambda method, name: method == "PUT" and "/index/" in name
        until("the first keys are written", stored_keys)
        kill_leader()
        expect(all(node.call("GET", "/readyz").status == 503 for node in nodes), "ready too early")
        s3.fault = None
        await_ready(nodes)
        expect(all_records(cluster) == records, "the records differ")
        await_backup(nodes[0])
