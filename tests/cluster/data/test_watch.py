"""Watching over HTTP and from the command line, whatever happens to the nodes meanwhile."""
import itertools
import json
import os
import signal
import subprocess
import threading

from harness import expect, wait_until
from load import kv
from watcher import Watcher


def test_events_say_what_was_written(cluster):
    cluster.of(1, 8)
    node = cluster.nodes[0]
    node.call("PUT", kv("a/0"), b"before")
    with Watcher([node], "a/") as watcher:
        version = node.call("PUT", kv("a/1"), b"1").etag.strip('"')
        node.call("PUT", kv("b/1"), b"of no interest")
        node.call("DELETE", kv("a/0"))
        node.call("PUT", kv("a/2"), b"\xff")
        node.call("PUT", kv("a/3") + "?ttl=1s", b"short")
        wait_until("all events", lambda: len(watcher.events) == 5, 30)
    events = sorted(watcher.events, key=lambda event: (event[1]["key"], event[0] == "delete"))
    expect(events[0][0] == "delete" and events[0][1]["value"] is None, f"{events}")
    expect(events[1] == ("put", {"key": "a/1", "value": "1", "version": version}), f"{events}")
    expect(events[2][1]["value_b64"] == "/w==", f"{events}")
    expect([event for event, data in events if data["key"] == "a/3"] == ["put", "delete"],
           f"an expiry is a delete: {events}")
    with Watcher([node], "a/", last_id="1") as late:
        wait_until("it is told", lambda: late.events, 30)
        node.call("PUT", kv("a/4"), b"4")
        wait_until("it goes on", lambda: len(late.events) == 2, 30)
    expect([event for event, _ in late.events] == ["reset", "put"], f"{late.events}")


def test_one_key_with_its_value_and_expiry(cluster):
    node = cluster.first(8)
    first = node.call("PUT", kv("a") + "?ttl=1h30m", b"1")
    with Watcher([node], "", query="&key=a&initial=true") as watcher:
        wait_until("it is synced", lambda: len(watcher.events) == 2, 30)
        node.call("PUT", kv("ab"), b"another key")
        node.call("PUT", kv("a") + "?ttl=1ms", b"2")
        wait_until("the key expires", lambda: len(watcher.events) == 4, 30)
    names, data = zip(*watcher.events)
    expect(names == ("put", "synced", "put", "delete"), f"{watcher.events}")
    expect(data[0]["version"] == first.etag.strip('"') and data[3]["expired"] is True and
           data[0]["expires_at"] - data[2]["expires_at"] > 5_000_000, f"{data}")


def test_initial_values_have_no_gap_over_a_kill(cluster):
    first, second, third = cluster.of(3, 8)
    stored = {f"k{i:04}": "0" for i in range(3000)}
    cluster.cli("import", "-", stdin="".join(f"{key}\t0\n" for key in stored).encode())
    ended = threading.Event()

    def write():
        for number in itertools.takewhile(lambda _: not ended.is_set(), itertools.count(1)):
            key = f"k{number * 7 % 3000:04}"
            while first.call("PUT", kv(key) + "?timeout=10s", b"%d" % number,
                             timeout=20).status != 200:
                pass
            stored[key] = str(number)

    def copy():
        values = {}
        for event, data in list(watcher.events):
            if event == "reset":
                values.clear()
            elif event == "put":
                values[data["key"]] = data["value"]
        return values

    writer = threading.Thread(target=write)
    writer.start()
    try:
        with Watcher([third, second], "k", query="&initial=true") as watcher:
            third.kill()
            wait_until("it has resumed and is synced",
                       lambda: watcher.connections > 1 and ("synced", {}) in watcher.events, 60)
            ended.set()
            writer.join()
            wait_until("its copy is complete", lambda: copy() == stored, 60)
    finally:
        ended.set()


