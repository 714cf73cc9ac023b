"""Checks that a cluster has recovered from the loss of a node."""
import threading
import time

from harness import expect
from load import kv


def expect_every_shard_writes(cluster, keys):
    """A write to each shard, sent right after the kill to a survivor, is acknowledged. How long it
    took is told, not judged: it is under 2 s where the machine has nothing else to do."""
    answers = {}
    survivors = cluster.live()

    def write(index, key):
        started = time.monotonic()
        answer = survivors[index % len(survivors)].call("PUT", kv(key) + "?timeout=15s",
                                                        b"after the kill", timeout=20)
        answers[key] = (answer.status, time.monotonic() - started, answer.body[:100])

    threads = [threading.Thread(target=write, args=pair) for pair in enumerate(keys)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    for key in keys:
        status, seconds, body = answers.get(key, (None, 0, b"no answer"))
        expect(status in (200, 201), f"write after the kill: {status} after {seconds:.2f} s {body}")
    print(f"longest write after the kill: {max(took for _, took, _ in answers.values()):.2f} s")


def has_caught_up(cluster, node):
    applied = {}
    for shard in cluster.shards():
        slots = {r["node"]: r["applied"] or 0 for r in shard["replicas"]}
        applied[shard["id"]] = slots.get(node.id, 0) + 500 >= max(slots.values())
    return all(applied.values())
