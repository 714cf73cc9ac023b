"""Steps that keep every key as it is: snapshots, backups, compactions, and changes of nodes."""
import collections
import json
import signal
import time
import urllib.parse

from harness import expect
from stress_lib import checks
from stress_lib.model import History
from stress_lib.readers import READERS
from stress_lib.store import DEADLINE_S, Shape

MAX_NODES = 4
_MAX_SNAPSHOTS = 3
_MAX_BACKUPS = 2
_MAX_SPLITS = 3


class Backup(collections.namedtuple("Backup", "source model flags unsettled", defaults=((), ()))):
    """`source` is a directory or a location's URL. `unsettled` is as in History."""

    def arguments(self):
        return (self.source, *self.flags)


def verify(life, rng):
    life.check_snapshots(rng)
    checks.check_store(life.store, life.history, rng)


def draw_readers(planner):
    kinds = ("count", "count", "cached", *READERS)
    return {"kinds": tuple(planner.rng.choices(kinds, k=planner.rng.randint(1, 3)))}


def readers(life, rng, kinds):
    life.replace_readers(kinds, rng)


def draw_snapshot(planner):
    return {"prefix": planner.written_keys(1).family if planner.rng.random() < 0.25 else ""}


def snapshot(life, rng, prefix):
    if len(life.snapshots) == _MAX_SNAPSHOTS:
        release_snapshot(life, rng)
    requested = time.monotonic()
    target = "/v1/snapshots?" + urllib.parse.urlencode({"ttl": "1h", "prefix": prefix})
    answer, (model,), taken = life.history.observe(
        lambda: life.store.request("POST", target, statuses=(201,)))
    life.snapshots.append(
        checks.Snapshot(answer.json()["id"], prefix, model.within(prefix), taken, requested))


def release_snapshot(life, rng):
    if life.snapshots:
        held = life.snapshots.pop(rng.randrange(len(life.snapshots)))
        checks.check_snapshot(life.store, held, rng)
        life.store.request("DELETE", f"/v1/snapshots/{held.id}", statuses=(204,),
                           timeout=checks.timeout_for(life.store, held))


def draw_compact(planner):
    return {"shard": planner.rng.randrange(64)} if planner.rng.random() < 0.15 else {}


def _shard_id(store, index):
    shards = store.admin("shards")["shards"]
    return shards[index % len(shards)]["id"]


def compact(life, _rng, shard=None):
    def only_skipped(done):  # such as a replica that has just moved away
        life.store.raise_if_disk_retired(done.stderr.decode(errors="replace"))
        return done.stdout and json.loads(done.stdout)["replicas_failed"] == 0
    flags = () if shard is None else ("--shard", str(_shard_id(life.store, shard)))
    life.store.run("-o", "json", "compact", *flags, judge=only_skipped)


def draw_idle(planner):
    # A replica compacts itself 2 s after deletes and 10 s after overwrites. A database closes 10
    # to 12 s after its last write.
    return {"seconds": planner.rng.choice((0.3, 3, 3, 13))} if planner.take("idle", 2) else None


def idle(_life, _rng, seconds):
    time.sleep(seconds)


def draw_backup(planner):
    if not planner.take("backup", _MAX_BACKUPS):
        return None
    return {"full": planner.rng.random() < 0.3, "interrupted": planner.rng.random() < 0.2}


def backup(life, rng, full=False, interrupted=False):
    directory = life.new_path("backup")
    command = ("backup", directory, *(("--full",) if full else ()))
    interrupt = (rng.uniform(0.02, 0.3), signal.SIGINT)
    if not interrupted or life.store.run_once(*command, interrupt=interrupt).returncode != 0:
        life.store.run(*command)
    life.backups.append(Backup(directory, life.model, unsettled=life.history.unsettled))


def _restore_into(store, taken, interrupt=None):
    """Returns the history of the restored store."""
    began = time.monotonic()
    store.run("backup", "verify", *taken.arguments())
    command = ("restore", *taken.arguments())
    if not interrupt or store.run_once(*command, interrupt=interrupt).returncode:
        store.run(*command, *(("--resume",) if interrupt else ()), again=("--resume",))
    seconds = time.monotonic() - began
    return History(*(model.restored(seconds) for model in (taken.model, *taken.unsettled)))


def check_backup(life, rng, taken):
    store = life.new_store(Shape(shards=rng.choice((1, 2, 4))))
    checks.check_store(store, _restore_into(store, taken), rng)
    store.close()


def draw_restore(planner):
    if not planner.take("restore", 1):
        return None
    return {"shape": planner.new_shape(), "interrupted": planner.rng.random() < 0.2}


def restore(life, rng, shape, interrupted):
    backup(life, rng)
    replace_store(life, rng, life.backups.pop(), shape, interrupted)