def test_nothing_is_missed_over_a_kill_and_moves(cluster):
    cluster.of(3, 8)
    first, second, third = cluster.nodes[:3]
    ended, acknowledged = threading.Event(), []

    def write():
        number = 0
        while not ended.is_set():
            number += 1
            target = kv(f"k{number % 40}") + "?timeout=10s"
            if first.call("PUT", target, str(number).encode(), timeout=20).status in (200, 201):
                acknowledged.append(str(number))
    writer = threading.Thread(target=write)
    with Watcher([third, second, first], "k") as watcher:
        writer.start()
        try:
            wait_until("events come", lambda: len(watcher.events) > 50, 30)
            third.kill()  # the node that it reads from, and the leader of some shards
            seen = len(watcher.events)
            wait_until("it goes on elsewhere", lambda: len(watcher.events) > seen + 50, 60)
            expect(watcher.connections > 1, "it came again")
            third.start()
            cluster.join()  # which takes its share of the shards
            wait_until("shards have moved", lambda: cluster.healthy() and any(
                m["stage"] == "done" for m in first.get_json("/v1/admin/moves")["moves"]), 120)
            seen = len(watcher.events)
            wait_until("events go on", lambda: len(watcher.events) > seen + 50, 60)
        finally:
            ended.set()
            writer.join()
        wait_until("everything acknowledged was told",
                   lambda: watcher.values().issuperset(acknowledged), 60)
        expect(all(event == "put" for event, _ in watcher.events), "no event is missing")
    newest = {}
    seen = set()
    for _, data in watcher.events:
        version = int(data["version"])
        if (data["key"], version) in seen:
            continue
        seen.add((data["key"], version))
        expect(version > newest.get(data["key"], 0), f"out of order: {data}")
        newest[data["key"]] = version


def test_the_command_line_prints_events(cluster):
    cluster.of(1, 8)
    node = cluster.nodes[0]
    process = subprocess.Popen(
        [cluster.program("decree"), "--endpoints", f"127.0.0.1:{node.rpc}", "-o", "json", "watch",
         "--prefix", "a"], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
    try:
        lines = []
        reader = threading.Thread(target=lambda: lines.extend(iter(process.stdout.readline, b"")))
        reader.start()

        def told():  # nobody says when it has begun
            node.call("PUT", kv("a"), b"1")
            return lines
        wait_until("a line comes", told, 30)
        event = json.loads(lines[0])
        expect(event["event"] == "put" and event["key"] == "a" and event["value"] == "1" and
               int(event["version"]) > 0 and int(event["id"]) > 0, f"{event}")
        os.kill(process.pid, signal.SIGINT)
        expect(process.wait(20) == 130, "Ctrl-C ends it")
        reader.join()
    finally:
        process.kill()
        process.wait()
        process.stdout.close()
        process.stderr.close()


def test_the_command_line_prints_the_initial_value_of_a_key(cluster):
    node = cluster.first(8)
    for key in ("a", "ab"):
        node.call("PUT", kv(key), b"1")
    command = [cluster.program("decree"), "--endpoints", f"127.0.0.1:{node.rpc}", "watch",
               "--hex", "--key", "61", "--initial"]
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE) as process:
        lines = [process.stdout.readline() for _ in range(2)]
        process.kill()
    expect(lines == [b"put\t61\t1\n", b"synced\n"], f"{lines}")


def test_a_key_outside_the_prefix_of_a_token_is_refused(cluster):
    tokens = cluster.path("tokens")
    made = subprocess.run([cluster.program("decree"), "-o", "json", "token", "new", "app", "--role",
                           "read", "--prefix", "cfg/", "--auth-file", tokens],
                          stdout=subprocess.PIPE, check=True)
    token = json.loads(made.stdout)["token"]
    with open(cluster.path("token"), "w", encoding="utf-8") as file:
        file.write(token)
    node = cluster.new_node("--shards", "1", "--auth-file", tokens).start()
    answer = node.call("GET", "/v1/watch?key=cfg", headers={"Authorization": f"Bearer {token}"})
    done = cluster.cli("--token-file", cluster.path("token"), "watch", "--key", "cfg", node=node)
    expect(answer.status == 403 and b"'cfg/'" in done.stderr, f"{answer} {done}")
