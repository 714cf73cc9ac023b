"""A step that deploys a copy of the store again and again, each time with empty disks."""
import time

from harness import expect
from load import kv
from stress_lib import checks
from stress_lib.model import History
from stress_lib.store import DEADLINE_S, Shape, Store

_DEPLOYS = 3
_LATE_PUTS = 4


def draw_redeploy(planner):
    if not planner.take("redeploy", 1):
        return None
    rng = planner.rng
    return {"deploys": [{"nodes": rng.choice((1, 1, 3, 5)), "shards": rng.choice((1, 2, 8)),
                         "follows_stops_in_turn": rng.random() < 0.5,
                         "overlaps": rng.random() < 0.4, "crashes": rng.choice((0, 0, 1, 3))}
                        for _ in range(_DEPLOYS)]}


def _start(life, url, nodes, shards):
    shape = Shape(nodes=nodes, founded_together=nodes > 1, shards=shards, replicas=min(nodes, 3))
    store = Store(life.build, life.new_path("store"), shape, with_faults=False)
    store.outfit = lambda node: node.flags.extend(("--backup-to", url, "--restore-if-new"))
    life.stores.append(store)
    store.found()
    return store


def _crash(store, rng):
    """Most likely during the restore."""
    time.sleep(rng.uniform(0, 0.3))
    nodes = rng.sample(store.members, rng.randint(1, len(store.members)))
    with store.stopping(nodes):
        for node in nodes:
            node.kill()
        for node in nodes:
            store.spawn(node)
        for node in nodes:
            node.await_ports(DEADLINE_S)


def _stop(store, rng, in_turn):
    """Returns the keys that it put between two stops, and whether each was acknowledged."""
    store.await_health()
    nodes, late = rng.sample(store.members, len(store.members)), {}
    with store.stopping(nodes):
        for group in [[node] for node in nodes] if in_turn else [nodes]:
            for node in group:
                node.process.terminate()
            for node in group:
                expect(node.ended(DEADLINE_S) == 0,
                       f"the stop of node {node.number} failed: {node.log()}")
            for _ in range(_LATE_PUTS if nodes[-1].alive() else 0):
                key = f"redeploy/late/{len(late)}"
                late[key] = nodes[-1].call("PUT", kv(key) + "?timeout=200ms", b"").status < 300
    store.close()
    return late


def _check_and_delete(store, late):
    """The model lacks these keys, because some have an unknown outcome."""
    for key, acknowledged in late.items():
        found = store.request("GET", kv(key), statuses=(200, 404)).status == 200
        expect(found or not acknowledged, f"{key} was acknowledged between two stops, and is lost")
        store.request("DELETE", kv(key), statuses=(200, 204, 404))


def _write(store, history, rng):
    values = {f"redeploy/{rng.randrange(8)}": str(rng.random()) for _ in range(rng.randrange(3))}
    with history.writing(history.model.put(values)):
        for key, value in values.items():
            store.request("PUT", kv(key), value.encode(), statuses=(200, 201))


def redeploy(life, rng, deploys):
    """After a clean stop, the next deploy has every acknowledged write."""
    url = "file://" + life.new_path("location")
    history, store = History(life.model, *life.history.unsettled), None
    life.store.run("backup", url)
    for deploy in deploys:
        began, late = time.monotonic(), {}
        if store and not deploy["overlaps"]:
            late = _stop(store, rng, deploy["follows_stops_in_turn"])
        successor = _start(life, url, deploy["nodes"], deploy["shards"])
        if store and deploy["overlaps"]:
            _write(store, history, rng)
            late = _stop(store, rng, deploy["follows_stops_in_turn"])
        store = successor
        for _ in range(deploy["crashes"]):
            _crash(store, rng)
        store.wait("the restore ends", lambda nodes=store.members: all(
            node.call("GET", "/readyz").status == 200 for node in nodes))
        _check_and_delete(store, late)
        seconds = time.monotonic() - began
        history = History(*(each.restored(seconds) for each in (history.model, *history.unsettled)))
        checks.check_store(store, history, rng)
        _write(store, history, rng)
    store.close()
