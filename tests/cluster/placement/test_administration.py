"""The administration's rows of the contract and the commands for them, each on a real cluster."""
import json
import os
import random
import signal
import subprocess

from harness import die_with_parent, expect, wait_until
from load import kv

MIB = 1 << 20
MOVE_FIELDS = {
    "id", "shard", "from", "to", "from_disk", "to_disk", "stage", "reason", "bytes_total",
    "bytes_done", "bytes_per_s", "eta_s", "lag", "switch_pause_ms", "digest", "error", "created",
    "finished"}


def _four(cluster):
    """Four nodes, two shards of some MiB, and moves so slow that they are met under way."""
    cluster.of(3, 2)
    first = cluster.nodes[0]
    rng = random.Random(1)  # what cannot be compressed
    for i in range(24):
        first.call("PUT", kv(f"k{i}"), rng.randbytes(MIB // 2))
    first.set(rebalance="off", repair="off", move_rate_bytes_per_s=MIB // 2)
    cluster.join()
    wait_until("the fourth has reported", lambda: len(
        [n for n in first.get_json("/v1/admin/nodes")["nodes"] if n["state"] == "up"]) == 4, 20)
    return first


def _post(node, target, body=None):
    return node.call("POST", target, json.dumps(body).encode() if body is not None else None)


def _problem(answer, status, code):
    expect(answer.status == status, f"{status} expected: {answer}")
    expect(answer.headers["Content-Type"] == "application/problem+json", f"{answer.headers}")
    problem = answer.json()
    expect(problem["code"] == code and problem["outcome"] == "not_applied", f"{problem}")
    return problem["detail"]


def _start(cluster, first, shard=0):
    held = [r["node"] for r in cluster.shards()[shard]["replicas"]]
    fourth = cluster.nodes[3].id
    answer = _post(first, "/v1/admin/moves", {"shard": shard, "from": held[-1], "to": fourth})
    expect(answer.status == 202, f"a move is accepted: {answer}")
    location = answer.headers["Location"]
    expect(location == f"/v1/admin/moves/{answer.json()['id']}", f"{location} {answer}")
    return location


def _state(first, node):
    nodes = {n["id"]: n for n in first.get_json("/v1/admin/nodes")["nodes"]}
    return nodes[node.id]["state"]


def test_moves_over_http(cluster):
    first = _four(cluster)
    held = [r["node"] for r in cluster.shards()[0]["replicas"]]
    fourth = cluster.nodes[3].id
    moves = "/v1/admin/moves"
    _problem(_post(first, moves, {"shard": 0, "from": held[0], "to": held[1]}), 422, "impossible")
    _problem(_post(first, moves, {"shard": 0, "from": fourth, "to": fourth}), 422, "impossible")
    _problem(_post(first, moves, {"shard": 9, "from": held[0], "to": fourth}), 422, "impossible")
    _problem(_post(first, moves, {"shard": 0}), 400, "invalid_argument")
    move = _start(cluster, first)
    detail = _problem(_post(first, moves, {"shard": 0, "from": held[0], "to": fourth}),
                      409, "conflict")
    expect("is running" in detail, f"it says why: {detail}")
    record = first.get_json(move)
    expect(MOVE_FIELDS <= record.keys(), f"fields are missing: {MOVE_FIELDS - record.keys()}")
    listed = first.get_json(moves)["moves"]
    expect(record["id"] in [m["id"] for m in listed], f"it is listed: {listed}")
    wait_until("rows travel", lambda: first.get_json(move)["bytes_done"] > 0, 30)
    paused = first.call("POST", move + ":pause")
    expect(paused.status == 200 and paused.json()["id"] == record["id"], f"paused: {paused}")
    resumed = first.call("POST", move + ":resume")
    expect(resumed.status == 200 and not resumed.json()["error"], f"resumed: {resumed}")
    cancelled = first.call("DELETE", move)
    expect(cancelled.status == 200, f"cancelled: {cancelled}")
    wait_until("it is rolled back", lambda: first.get_json(move)["stage"] == "rolled_back", 30)
    expect("operator" in first.get_json(move)["error"], f"it says why: {first.get_json(move)}")
    expect(first.call("DELETE", move).status == 200, "a cancel may be repeated")
    _problem(first.call("POST", move + ":pause"), 409, "conflict")
    _problem(first.call("DELETE", moves + "/999"), 404, "not_found")
    expect(first.call("PUT", move).status == 405, "a move is not put")
    expect(all(r["role"] == "voter" for r in cluster.shards()[0]["replicas"]), "no learner stays")


def test_moves_by_command(cluster):
    first = _four(cluster)
    number = _start(cluster, first).rsplit("/", 1)[1]
    show = cluster.cli("move", "show", number)
    expect(show.returncode == 0 and b"STAGE" in show.stdout, f"move show: {show}")
    for command in ("pause", "resume"):
        done = cluster.cli("move", command, number)
        expect(done.returncode == 0, f"move {command}: {done}")
    watch = subprocess.Popen(
        [cluster.program("decree"), "--endpoints", f"127.0.0.1:{first.rpc}", "move", "show",
         number, "--watch"], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
        stderr=subprocess.PIPE, preexec_fn=die_with_parent)
    done = cluster.cli("move", "cancel", number)
    expect(done.returncode == 0, f"move cancel: {done}")
    out, error = watch.communicate(timeout=60)
    expect(watch.returncode == 1, f"a move that is rolled back ends with 1: {out} {error}")
    expect(b"rolled_back" in out, f"and says so: {out!r}")
    unknown = cluster.cli("move", "show", "999")
    expect(unknown.returncode == 3, f"not found is 3: {unknown}")
    cluster.cli("rebalance", "set", "move_rate_bytes_per_s", str(256 * MIB))
    held = [r["node"] for r in cluster.shards()[1]["replicas"]]
    done = cluster.cli("move", "start", "1", "--from", str(held[-1]), "--to",
                       str(cluster.nodes[3].id))
    expect(done.returncode == 0, f"move start: {done}")
    wait_until("it is done", lambda: any(
        m["shard"] == 1 and m["stage"] == "done" and m["to"] == cluster.nodes[3].id
        for m in first.get_json("/v1/admin/moves")["moves"]), 60)
    number = max(m["id"] for m in first.get_json("/v1/admin/moves")["moves"])
    again = cluster.cli("move", "cancel", str(number))
    expect(again.returncode == 1 and again.stderr, f"a move that is done stays: {again}")
    _problem(first.call("DELETE", f"/v1/admin/moves/{number}"), 409, "conflict")
    records = json.loads(cluster.cli("-o", "json", "log", "--shard", "1").stdout)["decrees"]
    ended = [r for r in records if r["kind"] == "move_done"][-1]
    expect("MiB in" in ended["reason"], f"the log tells what it came to: {ended}")
    cluster.expect_equal_replicas()


def test_plans_explain_themselves(cluster):
    first = _four(cluster)
    plan = _post(first, "/v1/admin/plan")
    expect(plan.status == 200, f"a plan: {plan}")
    fields = {"id", "moves", "rejected", "bytes", "seconds", "spread_before", "spread_after"}
    expect(fields <= plan.json().keys(), f"fields are missing: {fields - plan.json().keys()}")
    expect(plan.json()["moves"], f"the fourth node is to be filled: {plan}")
    for name in ("shard", "from", "to", "from_disk", "to_disk", "reason", "bytes", "seconds"):
        expect(name in plan.json()["moves"][0], f"{name} is missing: {plan}")
    for command in (["plan"], ["plan", "--explain"], ["rebalance", "--dry-run"]):
        done = cluster.cli(*command)
        expect(done.returncode == 0 and b"copies" in done.stdout, f"{command}: {done}")
    status = cluster.cli("-o", "json", "rebalance", "status")
    expect(json.loads(status.stdout)["rebalance"] == "off", f"rebalance status: {status}")
    _problem(_post(first, "/v1/admin/plan/1:execute"), 404, "not_found")
    ran = _post(first, f"/v1/admin/plan/{plan.json()['id']}:execute")
    expect(ran.status in (200, 202), f"a shown plan runs: {ran}")
    wait_until("a move of it starts", lambda: first.get_json("/v1/admin/cluster")["moves_active"],
               20)
    stopped = cluster.cli("plan", "--stop")
    expect(stopped.returncode == 0, f"plan --stop: {stopped}")


def test_a_plan_does_not_call_running_moves_unneeded(cluster):
    first = cluster.first(1)
    rng = random.Random(1)  # what cannot be compressed
    for i in range(24):
        first.call("PUT", kv(f"k{i}"), rng.randbytes(MIB // 2))
    first.set(move_rate_bytes_per_s=MIB // 8)
    cluster.join()
    cluster.join()
    wait_until("the plan mentions the running moves",
               lambda: b"until the running ones end" in cluster.cli("plan", "--explain").stdout, 30)


def test_the_log_follows(cluster):
    first = _four(cluster)
    follower = subprocess.Popen(
        [cluster.program("decree"), "--endpoints", f"127.0.0.1:{first.rpc}", "log", "--follow"],
        stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
        preexec_fn=die_with_parent)
    try:
        os.set_blocking(follower.stdout.fileno(), False)
        seen = bytearray()

        def told(what):
            seen.extend(follower.stdout.read() or b"")
            return what in seen
        wait_until("the past is told", lambda: told(b"node_join"), 20)
        cluster.cli("rebalance", "set", "threshold_percent", "17")
        wait_until("and the news", lambda: told(b"threshold_percent 17"), 20)
    finally:
        follower.send_signal(signal.SIGINT)
        follower.communicate(timeout=20)
    expect(follower.returncode == 130, f"interrupted is 130: {follower.returncode}")
    page = first.get_json("/v1/admin/decrees?limit=2")["decrees"]
    later = first.get_json(f"/v1/admin/decrees?from={page[-1]['slot'] + 1}&limit=1")["decrees"]
    expect(len(page) == 2 and later[0]["slot"] > page[-1]["slot"], f"pages: {page} {later}")
    for name in ("slot", "time", "kind", "shard", "move", "proposer", "reason", "outcome"):
        expect(name in page[0], f"{name} is missing: {page[0]}")


def test_nodes_and_leaders(cluster):
    first = _four(cluster)
    fourth = cluster.nodes[3]
    cluster.cli("rebalance", "set", "move_rate_bytes_per_s", str(256 * MIB))
    voters = [r["node"] for r in cluster.shards()[0]["replicas"]]
    target = next(n for n in voters if n != cluster.shards()[0]["leader"])
    moved = _post(first, "/v1/admin/shards/0:transfer-leader", {"to": target})
    expect(moved.status == 202, f"a transfer: {moved}")
    wait_until("it leads", lambda: cluster.shards()[0]["leader"] == target, 20)
    _problem(_post(first, "/v1/admin/shards/0:transfer-leader", {"to": fourth.id}),
             422, "impossible")
    back = next(n for n in voters if n != target)
    done = cluster.cli("shard", "transfer-leader", "0", "--to", str(back))
    expect(done.returncode == 0, f"transfer-leader: {done}")
    wait_until("it leads", lambda: cluster.shards()[0]["leader"] == back, 20)
    drained = _post(first, f"/v1/admin/nodes/{fourth.id}:drain", {})
    expect(drained.status == 202, f"a drain: {drained}")
    wait_until("it is drained", lambda: _state(first, fourth) == "drained", 30)
    third = cluster.nodes[2]
    refused = cluster.cli("node", "drain", str(third.id))
    expect(refused.returncode == 1 and b"3 replicas" in refused.stderr,
           f"what is missing: {refused}")
    _problem(_post(first, f"/v1/admin/nodes/{third.id}:drain"), 422, "impossible")
    _problem(_post(first, f"/v1/admin/nodes/{third.id}:remove"), 422, "impossible")
    undrained = _post(first, f"/v1/admin/nodes/{fourth.id}:undrain")
    expect(undrained.status == 202, f"an undrain: {undrained}")
    wait_until("it is up again", lambda: _state(first, fourth) == "up", 20)
    done = cluster.cli("node", "drain", str(third.id), "--for", "1m", "--force")
    expect(done.returncode == 0, f"maintenance: {done}")
    wait_until("it leads nothing", lambda: cluster.leads_nothing(third), 30)
    expect(_state(first, third) == "draining", "it keeps its copies")
    done = cluster.cli("node", "undrain", str(third.id))
    expect(done.returncode == 0, f"undrain: {done}")
    wait_until("it is up again", lambda: _state(first, third) == "up", 20)


def test_a_cluster_shrinks_to_one_node(cluster):
    """And a removed node ends by itself; its directory does not come back."""
    cluster.of(3, 2)
    first, second, third = cluster.nodes
    for i in range(20):
        first.call("PUT", kv(f"k{i}"), b"v")
    cluster.cli("rebalance", "set", "replicas", "1")
    for leaves in (first, third):  # the first of all nodes, too
        done = cluster.cli("node", "drain", str(leaves.id))
        expect(done.returncode == 0, f"a drain: {done}")
        wait_until("it is drained", lambda n=leaves: _state(second, n) == "drained", 60)
        done = cluster.cli("node", "remove", str(leaves.id))
        expect(done.returncode == 0, f"a removal: {done}")
        expect(leaves.ended() == 0, f"a removed node ends: {leaves.log()}")
        expect("was removed from its cluster" in leaves.log(), f"and says why: {leaves.log()}")
    for i in range(20):
        answer = second.call("GET", kv(f"k{i}"))
        expect(answer.status == 200 and answer.body == b"v", f"everything is there: {answer}")
    refused = cluster.cli("node", "drain", str(second.id))
    expect(refused.returncode == 1, f"the last one stays: {refused}")
    third.spawn()
    expect(third.ended() == 1, f"it does not come back: {third.log()}")
