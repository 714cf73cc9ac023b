"""A step that deploys a copy of the store again and again, each time with empty disks."""
import time

from harness import expect
from load import kv
from stress_lib import checks
from stress_lib.model import History
from stress_lib.store import DEADLINE_S, Shape, Store

_DEPLOYS = 3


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


def _write_unless_read_only(store, node, history, key):
    def answer():
        found = node.call("PUT", kv(key) + "?timeout=500ms", b"late")
        return found if found.status < 300 or b"read-only" in found.body else None
    if store.wait("a write between two stops has a known outcome", answer).status < 300:
        with history.writing(history.model.put({key: "late"})):
            pass


def _stop(store, history, rng, in_turn):
    store.await_health()
    nodes = rng.sample(store.members, len(store.members))
    with store.stopping(nodes):
        for group in [[node] for node in nodes] if in_turn else [nodes]:
            for node in group:
                node.process.terminate()
            for node in group:
                expect(node.ended(DEADLINE_S) == 0,
                       f"the stop of node {node.number} failed: {node.log()}")
            if nodes[-1].alive():
                _write_unless_read_only(store, nodes[-1], history, f"redeploy/{rng.random()}")
    store.close()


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
        began = time.monotonic()
        if store and not deploy["overlaps"]:
            _stop(store, history, rng, deploy["follows_stops_in_turn"])
        successor = _start(life, url, deploy["nodes"], deploy["shards"])
        if store and deploy["overlaps"]:
            _write(store, history, rng)
            _stop(store, history, rng, deploy["follows_stops_in_turn"])
        store = successor
        for _ in range(deploy["crashes"]):
            _crash(store, rng)
        store.wait("the restore ends", lambda nodes=store.members: all(
            node.call("GET", "/readyz").status == 200 for node in nodes))
        seconds = time.monotonic() - began
        history = History(*(each.restored(seconds) for each in (history.model, *history.unsettled)))
        checks.check_store(store, history, rng)
        _write(store, history, rng)
    store.close()