def replace_store(life, rng, taken, shape, interrupted):
    """The life goes on in a new store, which begins with a restore of the old one's backup."""
    kinds = life.readers.kinds
    life.end_store(rng)
    life.begin_store(shape)
    interrupt = (rng.uniform(0.02, 0.5), signal.SIGINT) if interrupted else None
    life.history = _restore_into(life.store, taken, interrupt)
    life.replace_readers(kinds, rng)


def draw_split(planner):
    if not planner.take("split", _MAX_SPLITS):
        return None
    return {"shard": planner.rng.randrange(64), "wait": planner.rng.random() < 0.6}


def split(life, _rng, shard, wait):
    store, last = life.store, None

    def starts():  # it is refused while the shard moves, or a replica is behind
        nonlocal last
        last = store.request("POST", f"/v1/admin/shards/{_shard_id(store, shard)}:split",
                             b'{"during_sweep":true}', statuses=(202, 409, 422))
        return last.status == 202
    store.wait(lambda: f"a split starts: {last}", starts)
    if wait:
        store.await_health()


def draw_join(planner):
    if planner.nodes == MAX_NODES:
        return None
    planner.nodes += 1
    return {"wait": planner.rng.random() < 0.6}


def join(life, _rng, wait):
    life.store.add_node()
    if wait:
        life.store.await_health()


def draw_drain(planner):
    """A drain needs a node to spare, so one may join first."""
    if planner.nodes < planner.shape.replicas:
        return None
    joins, remove = planner.nodes == planner.shape.replicas, planner.rng.random() < 0.5
    planner.nodes += joins - remove
    return {"node": planner.rng.randrange(12), "joins": joins, "remove": remove}


def change_node(store, node_id, action, body=None):
    """A refusal may rest on an old report, such as of a node that was just restarted."""
    last = None

    def is_accepted():
        nonlocal last
        last = store.request("POST", f"/v1/admin/nodes/{node_id}:{action}",
                             body and json.dumps(body).encode(), statuses=(200, 202, 409, 422))
        return last.status < 300
    store.wait(lambda: f"{action} of node {node_id} is accepted: {last}", is_accepted)


def facts_of(store, node_id):
    return next(facts for facts in store.admin("nodes")["nodes"] if facts["id"] == node_id)


def drain(life, _rng, node, joins, remove):
    store, node = life.store, life.store.member(node)
    if joins:
        store.add_node()
    change_node(store, node.id, "drain")
    store.wait(f"node {node.number} is drained",
               lambda: facts_of(store, node.id)["state"] == "drained")
    if not remove:
        change_node(store, node.id, "undrain")
        return
    with store.stopping([node]):
        store.members = [member for member in store.members if member is not node]
        change_node(store, node.id, "remove")
        status = node.ended(DEADLINE_S)  # a program learns of its removal through on_fatal
        expect(status == (1 if store.shape.embedded else 0),
               f"the removed node {node.number} exited with {status}")


def draw_disk_drain(planner):
    if planner.shape.disks == 1:
        return None
    return {"node": planner.rng.randrange(12), "disk": planner.rng.randrange(planner.shape.disks)}


def disk_drain(life, _rng, node, disk):
    store, node = life.store, life.store.member(node)
    body = {"disk": facts_of(store, node.id)["disks"][disk]["id"]}
    change_node(store, node.id, "drain-disk", body)
    store.wait(f"disk {disk} of node {node.number} is drained",
               lambda: facts_of(store, node.id)["disks"][disk]["state"] == "drained")
    change_node(store, node.id, "undrain-disk", body)


def draw_restart(planner):
    rng = planner.rng
    return {"node": rng.choice((None, rng.randrange(12))), "down_s": rng.choice((0, 0, 0.5, 2)),
            "delay_s": rng.choice((None, round(rng.uniform(0, 0.5), 2)))}


def _restart(life, stop_signal, expected_status, node, down_s, delay_s):
    """Restarts one node, or all. With a delay, that happens during the next step."""
    store = life.store
    nodes = store.some_members(node)

    def restart():
        with store.stopping(nodes):
            for each in nodes:
                each.process.send_signal(stop_signal)
            for each in nodes:
                status = each.ended(DEADLINE_S)
                expect(status == expected_status,
                       f"node {each.number} exited with {status} after {stop_signal.name}")
            time.sleep(down_s)
            for each in nodes:
                store.spawn(each)
            for each in nodes:
                each.await_ports(DEADLINE_S)
    life.disturb(restart, delay_s)


def clean_stop(life, _rng, **how):
    _restart(life, signal.SIGTERM, 0, **how)


def kill(life, _rng, **how):
    _restart(life, signal.SIGKILL, -signal.SIGKILL, **how)
