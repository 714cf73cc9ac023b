"""Batches across shards, counters, touches and range operations, over HTTP and from the CLI."""
import concurrent.futures
import http.client
import json
import random
import threading

from batches import KEYS, batch, op, puts, results, scan
from credentials import bearer, with_tokens
from harness import expect, wait_until
from load import kv
from watcher import Watcher

INT64_MAX = 2**63 - 1


def cli(cluster, *arguments, status=0, stdin=None):
    done = cluster.cli("--timeout", "20s", *arguments, stdin=stdin)
    expect(done.returncode == status, f"expected exit status {status}: {done}")
    return (done.stderr if status else done.stdout).decode()


def test_a_batch_across_shards_reads_and_writes(cluster):
    first, second, _ = cluster.of(3, 8)
    written = results(first, puts("10"))
    got = [second.call("GET", kv(key)) for key in KEYS]
    expect(len({answer.headers["Decree-Shard"] for answer in got}) > 2, "too few shards")
    expect([a.etag for a in got] == [f'"{r["version"]}"' for r in written], f"{written}")
    before, added, absent, created, touched = results(second, [
        op("get", KEYS[0]), op("add", KEYS[0], delta=-15), op("get", "none"),
        op("add", "new", delta="7"), op("touch", KEYS[1], ttl="1h")])
    expect(before == {"version": written[0]["version"], "value": "10"}, f"{before}")
    expect((added["value"], created["value"]) == ("-5", "7"), f"{added} {created}")
    expect(absent == {"version": "0"}, f"{absent}")
    rows = scan(first, "prefix=k/&limit=2")["items"]
    expect(rows == [{"key": KEYS[0], **added}, {"key": KEYS[1], "value": "10", **touched}] and
           "expires_at" in touched, f"{rows} {touched}")
    cluster.expect_equal_replicas()


def test_an_idempotency_key_limits_the_values_that_are_kept(cluster):
    node = cluster.first(8)
    results(node, puts("x" * 40_000, ["{t}1", "{t}2", *KEYS]))
    for keys in (["{t}1", "{t}2"], KEYS):
        ops = [op("add", "{t}n", delta=1), *(op("get", key) for key in keys)]
        answer = batch(node, ops, {"Idempotency-Key": str(len(keys))})
        expect(answer.status == 413 and answer.json()["op"] == 2, f"{answer}")
    expect(results(node, ops)[0]["value"] == "1", "a refused batch has added")


def test_a_batch_that_only_reads_writes_no_log_entry(cluster):
    def applied():
        shards = node.get_json("/v1/admin/shards")["shards"]
        return sum(shard["replicas"][0]["applied"] for shard in shards)

    node = cluster.first(8)
    for _ in range(100):
        results(node, [op("get", "absent")])
        results(node, [op("get", key) for key in KEYS])
    results(node, puts("1"))
    wait_until("the puts are reported", lambda: len(KEYS) == sum(
        shard["keys"] for shard in node.get_json("/v1/admin/shards")["shards"]), 20)
    expect(applied() < 100, f"{applied()} slots were applied")


def test_a_failed_batch_names_its_operation_and_changes_nothing(cluster):
    node = cluster.first(8)
    results(node, [*puts("1"), op("put", "text", value="x"), op("add", "max", delta=INT64_MAX)])
    large = [f"large/{i}" for i in range(3)]
    for key in large:
        results(node, puts("x" * (1 << 20), [key]))
    before = scan(node, "keys_only=true")
    for bad, status in ((op("check", "text", if_absent=True), 412),
                        (op("touch", "none", ttl="1h"), 412),
                        (op("add", "text", delta=1), 422), (op("add", "max", delta=1), 422)):
        for index in (0, 5, len(KEYS)):
            ops = puts("2")
            ops.insert(index, bad)
            answer = batch(node, ops)
            expect(answer.status == status and answer.json()["op"] == index and
                   answer.json()["outcome"] == "not_applied", f"{bad} at {index}: {answer}")
    answer = batch(node, puts("2") + [op("get", key) for key in large])
    expect(answer.status == 413 and answer.json()["op"] == len(KEYS) + 2, f"{answer}")
    for extra, status in (([op("get", str(i)) for i in range(501)], 400),
                          ([op("put", KEYS[0], value="3", if_absent=True)], 400),
                          ([op("add", "n", delta=INT64_MAX + 1)], 400),
                          (puts("x" * (1 << 20), large), 413)):
        answer = batch(node, puts("2") + extra)
        expect(answer.status == status, f"{answer}")
    expect(scan(node, "keys_only=true") == before, "a failed batch changed a key")
    expect(len(results(node, puts("2", map(str, range(512))))) == 512, "the largest batch")


