"""Clients in C++ and Python follow their store to a restored cluster, and never back."""
import contextlib
import queue
import signal
import ssl
import subprocess
import threading
from pathlib import Path

from backups import take_backup
from certificates import Authority
from clients import connect, decree, equal
from harness import die_with_parent, expect
from scheduled_backups import (PATIENCE_S, await_backup, await_ready, delete_nodes, put,
                               run_at_location, schedule, start_together, stop_and_delete, until)


class Peer:
    def ask(self, line):
        self.send(line)
        return self.receive()

    def receive(self):
        return self.answers.get(timeout=2 * PATIENCE_S)


class Native(Peer):
    name = "native"

    def __init__(self, cluster, nodes, *credentials):
        self.answers = queue.SimpleQueue()
        self._process = subprocess.Popen(
            [cluster.program("tests/python/follow_peer_of_python_test"),
             ",".join(f"127.0.0.1:{node.rpc}" for node in nodes), *credentials], text=True,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, preexec_fn=die_with_parent)
        threading.Thread(target=self._read, daemon=True).start()

    def send(self, line):
        print(line, file=self._process.stdin, flush=True)

    def close(self):
        self._process.kill()
        self._process.wait()

    def _read(self):
        for line in self._process.stdout:
            self.answers.put(line.strip())
        self.answers.put("the process has ended")


class Python(Peer):
    """Has the commands of follow_peer.cc, except those about shards."""
    name = "python"

    def __init__(self, _cluster, nodes, ca=None, token=None):
        self.answers, self._lines = queue.SimpleQueue(), queue.SimpleQueue()
        self._db = connect(*nodes, timeout=PATIENCE_S, token=token,
                           tls=ca and ssl.create_default_context(cafile=ca))
        self._lock = self._snapshot = self._watch = None
        self.send, self.close = self._lines.put, self._db.close
        threading.Thread(target=self._serve, daemon=True).start()

    def _serve(self):
        while True:
            command, _, key = self._lines.get().partition(" ")
            try:
                self.answers.put(getattr(self, "_do_" + command)(key) or "ok")
            except Exception as error:
                self.answers.put(getattr(error, "code", repr(error)))

    def _do_get(self, key, timeout=None):
        return item.text if (item := self._db.get(key, timeout=timeout)) else "not_found"

    def _do_peek(self, key):
        return self._do_get(key, 1)

    def _do_put(self, key):
        self._db.put(key, "v", idempotency_key=key)

    def _do_hold(self, key):
        self._lock = self._db.lock(key, ttl="10m").__enter__()
        self._snapshot = self._db.snapshot(ttl="10m").__enter__()
        self._watch = self._db.watch("watched", initial=True).__enter__()

    def _do_held(self, _):
        return "held" if self._lock.held else "lost"

    def _do_snapshot(self, key):
        return self._snapshot.get(key).text

    def _do_event(self, _):
        event = self._watch.next(PATIENCE_S)
        return event.key.decode() or event.type

    def _do_transact(self, key):
        values = []

        def copy(transaction):
            values.append(transaction.get(key).text)
            if len(values) == 1:
                self.answers.put(values[0])
                self._lines.get()
            transaction.put(key + "-copy", values[-1])
        self._db.transact(copy)
        return values[-1]

    def _do_load(self, key):
        while self._lines.empty():
            with contextlib.suppress(decree.Unavailable, decree.OutcomeUnknown):
                self._db.add(key, timeout=2)
        self._lines.get()


@contextlib.contextmanager
def both(*arguments):
    with contextlib.closing(Native(*arguments)) as native, \
            contextlib.closing(Python(*arguments)) as python:
        yield native, python


def expect_answers(peers, line, wanted):
    """Sends the line, unless it is None. {} in it stands for the peer's name."""
    for peer in peers if line is not None else ():
        peer.send(line.format(peer.name))
    found = {peer.name: peer.receive() for peer in peers}
    expect(set(found.values()) == {wanted}, f"{line}: {found}, not {wanted}")


