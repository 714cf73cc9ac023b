"""The example clients for Node and Go fail over, apply a write once, and resume a watch."""
import contextlib
import json
import signal
import socket
from types import SimpleNamespace
from urllib.parse import parse_qs, urlsplit

from credentials import with_tokens
from drivers import LANGUAGES, equal, run, start
from harness import Cluster, expect, wait_until
from mock_proxy import losing_answers, proxy
from programs import apply, get, put

EXPIRED = json.dumps({"code": "session_expired", "outcome": "not_applied"}).encode()


def closed_port(cluster):
    return SimpleNamespace(http=cluster.free_port())


def apply_without_answering(request, node):
    wait_until("the node applies the write", lambda: request.forward(node).status == 200)


def test_an_increment_whose_answers_are_lost_is_applied_once(cluster):
    node = cluster.first(2)
    for language in LANGUAGES:
        add = f"add:{language}"
        with losing_answers(node) as lossy:
            equal(run(language, [lossy], add, add, f"create:{language}/new"), ["1", "2", "created"])
        equal(get(node, language), "2", language)


def test_concurrent_increments_are_each_applied_once(cluster):
    node = cluster.first(2)
    for language in LANGUAGES:
        together = "&".join([f"add:{language}"] * 4)
        with losing_answers(node) as lossy:
            sums = run(language, [lossy], together, together)
        equal(sorted(sums), list("12345678"), language)
        equal(get(node, language), "8", language)


def test_an_increment_whose_leader_is_killed_is_applied_once(cluster):
    nodes = cluster.of(3, 1)
    for language in LANGUAGES:
        leader = wait_until("the shard has a leader", lambda: next(
            (node for node in nodes if node.id == cluster.shards()[0]["leader"]), None))
        others = [node for node in nodes if node is not leader]

        def kill_before_answering(request):
            if leader.alive() and b'"add"' in request.body:
                apply_without_answering(request, leader)
                leader.kill()

        with proxy(kill_before_answering, sessions=leader) as front:
            said = run(language, [front, *others], f"add:{language}", f"add:{language}")
        equal((said, leader.alive(), get(others[0], language)), (["1", "2"], False, "2"), language)
        leader.start()
        cluster.wait_healthy(300)


def test_a_request_passes_nodes_that_are_down_busy_or_silent(cluster):
    node, asked = cluster.first(2), []

    def refuse(request):
        asked.append(request.path)
        request.respond(503, b"<html>from a proxy</html>")

    with socket.create_server(("127.0.0.1", 0)) as silent, proxy(refuse) as busy, \
            contextlib.ExitStack() as stack:
        servers = [closed_port(cluster), busy, SimpleNamespace(http=silent.getsockname()[1]), node]
        drivers = [stack.enter_context(start(language, servers, f"put:{language}",
                                             f"get:{language}")) for language in LANGUAGES]
        for driver in drivers:
            equal(driver.finish(), ["stored", "text"], driver.arguments)
    equal(asked, ["/v1/sessions"] * 2, "later requests stay at the node that answered")


def test_a_watch_resumes_at_another_node_without_a_gap(cluster):
    survivor, _, victim = cluster.of(3, 1)
    put(survivor, "w/old", "0")
    with contextlib.ExitStack() as stack:
        watchers = [stack.enter_context(start(language, [victim, survivor], "watch:w/"))
                    for language in LANGUAGES]
        for watcher in watchers:
            watcher.wait_for("is synced", lambda lines: "synced" in lines)
        put(survivor, "w/key", "1")
        for watcher in watchers:
            watcher.wait_for("sees a change", lambda lines: "put w/key 1" in lines)
            watcher.process.send_signal(signal.SIGSTOP)  # The next changes must find it away.
        victim.kill()
        wait_until("the survivors serve", lambda: survivor.call("PUT", "/v1/kv/x", b"").etag)
        put(survivor, "w/key", "2")
        put(survivor, "w/key", "3")
        apply(survivor, {"op": "delete", "key": "w/old"})
        put(survivor, "w/last", "end")
        for watcher in watchers:
            watcher.process.send_signal(signal.SIGCONT)
            equal(watcher.finish(), ["put w/old 0", "synced", "put w/key 1", "put w/key 2",
                                     "put w/key 3", "delete w/old", "end"], watcher.arguments)