def test_concurrent_transfers_apply_once_while_a_node_is_killed(cluster):
    first, second, third = cluster.of(3, 4)
    results(first, puts("100"))
    stop, transfers = threading.Event(), []

    def transfer(worker):
        rng, number = random.Random(worker), 0
        while not stop.is_set():
            number += 1
            source, target = rng.sample(KEYS, 2)
            ops = [op("add", source, delta=-1), op("add", target, delta=1)]

            def applied():
                try:
                    answer = batch(rng.choice(cluster.nodes), ops,
                                   {"Idempotency-Key": f"{worker}-{number}"})
                except (OSError, http.client.HTTPException):
                    return False
                expect(answer.status in (200, 429, 503, 504), f"{answer}")
                return answer.status == 200
            wait_until("a transfer is applied", applied, 90)
            transfers.append((source, target))

    def balances():
        return [int(result["value"]) for result in results(second, [op("get", k) for k in KEYS])]

    def audit_until(count):
        def audited():
            seen = balances()
            expect(sum(seen) == 100 * len(KEYS), f"the total changed: {seen}")
            return len(transfers) >= count
        wait_until(f"{count} transfers", audited, 90)

    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        workers = [pool.submit(transfer, worker) for worker in range(4)]
        try:
            audit_until(40)
            led = [shard["leader"] for shard in cluster.shards()]
            max((first, third), key=lambda node: led.count(node.id)).kill()
            audit_until(len(transfers) + 40)
        finally:
            stop.set()
            for worker in workers:
                worker.result()
    expected = [100 + sum((key == target) - (key == source) for source, target in transfers)
                for key in KEYS]
    expect(balances() == expected, f"{balances()}, expected {expected}")


def test_a_repeated_batch_gets_the_identical_answer(cluster):
    first, second, third = cluster.of(3, 8)
    results(first, puts("old", ["read"]))
    ops = [op("get", "read"), *(op("add", key, delta=1, ttl="1h") for key in KEYS)]
    failing = [op("check", "read", if_version="0"), *puts("x")]
    requests = ((ops, {"Idempotency-Key": "a"}), (failing, {"Idempotency-Key": "b"}))
    answers = [batch(first, *request) for request in requests]
    expect([answer.status for answer in answers] == [200, 412], f"{answers}")
    results(first, [op("delete", "read"), *(op("add", key, delta=1) for key in KEYS)])
    first.kill()
    for node in (second, third):
        for request, answer in zip(requests, answers):
            again = batch(node, *request)
            expect(again.body == answer.body, f"{again.body}, first {answer.body}")
    expect({row["value"] for row in scan(second)["items"]} == {"2"}, "a repeat was executed")
    expect(batch(second, ops[1:], requests[0][1]).status == 422, "the key was reused")


def test_watches_show_committed_writes_only(cluster):
    node = cluster.first(8)
    with Watcher([node], "k/") as watcher:
        aborted = batch(node, [*puts("aborted"), op("check", "none", if_version="1")])
        expect(aborted.status == 412, f"{aborted}")
        results(node, puts("1"))
        results(node, [op("add", key, delta=1) for key in KEYS])
        results(node, [op("get", key) for key in KEYS])
        results(node, [op("touch", key, ttl="1h") for key in KEYS])
        deleted = node.call("DELETE", "/v1/kv?prefix=k/&timeout=20s", timeout=30)
        expect(deleted.json() == {"deleted": len(KEYS)}, f"{deleted}")
        wait_until("all deletes are seen", lambda: set(KEYS) == {
            data["key"] for event, data in list(watcher.events) if event == "delete"}, 30)
    for key in KEYS:
        events = {data["version"]: (event, data["value"])
                  for event, data in watcher.events if data["key"] == key}
        expect(list(events.values()) == [("put", "1"), ("put", "2"), ("put", "2"),
                                         ("delete", None)], f"{key}: {events}")


def test_reverse_scan_count_and_delete_by_prefix(cluster):
    first, second, _ = cluster.of(3, 8)
    keys = [f"r/{i:04}" for i in range(1200)]
    for start in range(0, len(keys), 400):
        results(first, puts("v", keys[start:start + 400]))
    results(first, puts("v", ["r", "r0"]))
    seen, cursor = [], ""
    while cursor is not None:
        page = scan(second, f"prefix=r/&reverse=true&limit=500&cursor={cursor}")
        seen += [row["key"] for row in page["items"]]
        cursor = page["cursor"]
    expect(seen == keys[::-1], f"{len(seen)} keys from {seen[:3]}")
    listed = cli(cluster, "scan", "--prefix", "r/", "--reverse", "--keys-only")
    expect(listed.split() == keys[::-1], f"{listed[:100]}")
    page = scan(second, "start=r/0001&end=r/0003&reverse=true")
    expect([row["key"] for row in page["items"]] == ["r/0002", "r/0001"], f"{page}")
    expect(scan(second, "prefix=r/&count=true") == {"count": 1200}, "the count")
    for count in (1200, 0):
        answer = second.call("DELETE", "/v1/kv?prefix=r/&timeout=20s", timeout=30)
        expect(answer.status == 200 and answer.json() == {"deleted": count}, f"{answer}")
    for target in ("/v1/kv", "/v1/kv?prefix="):
        expect(second.call("DELETE", target).status == 400, target)
    expect([row["key"] for row in scan(first)["items"]] == ["r", "r0"], "neighbors were deleted")


