"""Disks that really fill: small file systems in a private mount namespace. Needs root."""
import itertools
import os

from harness import expect, wait_until
from load import kv
from machines import take_all_space
from volumes import small_disks

GROUP = "hurt"
_VALUE = os.urandom(500_000)
_numbers = itertools.count()


def _put(node, key):
    return node.call("PUT", kv(key) + "?timeout=20s", _VALUE, timeout=25)


def _expect_refused(answer):
    expect(answer.status == 507, f"a put on a full disk: {answer}")
    problem = answer.json()
    expect((problem["code"], problem["outcome"]) == ("no_space", "not_applied"), f"{problem}")


def fill(node):
    """Puts values until one is refused. Returns the keys that were stored."""
    keys = []
    for _ in range(1000):
        key = f"fill{next(_numbers)}"
        answer = _put(node, key)
        if answer.status == 201:
            keys.append(key)
        elif answer.status != 504:  # an attempt before the refusal may have got no response
            break
    _expect_refused(answer)
    refused = node.call("GET", kv(key) + "?timeout=20s", timeout=25)
    expect(refused.status == 404, f"the refused key: {refused}")
    return keys


def expect_stored(node, keys):
    for key in keys:
        answer = node.call("GET", kv(key) + "?timeout=20s", timeout=25)
        expect(answer.body == _VALUE, f"GET {key}: status {answer.status}")


def delete(node, keys):
    for key in keys:
        answer = node.call("DELETE", kv(key) + "?timeout=20s", timeout=25)
        expect(answer.status == 204, f"DELETE {key}: {answer}")


def await_writes(node):
    wait_until("writes resume", lambda: _put(node, "resumed").status in (200, 201), 60)


def _alarms(node):
    return node.get_json("/v1/admin/cluster")["alarms"]


def _says_full(node):
    metrics = node.call("GET", "/metrics").body.decode().splitlines()
    return (any("is full" in alarm["reason"] for alarm in _alarms(node)) and
            any(line.startswith("decree_disk_full{") and line.endswith(" 1") for line in metrics))


def _cli_says_full(cluster):
    done = cluster.cli("--timeout", "20s", "put", "a", "b")
    return done.returncode == 1 and b"no_space: the disk of node 1 is full" in done.stderr


def test_three_nodes_fill_together_and_deletes_make_room(cluster):
    with small_disks(cluster, "48m"):
        nodes = cluster.of(3, 4)
        keys = fill(nodes[0])
        expect(len(keys) > 30, f"only {len(keys)} values fitted")
        expect_stored(nodes[1], keys)
        delete(nodes[2], keys[10:])
        await_writes(nodes[1])
        expect_stored(nodes[0], keys[:10])
        expect(all(node.alive() for node in nodes), "a node has ended")


def test_a_node_serves_and_restarts_after_another_program_took_the_last_byte(cluster):
    with small_disks(cluster, "96m"):
        node = cluster.first(shards=4)
        keys = [f"k{i}" for i in range(12)]
        for key in keys:
            expect(_put(node, key).status == 201, f"PUT {key}")
        with open(os.path.join(node.disk, "filler"), "wb") as filler:
            take_all_space(filler)

        def when_full(check):  # the node may free some of its log, and take more for a while
            return lambda: (keys.extend(fill(node)), check())[1]
        wait_until("the alarm and the metric", when_full(lambda: _says_full(node)), 60)
        node.kill()
        with open(os.path.join(node.disk, "filler2"), "wb") as filler:
            take_all_space(filler)
        node.start()
        expect_stored(node, keys)
        delete(node, [keys.pop(0)])
        wait_until("decree put says why", when_full(lambda: _cli_says_full(cluster)), 60)
        os.unlink(os.path.join(node.disk, "filler"))
        await_writes(node)
        wait_until("the alarm ends", lambda: not _alarms(node), 20)
