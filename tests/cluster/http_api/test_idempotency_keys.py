"""Idempotency-Key: who asks again gets the first answer, whatever became of the nodes meanwhile."""
import json

from harness import expect, wait_until
from load import keys_of_every_shard, kv
from scenario import ask_leader


def _put(node, key, value, name, **more):
    return node.call("PUT", kv(key) + "?timeout=15s", value,
                     {"Idempotency-Key": name, **more}, timeout=20)


def _expect_first_answer(node, first, when):
    """The answer of then, and not a second execution."""
    again = _put(node, "k", b"one", "a")
    expect((again.status, again.etag) == (201, first.etag), f"{when}: {again} {again.etag}")
    expect(node.call("GET", kv("k") + "?timeout=15s", timeout=20).body == b"two",
           f"{when}: it ran again")
    other = _put(node, "k", b"three", "a")
    expect(other.status == 422 and other.json()["outcome"] == "not_applied", f"{when}: {other}")


def test_scenario_45_46_a_repeat_gets_the_first_answer_after_a_failover_and_a_move(cluster):
    cluster.of(3, 2)
    node = cluster.nodes[0]
    node.set(rebalance="off", repair="off")
    first = _put(node, "k", b"one", "a")
    expect(first.status == 201 and first.etag, f"the first: {first}")
    failed = _put(node, "none", b"x", "b", **{"If-Match": "*"})
    expect(failed.status == 412, f"a condition: {failed}")
    expect(node.call("PUT", kv("k"), b"two").status == 200, "somebody writes")
    _expect_first_answer(cluster.nodes[1], first, "through another node")

    leader = int(ask_leader(node).headers["Decree-Node"])
    victim = next(n for n in cluster.nodes if n.id == leader)
    victim.kill()
    survivor = cluster.live()[0]
    _expect_first_answer(survivor, first, "after a failover")
    victim.start()
    cluster.wait_healthy()

    fourth = cluster.join()
    shard = int(survivor.call("GET", kv("k")).headers["Decree-Shard"])
    move = {"shard": shard, "from": victim.id, "to": fourth.id}
    started = survivor.call("POST", "/v1/admin/moves", json.dumps(move))
    expect(started.status == 202, f"a move: {started}")
    where = started.headers["Location"]
    wait_until("the move is done", lambda: survivor.get_json(where)["stage"] == "done", 60)

    def leads():
        survivor.call("POST", f"/v1/admin/shards/{shard}:transfer-leader",
                      json.dumps({"to": fourth.id}))
        answer = ask_leader(survivor)
        return answer.headers.get("Decree-Node") == str(fourth.id)
    wait_until("the new replica leads", leads, 60, every=0.5)
    _expect_first_answer(survivor, first, "after a move")
    expect(_put(survivor, "none", b"x", "b", **{"If-Match": "*"}).status == 412, "still 412")


def test_the_key_of_a_batch_is_taken_for_all_shards(cluster):
    node = cluster.first(8)
    names = keys_of_every_shard(node, 8)

    def batch(key, value):
        body = json.dumps({"ops": [{"op": "put", "key": key, "value": value}]})
        return node.call("POST", "/v1/batch", body, {"Idempotency-Key": "a"})
    first = batch(names[0], "1")
    expect(first.status == 200, f"{first}")
    expect(node.call("DELETE", kv(names[0]), headers={"Idempotency-Key": "a"}).status == 204,
           "another method and path")
    again = batch(names[0], "1")
    expect(again.body == first.body, f"{again} {first}")
    expect(node.call("GET", kv(names[0])).status == 404, "it did not run again")
    for name in names:
        expect(batch(name, "2").status == 422, f"another batch, of {name}")
        expect(node.call("GET", kv(name)).status == 404, f"{name} was not written")