def test_a_watch_drops_repeats_and_resumes_after_its_last_whole_event(_):
    def event(kind, version, cursor, value=None):
        data = json.dumps({"key": "k", "value": value, "version": str(version)} if version else {})
        return f"event: {kind}\ndata: {data}\nid: {cursor}\n\n"

    # Whether a real node repeats an event depends on timing, so these streams are scripted.
    first, second = event("put", 1, 10, "a"), event("put", 2, 20, "b")
    streams = {"": first + second + ": watching\nid: 25\n\n" + event("delete", 2, 30)[:-2],
               "25": first + second + event("delete", 2, 30) + event("reset", 0, 1) + first +
               event("put", 3, 40, "end")}

    def stream(request):
        cursor = parse_qs(urlsplit(request.path).query).get("cursor", [""])[0]
        request.respond(200 if cursor in streams else 400, streams.get(cursor, "").encode())

    with proxy(stream) as mock:
        for language in LANGUAGES:
            equal(run(language, [mock], "watch:k"),
                  ["put k a", "put k b", "delete k", "reset", "put k a", "end"], language)


def test_a_refusal_is_not_retried(cluster):
    token, node, statuses = with_tokens(cluster)["app"], cluster.nodes[0], []

    def record(request):
        answer = request.forward(node)
        statuses.append(answer.status)
        request.respond(answer.status, answer.body)

    for language in LANGUAGES:
        equal(run(language, [node], "put:app/text", token=token), ["stored"], language)
        statuses.clear()
        with proxy(record) as front:
            said = run(language, [front], "create:app/text", "add:app/text", "put:other",
                       "watch:other", token=token)
        equal(said, ["error precondition_failed", "error impossible", "error forbidden",
                     "error forbidden"], language)
        equal([status for status in statuses if 400 <= status < 500], [412, 422, 403, 403])


def test_a_write_changes_its_session_only_if_no_attempt_may_have_run(cluster):
    node = cluster.first(2)
    for language in LANGUAGES:
        attempts = []

        def expire(request):
            attempts.append(request.path.partition("timeout=")[0])
            if len(attempts) in (1, 3):
                request.respond(409, EXPIRED)
            else:
                apply_without_answering(request, node)

        with proxy(expire, sessions=node) as front:
            equal(run(language, [front], f"add:{language}"), ["error outcome_unknown"], language)
        expect(len(attempts) == 3 and attempts[0] != attempts[1] == attempts[2], f"{attempts}")
        equal(get(node, language), "1", language)


def test_a_call_that_reaches_no_node_ends_at_its_timeout(cluster):
    for language in LANGUAGES:
        equal(run(language, [closed_port(cluster)], "add:n&get:n&watch:n", timeout_s=0.2),
              ["error unavailable"] * 3, language)


def test_a_write_does_not_run_in_another_cluster(cluster):
    node = cluster.first(1)
    with Cluster(cluster.build) as other:
        stranger = other.first(1)
        for language in LANGUAGES:
            statuses = []

            def stray(request):
                is_stray = request.path != "/v1/sessions" and not statuses
                answer = request.forward(stranger if is_stray else node)
                if is_stray:
                    statuses.append(answer.status)
                request.send_response(answer.status)
                request.send_header("Decree-Cluster", answer.headers["Decree-Cluster"])
                request.end_headers()
                request.wfile.write(answer.body)

            with proxy(stray) as front:
                equal((run(language, [front], f"add:{language}"), statuses), (["1"], [421]))
            equal((get(node, language), get(stranger, language)), ("1", None), language)
