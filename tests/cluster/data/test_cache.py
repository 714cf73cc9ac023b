"""Caching clients beside real nodes."""
import json
import re
import signal

from cached_reader import CachedReader, Unanswered
from credentials import with_tokens
from harness import expect, wait_until
from scenario import put


def cached(reader, *keys):
    wait_until("the keys are cached", lambda: all([reader.is_hit(key) for key in keys]), 60, 0.005)


def metric(cluster, name):
    pages = (node.call("GET", "/metrics").body.decode() for node in cluster.live())
    return sum(float(re.search(rf"(?m)^decree_{name} (\S+)", page)[1]) for page in pages)


def succeed(cluster, *arguments, stdin=None):
    done = cluster.cli(*arguments, stdin=stdin)
    expect(done.returncode == 0, f"{done}")
    return done.stdout


def test_every_kind_of_change_revokes(cluster):
    nodes = cluster.of(3, 2)
    backup, batch = cluster.path("backup"), cluster.path("batch.json")
    with open(batch, "w", encoding="utf-8") as file:
        json.dump({"ops": [{"op": "put", "key": key, "value": "9"} for key in ("a/k", *"bcdef")]},
                  file)
    changes = [(("put", "a/k", "1"), "1"), (("add", "a/k", "2"), "3"), (("backup", backup), "3"),
               (("del", "a/k"), None), (("batch", batch), "9"), (("del", "--prefix", "a/"), None),
               (("restore", backup, "--prefix", "a/"), "3"), (("shard", "split", "--to", "4",
                                                               "--watch"), "3"),
               (("import", "--format", "tsv", "-"), "imported")]
    with CachedReader(cluster, nodes) as reader:
        for command, value in changes:
            cached(reader, "a/k")
            succeed(cluster, *command, stdin=b"a/k\timported\n")
            expect(reader.get("a/k") == value, f"after {command}: {reader.get('a/k')}")
        cached(reader, "a/k")
        succeed(cluster, "touch", "a/k", "--ttl", "1s")
        wait_until("the key expires", lambda: reader.get("a/k") is None, 30, 0.01)
        for name in ("cache_holders", "cache_holder_bytes", "cache_revocations_total",
                     "cache_waits_total"):
            wait_until(f"{name} counts", lambda name=name: metric(cluster, name) > 0, 20)


def test_a_frozen_client_wakes_up_to_the_new_value(cluster):
    nodes = cluster.of(3, 1)
    with CachedReader(cluster, nodes) as reader:
        for value in "123":
            cached(reader, "k")
            reader.process.send_signal(signal.SIGSTOP)
            put(nodes[0], "k", value.encode())
            reader.process.send_signal(signal.SIGCONT)
            expect(reader.get("k") == value, "a stale read")


def test_a_single_node_is_killed_in_a_loop(cluster):
    node = cluster.first(2)
    with CachedReader(cluster, [node], "&timeout=20s") as reader:
        for value in "1234":
            cached(reader, "k")
            node.kill()
            node.start()
            put(node, "k", value.encode())
            expect(reader.get("k") == value, "a stale read")


def test_a_token_caches_only_its_keys_and_only_until_it_is_revoked(cluster):
    with_tokens(cluster)
    cluster.cli_flags = ["--token-file", cluster.path("boss.token")]
    token = cluster.path("tenant.token")
    with open(token, "wb") as file:
        file.write(succeed(cluster, "token", "add", "tenant", "--role", "read", "--prefix", "a/"))

    def refusal(key):
        try:
            reader.get(key)
        except Unanswered as error:
            return str(error)
        return None

    with CachedReader(cluster, cluster.nodes, f"&token-file={token}") as reader:
        wait_until("the token counts", lambda: not refusal("a/k"), 20)
        cached(reader, "a/k")
        expect([refusal("b/k") for _ in range(3)] == ["unauthorized"] * 3, refusal("b/k"))
        succeed(cluster, "token", "remove", "tenant")
        wait_until("the cache stops answering", lambda: refusal("a/k"), 20, 0.01)


def test_the_benchmark_compares_with_uncached_gets(cluster):
    cluster.first(2)
    page = cluster.path("report.html")
    report = json.loads(succeed(cluster, "-o", "json", "bench", "get", "--cache", "--keys", "50",
                                "--seconds", "0.3", "--warm-up", "0.3", "--html", page))
    rows = [(row["workload"], row["in_flight"], "rate_to_uncached" in row)
            for row in report["results"]]
    expect(rows == [("get", 1, False), ("cached get", 1, True), ("get", 2, False),
                    ("cached get", 2, True)], f"{rows}")
    expect(report["results"][0]["hit_percent"]["most"] == 0, f"{report}")
    expect(cluster.cli("bench", "get", "--cache", "--protocol", "http").returncode == 2, "HTTP")
