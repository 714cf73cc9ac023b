"""Expiry after an outage, and where a watch resumes."""
import contextlib
import http.client
import json
import signal
import time

from harness import expect
from load import kv


def put(node, key, value=b"v", query=""):
    answer = node.call("PUT", f"{kv(key)}?timeout=20s{query}", value, timeout=30)
    expect(answer.status < 300, f"{answer}")


def finds(node, how):
    if how == "scan":
        return bool(node.call("GET", "/v1/kv?prefix=ttl&timeout=20s", timeout=30).json()["items"])
    check = json.dumps({"ops": [{"op": "check", "key": "ttl", "if_absent": True}]})
    answer = (node.call("GET", "/v1/kv/ttl?timeout=20s", timeout=30) if how == "get" else
              node.call("POST", "/v1/batch?timeout=20s", check.encode(), timeout=30))
    expect(answer.status in (200, 404, 412), f"{answer}")
    return (answer.status == 200) == (how == "get")


def test_a_key_that_expired_during_a_stop_is_not_read(cluster):
    node = cluster.first(1)
    for how in ("get", "scan", "check"):
        put(node, "ttl", query="&ttl=500ms")
        node.kill()
        time.sleep(0.6)
        node.start()
        expect(not finds(node, how), f"a {how} found the expired key")


def test_a_key_that_expired_during_a_pause_is_not_read(cluster):
    nodes = cluster.of(3, 1)
    for node, how in zip(nodes, ("get", "scan", "check")):
        put(node, "ttl", query="&ttl=500ms")
        for paused in nodes:
            paused.process.send_signal(signal.SIGSTOP)
        time.sleep(1)
        for paused in nodes:
            paused.process.send_signal(signal.SIGCONT)
        expect(not finds(node, how), f"a {how} found the expired key")


@contextlib.contextmanager
def watching(node, query):
    """Yields an iterator of (event, key, id)."""
    def events(response):
        fields = {}
        for line in response:
            name, _, value = line.decode().rstrip("\n").partition(": ")
            fields[name] = value
            if name == "id" and "event" in fields:
                yield fields.pop("event"), json.loads(fields["data"]).get("key"), value

    with contextlib.closing(http.client.HTTPConnection(node.host, node.http, timeout=30)) as link:
        link.request("GET", f"/v1/watch?timeout=20s&{query}")
        response = link.getresponse()
        expect(response.status == 200, f"the watch was refused with {response.status}")
        yield events(response)


def events_after(node, cursor):
    """Of a resumed watch, up to a new put in the shard of the tag."""
    with watching(node, f"prefix=c/&cursor={cursor}") as events:
        put(node, "c/{tag}end")
        return list(iter(lambda: next(events)[:2], ("put", "c/{tag}end")))


def test_a_resumed_watch_sends_nothing_older_than_its_initial_values(cluster):
    node = cluster.first(8)
    for _ in range(2):  # The second time, every shard has a new leader.
        with watching(node, "prefix=c/"):
            put(node, "c/{tag}deleted")
            node.call("DELETE", kv("c/{tag}deleted"))
            with watching(node, "prefix=c/&initial=true") as events:
                cursor = next(cursor for event, _, cursor in events if event == "synced")
        node.kill()
        node.start()
        again = events_after(node, cursor)
        expect(not again, f"the watch went back to {again}")


def test_idle_shards_do_not_make_a_caught_up_watch_reset(cluster):
    node = cluster.first(64)
    with watching(node, "prefix=c/") as events:
        for _ in range(40):  # more than the history keeps
            put(node, "c/{tag}state", b"v" * 500_000)
            _, _, cursor = next(events)
            time.sleep(0.1)
    again = events_after(node, cursor)
    expect(set(again) <= {("put", "c/{tag}state")} and len(again) <= 15, f"repeated: {again}")