def with_location(cluster):
    url = f"file://{cluster.path('backups')}"
    run_at_location(cluster, {}, "backups", "init", url)
    schedule(cluster, url, restore=True)


def succeed(cluster, *arguments, node=None):
    done = cluster.cli("--timeout", "60s", *arguments, node=node, seconds=120)
    expect(done.returncode == 0, f"{done}")
    return done.stdout.decode().strip()


def test_clients_go_on_with_their_tokens_after_all_nodes_were_deleted_under_load(cluster):
    with_location(cluster)
    ca = Authority(cluster.path("ca"))
    ca.issue_to_client("client")
    cluster.tls, cluster.cli_flags = ca.context("client"), ca.flags("client")
    nodes = cluster.gatherers(3, 8)
    for node in nodes:
        ca.issue(f"node{node.number}")
        node.flags += ca.flags(f"node{node.number}")
    start_together(nodes)
    await_ready(nodes)
    ca_file = cluster.cli_flags[cluster.cli_flags.index("--tls-ca") + 1]
    arguments = cluster, nodes, ca_file, succeed(cluster, "token", "add", "app", "--role", "write")
    put(nodes[0], "watched-saved")
    with both(*arguments) as holders, both(*arguments) as writers:
        expect_answers(holders, "hold lock-{}", "ok")
        for event in ("watched-saved", "synced"):
            expect_answers(holders, "event", event)
        for peer in writers:
            peer.send(f"load count-{peer.name}")
            until("it adds", lambda one=peer: holders[0].ask(f"get count-{one.name}").isdecimal())
        await_backup(nodes[0])
        expect_answers(holders, "held", "held")
        equal((holders[0].ask("shards"), holders[0].ask("scan_shard")), ("8", "ok"))
        for peer in holders:
            peer.send("event")
        delete_nodes(nodes)
        for node in nodes:
            node.flags[node.flags.index("--shards") + 1] = "2"
        start_together(nodes)

        expect_answers(holders, None, "reset")
        for event in ("watched-saved", "synced"):
            expect_answers(holders, "event", event)
        expect_answers(holders, "held", "lost")
        expect_answers(holders, "snapshot watched-saved", "snapshot_expired")
        equal([*map(holders[0].ask, ("scan_shard", "shards", "scan_shard"))],
              ["stale_map", "2", "ok"])
        put(nodes[0], "watched-later")
        expect_answers(holders, "event", "watched-later")
        for peer in writers:
            line = f"get count-{peer.name}"
            restored = int(holders[0].ask(line))
            until("it adds again", lambda ask=line, old=restored: int(holders[1].ask(ask)) > old)
        expect_answers(writers, "stop", "ok")


def test_only_a_write_that_was_never_sent_goes_to_the_restored_cluster(cluster):
    with_location(cluster)
    node = cluster.first(1)
    await_ready([node])
    put(node, "k", b"saved")
    with both(cluster, [node]) as sent, both(cluster, [node]) as unsent, \
            both(cluster, [node]) as idle:
        expect_answers(sent + unsent + idle, "put first-{}", "ok")
        await_backup(node)
        node.process.send_signal(signal.SIGSTOP)
        until("it has stopped", lambda: all(
            path.read_text().rpartition(") ")[2].startswith("T")
            for path in Path(f"/proc/{node.process.pid}/task").glob("*/stat")))
        for peer in sent:
            peer.send(f"put sent-{peer.name}")
        until("both writes have arrived", lambda: all(map(has_unread_bytes, (node.rpc, node.http))))
        delete_nodes([node])
        expect_answers(unsent, "peek k", "unavailable")
        for peer in unsent:
            peer.send(f"put unsent-{peer.name}")
        node.start()
        expect_answers(sent, None, "outcome_unknown")
        expect_answers(unsent, None, "ok")
        expect_answers(sent, "get sent-{}", "not_found")
        expect_answers(idle, "get k", "saved")


