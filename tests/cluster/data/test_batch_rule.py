"""HTTP accepts the batches that the C++ library does, and says whether a delete found its key."""
import json
import random

from batches import batch, op, puts, results, scan
from credentials import bearer, with_tokens
from harness import expect


def stored(node):
    return {item["key"]: item["value"] for item in scan(node)["items"]}


def test_repeated_keys_act_in_order_in_one_shard_and_across_shards(cluster):
    node, model, rng = cluster.first(4), {}, random.Random(1)
    for number in range(60):
        keys = ["{t}a", "{t}b"] if number % 2 else list("abcd")
        ops = [rng.choice([op("put", key, value=f"{number}.{i}"), op("delete", key),
                           op("get", key)])
               for i, key in enumerate(rng.choices(keys, k=rng.randrange(9)))]
        before = dict(model)
        headers = {"Idempotency-Key": str(number)} if number % 3 else None
        for one, result in zip(ops, results(node, ops, headers), strict=True):
            key = one["key"]
            wanted = {"put": {"created": key not in model},
                      "delete": {"deleted": True} if key in model else {},
                      "get": {"value": before[key]} if key in before else {}}[one["op"]]
            expect(result == {"version": result["version"], **wanted}, f"{one}: {result} in {ops}")
            if one["op"] == "put":
                model[key] = one["value"]
            elif one["op"] == "delete":
                model.pop(key, None)
        expect(stored(node) == model, f"after {ops}")


def test_a_repeat_gets_the_first_results(cluster):
    node = cluster.first(4)
    ops = [op("delete", "a"), op("put", "a", value="1"), op("add", "n", delta=1), *puts("1"),
           *puts("2")]
    session = node.call("POST", "/v1/sessions", b"").json()["session"]
    for count, (query, headers) in enumerate(
            (("", {"Idempotency-Key": "k"}), (f"&session={session}&sequence=1", None)), 1):
        first, again = (node.call("POST", f"/v1/batch?timeout=20s{query}",
                                  json.dumps({"ops": ops}).encode(), headers, 30) for _ in "12")
        expect(first.status == 200 and first.body == again.body, f"{first} {again}")
        expect(len(first.json()["results"]) == len(ops), f"{first}")
        expect(stored(node)["n"] == str(count), f"{stored(node)}")
    other = batch(node, ops[:-1], {"Idempotency-Key": "k"})
    expect(other.status == 422, f"{other}")


def test_errors_number_the_operations_as_the_request_did(cluster):
    node = cluster.first(4)
    results(node, [op("put", "text", value="x")])
    twice = [op("put", "a", value="1"), op("put", "a", value="2")]
    for last, status, detail in (
            (op("check", "none", if_version="9"), 412, ""),
            (op("add", "text", delta=1), 422, "operation 2: "),
            (op("put", "b", value="v" * (2**20 + 1)), 413, "operation 2: "),
            (op("put", "a", value="3", if_absent=True), 400,
             "operation 2: duplicate key, already written by operation 1")):
        answer = batch(node, [*twice, last])
        expect(answer.status == status and answer.json()["detail"].startswith(detail), f"{answer}")
        expect(answer.json().get("op") == (2 if status in (412, 422) else None), f"{answer}")
    expect(stored(node) == {"text": "x"}, "a refused batch wrote something")


def test_the_limits_apply_after_merging(cluster):
    node, keys = cluster.first(1), [str(i) for i in range(513)]
    expect(len(results(node, puts("v", keys[:512] * 2))) == 1024, "one result for each")
    many = batch(node, puts("v", keys))
    expect(many.status == 400 and "1 to 512 operations, not 513" in many.json()["detail"], many)
    results(node, puts("v" * 2**20, "aaa"))
    large = batch(node, puts("v" * 2**20, "ab") + puts("v" * 2000, "c"))
    expect(large.status == 413, f"{large}")


def test_an_empty_batch_succeeds_and_merging_hides_no_key_from_a_token(cluster):
    tokens = with_tokens(cluster)
    [node] = cluster.nodes
    for name in ("reader", "app"):
        expect(results(node, [], bearer(tokens[name])) == [], name)
    for name in ("reader", "app"):
        answer = batch(node, [op("put", "k", value="v"), op("delete", "k")], bearer(tokens[name]))
        expect(answer.status == 403, f"{name}: {answer}")


def test_a_delete_says_whether_it_found_its_key(cluster):
    node = cluster.first(1)
    results(node, puts("v", "k"))
    for key, found in (("first", "true"), ("second", "false"), ("first", "true")):
        answer = node.call("DELETE", "/v1/kv/k?timeout=20s", None, {"Idempotency-Key": key}, 30)
        expect((answer.status, answer.headers["Decree-Deleted"]) == (204, found), f"{answer}")


def test_the_command_line_accepts_an_empty_list_but_no_empty_file(cluster):
    cluster.first(1)
    done = cluster.cli("-o", "json", "batch", "-", stdin=b'{"ops":[]}')
    expect(done.returncode == 0 and json.loads(done.stdout) == {"results": []}, f"{done}")
    refused = cluster.cli("batch", "-", stdin=b"\n")
    expect(refused.returncode != 0 and b"no operations" in refused.stderr, f"{refused}")
