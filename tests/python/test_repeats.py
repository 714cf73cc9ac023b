"""The key of an OutcomeUnknown resolves it as an idempotency key would."""
import json
from concurrent.futures import ThreadPoolExecutor

from clients import connect, decree, equal, raises
from credentials import with_tokens
from mock_proxy import proxy

op = decree.op


def key_of_lost(node, write, arrives=True, **options):
    def handle(request):
        if arrives:
            request.path = request.path.partition("timeout=")[0] + "timeout=60s"
            request.forward(node)
        request.respond(500, b"")

    with proxy(handle, node) as lossy, connect(lossy, **options) as db, \
            raises(decree.OutcomeUnknown) as caught:
        write(db)
    return caught[0].idempotency_key


def test_with_a_rotated_token(cluster):
    tokens, [node] = with_tokens(cluster), cluster.nodes
    for name, prefix in (("writer", ()), ("app", ("--prefix", "app/"))):
        key = key_of_lost(node, lambda db: db.add(f"app/{name}"), token=tokens[name])
        added = cluster.cli("--timeout", "50s", "--token-file", cluster.path("boss.token"),
                            "token", "add", f"new-{name}", "--role", "write", *prefix)
        with connect(node, token=added.stdout.decode()) as db:
            equal((db.add(f"app/{name}", idempotency_key=key), db.add(f"app/{name}")), (1, 2))
    with connect(node, token=tokens["writer"]) as other_tenant, raises(decree.OutcomeUnknown):
        other_tenant.add("app/app", idempotency_key=key)


def test_as_an_idempotency_key_over_http(cluster):
    def repeat(method, path, body=None, headers=()):
        return node.call(method, f"/v1/{path}?timeout=60s", body,
                         {"Idempotency-Key": key, **dict(headers)}, 70).status

    node = cluster.first(4)
    with connect(node) as direct:
        key = key_of_lost(node, lambda db: db.put(b"a/\xff.", "v", if_absent=True))
        equal([repeat("PUT", f"kv/{name}", value, {"If-None-Match": "*"})
               for name, value in (("a/%ff.", b"v"), ("a/%ff.", b"w"), ("b", b"v"))],
              [201, 422, 422])
        key = key_of_lost(node, lambda db: db.delete("k"))
        direct.put("k", "later")
        equal((repeat("DELETE", "kv/k"), direct.get("k").text), (204, "later"))
        for names in (["one"], list("cdefgh")):
            key = key_of_lost(node, lambda db: db.batch(
                *(op.add(name, -2) for name in names), op.put("{one}p", "v"), op.get("{one}g")))
            for delta, status in ((-2, 200), (3, 422)):
                ops = [*({"op": "add", "key": name, "delta": delta} for name in names),
                       {"op": "put", "key": "{one}p", "value": "v"}, {"op": "get", "key": "{one}g"}]
                equal(repeat("POST", "batch", json.dumps({"ops": ops})), status)
            equal({direct.get(name).text for name in names}, {"-2"})
        key = key_of_lost(node, lambda db: db.batch(
            op.Op({"op": "check_range", "token": ""}), op.delete("k")), arrives=False)
        equal(repeat("POST", "batch", '{"ops":[{"op":"delete","key":"k"}]}'), 422)


def test_after_more_short_lived_clients_than_a_shard_has_sessions(cluster):
    def write_once(_):
        with connect(node) as db:
            db.put("{tag}other", "")

    node = cluster.first(64)
    lost = [key_of_lost(node, lambda db: db.add("{tag}n"), arrives) for arrives in (True, False)]
    with ThreadPoolExecutor(2) as pool:
        list(pool.map(write_once, range(10_500)))
    with connect(node) as db:
        equal([db.add("{tag}n", idempotency_key=key) for key in lost * 2], [1, 2, 1, 2])
