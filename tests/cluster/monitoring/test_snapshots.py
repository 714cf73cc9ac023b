"""Operators list and release snapshots, and other commands name those that they concern."""
import json
import os
import signal

from batches import puts, results
from credentials import bearer, with_tokens
from harness import expect, wait_until
from openapi_check import Judge

LIST = "/v1/admin/snapshots"


def take(node, query="", headers=None):
    answer = node.call("POST", f"/v1/snapshots?ttl=1h&timeout=60s&{query}", b"", headers, 70)
    expect(answer.status == 201, f"{answer}")
    return answer.json()["id"]


def run(cluster, *arguments, status=0, **options):
    done = cluster.cli("--timeout", "20s", *map(str, arguments), **options)
    expect(done.returncode == status, f"expected exit status {status}: {done}")
    return done


def as_json(cluster, *arguments, **options):
    return json.loads(run(cluster, "-o", "json", *arguments, **options).stdout)


def ids(answer):
    return [snapshot["id"] for snapshot in answer.get("snapshots", [])]


def read_status(node, snapshot, key="k/00", headers=None):
    return node.call("GET", f"/v1/kv/{key}?snapshot={snapshot}&timeout=20s", None, headers,
                     30).status


def test_every_node_lists_and_releases_them(cluster):
    first, second, third = cluster.of(3, 4)
    results(first, puts("old"))
    expect(run(cluster, "snapshot", "list").stdout == b"", "there is none yet")
    whole, tagged, part = take(first), take(second, "prefix=%7Bt%7D"), take(third, "prefix=k/")
    judge = Judge(first.get_json("/openapi.json"))
    for node in cluster.nodes:
        listed = judge.answer(node, "get", LIST, f"{LIST}?timeout=8s")
        prefixes = {snapshot["id"]: snapshot["prefix"] for snapshot in listed["snapshots"]}
        expect(prefixes == {whole: "", tagged: "{t}", part: "k/"}, f"{listed}")
        ages = [snapshot["age_s"] for snapshot in listed["snapshots"]]
        expect(ages == sorted(ages, reverse=True) and listed["unanswered"] == [], f"{listed}")
        expect(all(snapshot["nodes"] and snapshot["owner"] is None and snapshot["ttl_s"] == 3600
                   for snapshot in listed["snapshots"]), f"{listed}")
    lines = run(cluster, "snapshot", "list").stdout.decode().splitlines()
    expect({line.split("\t")[0] for line in lines} == {whole, tagged, part}, f"{lines}")
    results(first, puts("new"))
    exported = run(cluster, "export", "-", "--snapshot-id", whole).stdout
    expect([json.loads(line)["value"] for line in exported.splitlines()] == ["old"] * 12, exported)

    for arguments in ([], [whole, "junk"], [whole, "--all"]):
        run(cluster, "snapshot", "release", *arguments, status=2)
    for method, query, body, status in (("DELETE", "?prefix=k/", None, 400),
                                        ("DELETE", "?shard=1", None, 400),
                                        ("DELETE", "", b'{"prefix":"k/"}', 400),
                                        ("GET", "?shard=x", None, 400),
                                        ("GET", "?shard=99", None, 404), ("POST", "", b"", 405)):
        answer = first.call(method, LIST + query, body)
        expect(answer.status == status, f"{method} {query}: {answer}")
    expect(read_status(first, whole) == 200, "a refused release took effect")

    for _ in range(2):
        said = run(cluster, "snapshot", "release", whole, tagged).stdout
        expect(said == b"released 2 snapshots\n", f"{said}")
    wait_until("one is left", lambda: ids(as_json(cluster, "snapshot", "list")) == [part], 30)
    expect((read_status(first, whole), read_status(first, part)) == (410, 200), "the wrong one")
    released = judge.answer(second, "delete", LIST, f"{LIST}?timeout=8s")
    expect(released == {"released": 1, "unanswered": []}, f"{released}")
    expect(read_status(first, part) == 410, "it is still readable")


def test_nodes_that_do_not_answer_are_named(cluster):
    """Even without a quorum of the placement group."""
    first, second, third = cluster.of(3, 4)
    first.set(rebalance="off")

    def each_leads():  # an election, or a transfer that was planned earlier, may undo one
        for shard, node in enumerate(cluster.nodes):
            cluster.cli("shard", "transfer-leader", str(shard), "--to", str(node.id))
        return [shard["leader"] for shard in cluster.shards()[:3]] == [1, 2, 3]
    wait_until("each node leads", each_leads)
    snapshot = take(first)
    second.kill()
    os.kill(third.process.pid, signal.SIGSTOP)
    try:
        done = run(cluster, "-o", "json", "snapshot", "list", node=first)
        listed = json.loads(done.stdout)
        expect(ids(listed) == [snapshot] and listed["snapshots"][0]["nodes"] == [1, 2, 3], listed)
        expect([node["node"] for node in listed["unanswered"]] == [2, 3], f"{done}")
        expect(b"node 2 did not answer" in done.stderr, f"{done}")
        released = first.call("DELETE", f"{LIST}?timeout=4s").json()
        expect(released["released"] == 1 and len(released["unanswered"]) == 2, f"{released}")
        expect(ids(as_json(cluster, "snapshot", "list", node=first)) == [], "it is still there")
    finally:
        os.kill(third.process.pid, signal.SIGCONT)


