"""Range tokens and ttl=keep over HTTP and the command line."""
import json
import time
from concurrent import futures

from batches import op, results, scan
from credentials import with_tokens
from harness import expect, wait_until
from range_checks import check_of, expect_status
from splits import run, split
from table_files import with_slow_reads


def test_a_token_outlives_splits_and_sees_a_change_in_every_shard(cluster):
    node = cluster.first(1)
    results(node, [op("put", f"r/{i:03}", value="v") for i in range(200)])
    whole, head = check_of(node, "prefix=r/&count=true"), check_of(node, "prefix=r/&limit=1")
    for shard in (0, 1):
        split(cluster, shard)
    for key in (f"r/new{i}" for i in range(12)):
        expect_status(node, [whole, op("put", key, value="v")], 200)
        expect(expect_status(node, [head, whole], 412)["op"] == 1, "the wrong check failed")
        expect_status(node, [whole, op("put", "other", value="v")], 412)
        expect_status(node, [head, op("delete", key)], 200)
    run(cluster, "batch", "-", stdin=json.dumps([whole, op("delete", "r/000")]).encode())
    refused = cluster.cli("batch", "-", stdin=json.dumps([whole]).encode())
    expect(b"operation 0: the range has changed" in refused.stderr, str(refused))
    for fields in ({"token": "x"}, {"token": 1}, {"token": None}, {"key": "k"}, {"ttl": "1s"},
                   {"token": scan(node, "limit=1")["cursor"]}, {"op": "get", "key": "k"}):
        expect_status(node, [{**head, **fields}], 400)


def test_puts_pass_commits_whose_ranges_wait_for_the_disk(cluster):
    control, set_delay = with_slow_reads(cluster)
    node = cluster.first(2)
    others = [op("put", key, value="v") for key in ("{t}z", *"stuvwxyz")]
    for prefix, query in (("{t}r", "%7Bt%7Dr"), ("r", "r")):  # in one shard, and in both
        results(node, [op("put", f"{prefix}{i}", value="v" * 10_000) for i in range(100)])
        check = check_of(node, f"prefix={query}&count=true")
        run(cluster, "compact")
        expect(node.terminate() == 0, "the stop failed")  # which empties the caches
        node.start()
        results(node, others)  # Their next puts read nothing from the disk.
        delayed = control.read_bytes()[8:]
        set_delay(600_000_000)
        with futures.ThreadPoolExecutor(1) as pool:
            try:
                commit = pool.submit(results, node, [check, others[0]])
                wait_until("a read hangs", lambda: control.read_bytes()[8:] != delayed, 20)
                until = time.monotonic() + 1.2  # beyond the commit's first attempt
                while time.monotonic() < until:
                    for put in others:
                        results(node, [put])
                expect(not commit.done(), "the commit did not wait for the disk")
            finally:
                set_delay(0)
            commit.result()


def test_a_count_with_a_token_has_a_limit(cluster):
    node = cluster.first(4)
    lines = "".join(f"k{i}\tv\n" for i in range(10_000))
    run(cluster, "import", "--format", "tsv", "-", stdin=lines.encode())
    check = check_of(node, "count=true")
    expect_status(node, [check, check], 413)
    expect_status(node, [check, op("put", "z", value="v")], 200)
    expect_status(node, [check], 412)
    answer = node.call("GET", "/v1/kv?count=true&range_token=true&timeout=30s", timeout=40)
    expect(answer.status == 413 and b"10000" in answer.body, str(answer))


def test_a_range_token_grants_no_access(cluster):
    tokens = with_tokens(cluster)
    node = cluster.nodes[0]

    def call(user, method, target, body=None):
        headers = {"Authorization": f"Bearer {tokens[user]}", "Content-Type": "application/json"}
        return node.call(method, target + "timeout=30s", body, headers, 40)

    # The native protocol narrows a wider range to the user's prefix, as it does for a scan.
    for issuer, prefix, user, status, native in (
            ("boss", "secret", "app", 403, False), ("boss", "", "app", 403, True),
            ("app", "", "app", 200, True), ("boss", "", "reader", 200, True)):
        page = call(issuer, "GET", f"/v1/kv?range_token=true&prefix={prefix}&").json()
        body = json.dumps({"ops": [{"op": "check_range", "token": page["range_token"]}]}).encode()
        answer = call(user, "POST", "/v1/batch?", body)
        expect(answer.status == status, f"{user} with a token of {issuer}: {answer}")
        cluster.cli_flags = ["--token-file", cluster.path(f"{user}.token")]
        done = cluster.cli("--timeout", "30s", "batch", "-", stdin=body)
        expect((done.returncode == 0) == native, str(done))


def test_a_put_can_keep_the_ttl(cluster):
    node = cluster.first(4)
    expiry = results(node, [op("put", "k", value="1", ttl="1h")])[0]["expires_at"]
    keep = [op("put", key, value="2", ttl="keep") for key in "klmnop"]
    results(node, keep)
    run(cluster, "put", "k", "3", "--ttl", "keep")
    node.call("PUT", "/v1/kv/k?ttl=keep&timeout=30s", b"4", timeout=40)
    found = [(item["value"], item.get("expires_at")) for item in scan(node)["items"]]
    expect(found == [("4", expiry)] + [("2", None)] * 5, str(found))