def test_clients_follow_one_restore_after_another(cluster):
    with_location(cluster)
    node = cluster.first(1)
    await_ready([node])
    with both(cluster, [node]) as peers:
        for deploy in range(3):
            expect_answers(peers, f"put {deploy}-{{}}", "ok")
            stop_and_delete(node)
            node.start()
            await_ready([node])
            expect_answers(peers, "get absent", "not_found")


def test_decree_watch_goes_on_after_a_restore(cluster):
    with_location(cluster)
    node, output = cluster.first(1), Path(cluster.path("output"))
    await_ready([node])
    put(node, "k")
    await_backup(node)
    with output.open("wb") as file, subprocess.Popen(
            [cluster.program("decree"), "--endpoints", f"127.0.0.1:{node.rpc}", "--timeout", "60s",
             "watch", "--initial"], stdin=subprocess.DEVNULL, stdout=file) as watch:
        try:
            until("it begins", lambda: "synced" in output.read_text())
            delete_nodes([node])
            node.start()
            until("it resumes", lambda: output.read_text().count("synced") == 2 or watch.poll())
            equal(output.read_text(), "put\tk\tv\nsynced\nreset\nput\tk\tv\nsynced\n")
        finally:
            watch.kill()


def has_unread_bytes(port):
    rows = (line.split() for line in Path("/proc/net/tcp").read_text().splitlines()[1:])
    return any(row[1].endswith(f":{port:04X}") and row[3] == "01" and int(row[4][9:], 16)
               for row in rows)


def test_a_copy_is_followed_only_once_the_original_is_gone_and_then_for_good(cluster):
    original = cluster.first(1)
    copy = cluster.new_node("--shards", "1")
    copy.rpc, copy.http = cluster.free_port(), cluster.free_port()
    put(original, "k", b"saved")
    take_backup(cluster, cluster.path("backup"))
    put(original, "k", b"original")
    identity = {"Decree-Cluster": original.call("GET", "/v1/kv/k").headers["Decree-Cluster"]}
    with both(cluster, [copy, original]) as peers:
        expect_answers(peers, "get k", "original")
        copy.start()
        succeed(cluster, "restore", cluster.path("backup"), node=copy)
        refusal = copy.call("GET", "/v1/kv/k", None, identity)
        equal((refusal.status, refusal.headers["Decree-Store"]),
              (421, identity["Decree-Cluster"] + "; generation=1"))
        for _ in range(20):
            expect_answers(peers, "get k", "original")

        expect_answers(peers, "transact k", "original")
        original.kill()
        expect_answers(peers, "commit", "saved")
        original.start()
        await_ready([original])
        for _ in range(20):
            expect_answers(peers, "get k-copy", "saved")
        copy.kill()
        expect_answers(peers, "peek k", "unavailable")


def test_a_cluster_that_waits_for_its_restore_is_unavailable_and_another_store_is_refused(cluster):
    node = cluster.first(1)
    put(node, "k")
    identity = {"Decree-Cluster": node.call("GET", "/v1/kv/k").headers["Decree-Cluster"]}
    with both(cluster, [node]) as peers:
        expect_answers(peers, "hold lock-{}", "ok")
        expect_answers(peers, "event", "synced")
        delete_nodes([node])
        url = f"file://{cluster.path('backups')}"
        node.flags += ["--backup-to", url, "--restore-if-new"]
        node.start()
        waiting = node.call("GET", "/v1/kv/k", None, identity)
        equal((waiting.status, waiting.headers["Decree-Store"]), (503, "pending"))
        expect_answers(peers, "peek k", "unavailable")
        succeed(cluster, "backups", "init", url)
        expect_answers(peers, "event", "wrong_cluster")
        equal(node.call("GET", "/v1/kv/k", None, identity).status, 421)