def test_a_token_gains_no_rights(cluster):
    tokens = with_tokens(cluster)
    [node] = cluster.nodes
    flags = {name: ("--token-file", cluster.path(f"{name}.token")) for name in tokens}
    tokens["shop"] = run(cluster, *flags["boss"], "token", "add", "shop", "--role",
                         "read").stdout.decode().strip()
    taken = {name: take(node, "prefix=app/", bearer(tokens[name]))
             for name in ("reader", "app", "shop")}

    def owners(answer):
        expect(len(answer["snapshots"]) == 3, f"{answer}")
        return {one["owner"]: one["id"] for one in answer["snapshots"] if one["owner"] or one["id"]}

    for name, visible in (("boss", taken), ("reader", {"reader": taken["reader"]}), ("writer", {})):
        expect(owners(as_json(cluster, *flags[name], "snapshot", "list")) == visible, name)
        for query in ("", "?shard=0"):
            answer = node.call("GET", LIST + query, headers=bearer(tokens[name]))
            expect(owners(answer.json()) == visible, f"{name}: {answer}")
    answer = node.call("GET", f"{LIST}?viewer=0", headers=bearer(tokens["reader"]))
    expect(owners(answer.json()) == {"reader": taken["reader"]}, f"{answer}")
    done = run(cluster, *flags["writer"], "-o", "json", "node", "check-stop", 1, status=1)
    expect(owners(json.loads(done.stdout)) == {}, f"{done}")

    expect(node.call("GET", LIST).status == 401, "a list without a token")
    expect(node.call("GET", LIST, headers=bearer(tokens["app"])).status == 403, "with a prefix")
    run(cluster, *flags["app"], "snapshot", "list", status=1)
    for name in ("reader", "writer", "app"):
        expect(node.call("DELETE", LIST, headers=bearer(tokens[name])).status == 403, name)
        run(cluster, *flags[name], "snapshot", "release", "--all", status=1)
    wide = take(node, "", bearer(tokens["boss"]))
    run(cluster, *flags["app"], "snapshot", "release", wide, status=1)
    run(cluster, *flags["app"], "snapshot", "release", taken["app"])
    run(cluster, *flags["boss"], "token", "remove", "shop")
    expect(owners(as_json(cluster, *flags["boss"], "snapshot", "list")) ==
           {"reader": taken["reader"], "(unknown token)": taken["shop"], "boss": wide}, "the rest")
    said = run(cluster, *flags["boss"], "snapshot", "release", "--all").stdout
    expect(said == b"released 3 snapshots\n", f"{said}")


def test_a_drain_and_a_removal_name_them(cluster):
    first = cluster.first(2, "--replicas", "1")
    first.set(rebalance="off")
    holder, *others = [cluster.join() for _ in range(3)]
    results(first, puts("old"))
    run(cluster, "move", "start", 1, "--from", 1, "--to", holder.id, "--watch")
    snapshot = take(first)

    def expect_named(*arguments, status=0):
        done = run(cluster, "-o", "json", *arguments, status=status)
        expect(ids(json.loads(done.stdout)) == [snapshot], f"{done}")
        expect(done.stderr.count(snapshot.encode()) == 1, f"{done}")

    expect_named("node", "check-stop", holder.id, status=1)
    expect_named("node", "drain", holder.id, "--for", "1m", "--force")
    run(cluster, "node", "undrain", holder.id)
    expect_named("node", "drain", holder.id, "--wait")
    expect_named("node", "check-stop", holder.id)
    expect_named("disk", "drain", holder.id, 0)
    keys = [f"k/{i:02}" for i in range(12)]
    expect(all(read_status(first, snapshot, key) == 200 for key in keys), "the drain ended it")

    done = run(cluster, "node", "drain", 3, 4)
    note = b"note: after the drain of nodes 3, 4, the loss of one more node can stop the cluster\n"
    expect(done.stderr == note, f"they hold no snapshot: {done}")
    run(cluster, "node", "undrain", 3, "nobody", status=2)
    done = run(cluster, "node", "undrain", 3, 1, "node-4", status=1)
    expect(done.stdout == b"node 3 takes replicas again\nnode 4 takes replicas again\n", f"{done}")
    run(cluster, "node", "drain", 3, 4, "--wait")
    wait_until("they are drained", lambda: all(
        node["state"] == "drained" for node in first.get_json("/v1/admin/nodes")["nodes"][1:]), 60)
    removed = as_json(cluster, "node", "remove", 3, 4, node=first)
    expect(removed == {"results": [{"id": node.id} for node in others]}, f"{removed}")
    done = run(cluster, "node", "remove", holder.id, node=first)
    expect(done.stdout == b"node 2 is being removed\n", f"{done}")
    expect(b"removing node 2 ends 1 snapshot" in done.stderr, f"{done}")


def test_compact_names_those_that_keep_old_data(cluster):
    node = cluster.first(4)
    shard = int(node.call("PUT", "/v1/kv/k", b"old").headers["Decree-Shard"])
    older = take(node)
    expect(run(cluster, "compact").stderr == b"", "nothing was written since")
    expect(node.call("PUT", "/v1/kv/k", b"new").status == 200, "a put")
    take(node)
    expect(ids(as_json(cluster, "compact")) == [older], "only the older one keeps a value")
    expect(older.encode() in run(cluster, "compact", "--shard", shard).stderr, "its shard")
    for other in ((shard + 1) % 4, "placement"):
        expect("snapshots" not in as_json(cluster, "compact", "--shard", other), f"shard {other}")