def test_the_command_line(cluster):
    def as_json(*arguments, **options):
        return json.loads(cli(cluster, "-o", "json", *arguments, **options))

    cluster.first(8)
    expect(cli(cluster, "add", "n", "-5") == "-5\n", "add with a negative number")
    expect(as_json("add", "--hex", "6e", "+7") == {"value": "2"}, "add with --hex")
    expect("64-bit" in cli(cluster, "add", "n", str(INT64_MAX), status=1), "an overflow")
    cli(cluster, "add", "n", "1", "--if-absent", status=4)
    cli(cluster, "touch", "none", "--ttl", "1h", status=4)
    touched = as_json("touch", "n", "--ttl", "1h")
    row = as_json("scan")["items"][0]
    expect(row == as_json("get", "n") and row["version"] == touched["version"] and
           row["value"] == "2" and "expires_at" in row, f"{row}")
    cli(cluster, "touch", "n", "--ttl", "never")
    expect("expires_at" not in as_json("get", "n"), "the expiry was not removed")

    ops = [op("get", "n"), op("add", "n", delta=1), op("get", "none"), *puts("v")]
    got = as_json("batch", "-", stdin=json.dumps(ops).encode())["results"]
    expect([r.get("value") for r in got[:4]] == ["2", "3", None, None] and
           got[2] == {"version": "0"}, f"{got}")
    plain = cli(cluster, "batch", "-", stdin=json.dumps([ops[0], ops[2]]).encode())
    expect(plain == f"get\tn\t{got[1]['version']}\t3\nget\tnone\t-\t\n", plain)
    for bad, status in ((op("add", KEYS[0], delta=1), 1), (op("touch", "none", ttl="1h"), 4)):
        error = cli(cluster, "batch", "-", stdin=json.dumps([ops[1], bad]).encode(), status=status)
        expect(error.count("operation 1: ") == 1, error)

    expect(cli(cluster, "scan", "--count") == "13\n", "the count")
    expect(as_json("scan", "--prefix", "k/0", "--count") == {"count": 10}, "the count as JSON")
    expect(as_json("del", "--hex", "--prefix", b"k/1".hex()) == {"deleted": 2}, "del with --hex")
    expect(cli(cluster, "del", "--prefix", "k/") == "10\n", "del --prefix")
    expect(cli(cluster, "scan") == "n\t3\n", "the rows that remain")


def test_tokens_limit_every_operation(cluster):
    tokens = {name: bearer(token) for name, token in with_tokens(cluster).items()}
    node, own = cluster.nodes[0], ["app/" + key for key in KEYS]

    def as_user(name, *arguments, **options):
        cluster.cli_flags = ["--token-file", cluster.path(name + ".token")]
        return cli(cluster, *arguments, **options)

    results(node, puts("1", ["apple", "other"]), tokens["writer"])
    results(node, puts("1", own), tokens["app"])
    for foreign in (op("get", "other"), op("add", "other", delta=1),
                    op("touch", "other", ttl="1s")):
        ops = [*puts("2", own), foreign]
        expect(batch(node, ops, tokens["app"]).status == 403, f"{foreign}")
        error = as_user("app", "batch", "-", stdin=json.dumps(ops).encode(), status=1)
        expect("unauthorized" in error, error)
    gets = [op("get", key) for key in own]
    expect({r["value"] for r in results(node, gets, tokens["reader"])} == {"1"}, "a reader's gets")
    as_user("reader", "batch", "-", stdin=json.dumps(gets).encode())
    for name, arguments in (("reader", ("add", "other", "1")), ("reader", ("del", "--prefix", "o")),
                            ("app", ("del", "--prefix", "o"))):
        expect("unauthorized" in as_user(name, *arguments, status=1), f"{name} {arguments}")
    expect(as_user("app", "scan", "--count") == "12\n", "a count includes foreign keys")
    expect(as_user("app", "scan", "--reverse", "--keys-only").split() == own[::-1], "reverse scan")
    expect(as_user("app", "del", "--prefix", "a") == "12\n", "a wider prefix is narrowed")
    results(node, puts("1", own), tokens["app"])
    answer = node.call("DELETE", "/v1/kv?prefix=a", headers=tokens["app"])
    expect(answer.json() == {"deleted": 12}, f"{answer}")
    expect(as_user("reader", "scan") == "apple\t1\nother\t1\n", "a foreign key changed")
