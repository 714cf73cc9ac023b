"""Batches over HTTP and from the command line: all of it or none, whatever happens to the nodes."""
import json
import threading

from harness import expect, wait_until
from load import kv


def put(key, value, **more):
    return {"op": "put", "key": key, "value": value, **more}


def batch(node, *ops, query=""):
    return node.call("POST", "/v1/batch" + query, json.dumps({"ops": ops}).encode())


def test_a_batch_is_done_or_not_as_a_whole(cluster):
    cluster.of(3, 16)
    first, second = cluster.nodes[:2]
    done = batch(first, put("{t}a", "1", ttl="1h"), put("{t}b", "2"),
                 {"op": "delete", "key": "{t}c"})
    expect(done.status == 200, f"{done}")
    results = done.json()["results"]
    expect(results[0]["created"] and results[0]["expires_at"] > 1_000_000, f"{results}")
    expect(int(results[1]["version"]) > int(results[0]["version"]), f"{results}")
    expect(results[2] == {"version": None}, f"{results}")
    shard = first.call("GET", kv("{t}b")).headers["Decree-Shard"]
    expect(done.headers["Decree-Shard"] == shard, f"{done.headers} {shard}")
    expect(done.headers["Decree-Epoch"] and done.headers["Decree-Node"], f"{done.headers}")
    got = second.call("GET", kv("{t}b"))
    expect(got.etag == f"\"{results[1]['version']}\"", f"{got}")

    version = results[1]["version"]
    stale = batch(second, put("{t}a", "3"), put("{t}b", "3", if_version=str(int(version) + 1)))
    problem = stale.json()
    expect(stale.status == 412 and problem["op"] == 1 and problem["version"] == version, f"{stale}")
    expect(first.call("GET", kv("{t}a")).body == b"1", "nothing of it was done")
    right = batch(second, put("{t}a", "3"), put("{t}b", "3", if_version=version))
    expect(right.status == 200, f"{right}")
    expect(first.call("GET", kv("{t}a")).body == b"3", "all of it was done")

    apart = batch(first, *[put(f"k{i}", "x") for i in range(20)])
    expect(apart.status == 200 and len(apart.json()["results"]) == 20, f"{apart}")
    wrong = batch(first, put("{t}a", "x"), {"op": "put", "key": "{t}b"})
    expect(wrong.status == 400 and "operation 1" in wrong.json()["detail"], f"{wrong}")
    expect(first.call("GET", "/v1/batch").status == 405, "a batch is a POST")


def test_the_command_line_does_batches_as_http_does(cluster):
    cluster.of(1, 8)
    lines = "\n".join(json.dumps(op) for op in (put("{t}a", "1"), put("{t}b", "2"),
                                                {"op": "check", "key": "{t}c", "if_absent": True}))
    done = cluster.cli("-o", "json", "batch", "-", stdin=lines.encode())
    expect(done.returncode == 0, f"{done}")
    versions = [result["version"] for result in json.loads(done.stdout)["results"]]
    expect(int(versions[0]) < int(versions[1]) and versions[2] is None, f"{versions}")
    again = cluster.cli("batch", "-", stdin=json.dumps(
        {"ops": [put("{t}a", "x"), put("{t}b", "x", if_version=versions[0])]}).encode())
    expect(again.returncode == 4 and b"operation 1" in again.stderr, f"{again}")
    expect(cluster.nodes[0].call("GET", kv("{t}a")).body == b"1", "nothing of it was done")
    apart = cluster.cli("batch", "-", stdin="\n".join(
        json.dumps(put(f"k{i}", "x")) for i in range(20)).encode())
    expect(apart.returncode == 0 and len(apart.stdout.splitlines()) == 20, f"{apart}")


def test_no_reader_sees_half_a_batch_while_a_node_is_killed(cluster):
    cluster.of(3, 4)
    first, second, third = cluster.nodes[:3]
    expect(batch(first, put("{t}a", "0"), put("{t}b", "0")).status == 200, "the first batch")
    ended, acknowledged = threading.Event(), []

    def write():
        number = 0
        while not ended.is_set():
            number += 1
            value = str(number)
            answer = batch(first, put("{t}a", value), put("{t}b", value), query="?timeout=5s")
            if answer.status == 200:
                acknowledged.append(number)
    writer = threading.Thread(target=write)
    writer.start()
    try:
        seen = []

        def look():
            items = second.get_json("/v1/kv?prefix=%7Bt%7D&timeout=5s")["items"]
            seen.append(items[0]["value"])
            expect(len(items) == 2 and items[0]["value"] == items[1]["value"], f"torn: {items}")
            return len(set(seen)) > 20
        wait_until("some batches were seen", look, 30, every=0)
        third.kill()
        seen.clear()
        wait_until("batches go on", look, 60, every=0)
    finally:
        ended.set()
        writer.join()
    last = int(first.call("GET", kv("{t}b")).body)
    expect(last >= acknowledged[-1], f"{last}, although {acknowledged[-1]} was acknowledged")
