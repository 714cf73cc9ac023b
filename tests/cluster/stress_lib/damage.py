"""A step that damages any files of one data directory, and then goes on using the store.

If other nodes can replace the files, every request must succeed and the node must become whole.
Otherwise a request may fail with an error that names a damaged file. No answer may be wrong."""
import contextlib
import json
import time

from stress_lib import checks, damaged_node, data, harms, locations, operations, salvage, writes
from stress_lib.store import DamageReported, LifeEnded

_MAX_STEPS = 3
_IDLE_S = 13  # a database closes 10 to 12 s after its last write
_STUCK_MOVE_S = 3  # a move of a damaged only copy need not end
_PLACEMENT = str(2**32 - 1)
# A busy machine or a restart causes these.
_TIMING_ALARMS = ("disk_slow", "link_slow", "node_slow", "node_unsteady")
# After a restart, every database is as idle as after a wait.
_STATES = {"running": 4, "restarted": 7, "idle": 0.5, "stopped": 1.5, "killed": 1.5}
# action: (its probability, the feature that doubles it)
_ACTIONS = {"write": (0.9, None), "compact": (0.1, "compactions"),
            "restart": (0.1, "stops"), "kill": (0.1, "kills"), "move": (0.3, "drains"),
            "backup": (0.15, "backups"), "full_backup": (0.05, "backups"),
            "upload": (0.15, "locations")}


def _draw_keys(planner):
    """Mostly enough to open the database of each shard."""
    shards = 1 if planner.shape.shards == "auto" else planner.shape.shards
    count = planner.rng.choices((20, 200 * shards), (1, 8))[0]
    return planner.keys_to_write(count, data.SPREAD_FAMILIES)


def draw_damage(planner):
    rng, shape = planner.rng, planner.shape
    if not planner.take("damage", _MAX_STEPS):
        return None
    # Damage outside rows/ often ends a life, so it mostly comes last.
    rows = rng.random() < (0.85 if planner.take("early damage", _MAX_STEPS - 1) else 0.4)
    state = rng.choices(tuple(_STATES), _STATES.values())[0]
    then = [action for action, (chance, feature) in _ACTIONS.items()
            if rng.random() < chance * (2 if feature in planner.features else 1)]
    rng.shuffle(then)
    # Idle time is costly. It matters most for rows that are open for writing, which then close.
    if state == "idle" and not planner.take("long idle", 1):
        state = "restarted"
    if rng.random() < (0.7 if rows and state == "running" else 0.04):
        if planner.take("long idle", 1):
            then.insert(rng.choice((0, rng.randint(0, len(then)))), "idle")
    if "move" in then and planner.nodes <= shape.replicas and shape.disks == 1:
        if planner.nodes < operations.MAX_NODES and rng.random() < 0.5:
            then.insert(then.index("move"), "join")
            planner.nodes += 1
        else:
            then.remove("move")
    return {"rows": rows, "state": state, "then": tuple(then),
            "keys_before": _draw_keys(planner), "keys_after": _draw_keys(planner)}


class Incident:
    """What happens to one data directory. The public methods without arguments are the actions."""

    def __init__(self, life, rng, node, disk, keys):
        self.life, self.store, self.rng = life, life.store, rng
        self.node, self.disk = node, disk
        self.reported = False  # a request has failed because of damage to an only copy
        self._keys = keys

    def idle(self):
        with self.life.undisturbed_by_reads(self.rng):
            time.sleep(_IDLE_S)

    def write(self):
        _write(self.life, self.rng, self._keys)

    def start(self):
        damaged_node.start(self.store, self.node)

    def restart(self):
        damaged_node.stop(self.store, self.node, kill=False)
        self.start()

    def kill(self):
        damaged_node.stop(self.store, self.node, kill=True)
        self.start()

    def join(self):
        self.store.add_node()

    def move(self):
        """One replica of the node goes to another node or disk. A refusal is no failure."""
        store, source = self.store, self.node.id
        moves = []
        for shard in store.admin("shards")["shards"]:
            disks = {replica["node"]: replica["disk"] for replica in shard["replicas"]}
            if source in disks:
                move = {"shard": shard["id"], "from": source}
                moves += [{**move, "to": each.id} for each in store.members if each.id not in disks]
                moves += [{**move, "to": source, "from_disk": disks[source], "to_disk": disk["id"]}
                          for disk in operations.facts_of(store, source)["disks"]
                          if disk["id"] != disks[source]]
        if moves:
            answer = store.request("POST", "/v1/admin/moves", json.dumps(self.rng.choice(moves)),
                                   statuses=(202, 409, 422))
            self.life.note(f"({answer})")
        deadline = time.monotonic() + _STUCK_MOVE_S
        store.wait("the moves end", lambda: time.monotonic() > deadline or
                   not store.admin("cluster")["moves_active"])

    def backup(self):
        operations.backup(self.life, self.rng)

    def full_backup(self):
        operations.backup(self.life, self.rng, full=True)

    def upload(self):
        locations.upload(self.life, self.rng)

    def compact(self):
        operations.compact(self.life, self.rng)

    def read(self):
        """Only a leader answers, so the node first gets the lead where it can."""
        for shard in self.store.admin("shards")["shards"] if len(self.store.members) > 1 else ():
            if shard["leader"] != self.node.id and any(
                    (replica["node"], replica["role"]) == (self.node.id, "voter")
                    for replica in shard["replicas"]):
                self.store.request("POST", f"/v1/admin/shards/{shard['id']}:transfer-leader",
                                   json.dumps({"to": self.node.id}), timeout="1s",
                                   statuses=(200, 202, 409, 422, 503, 504))
        if self.store.has_damaged_only_copy():
            self._read_single_keys()
        operations.verify(self.life, self.rng)

    def _read_single_keys(self):
        """One shard's error fails every scan, and would hide another shard's wrong answer."""
        errors = 0
        for key in checks.sample_keys(self.rng, self.life.model, 30):
            try:
                checks.check_gets(self.store, self.life.history, [key])
            except DamageReported:  # each may take a whole timeout
                self.reported, errors = True, errors + 1
                if errors == 3:
                    return

    def await_repair(self):
        """The check also makes the node find what no request has met."""
        left = None

        def is_whole():
            nonlocal left
            damaged_node.replace_retired_disk(self.life, self.node, self.disk)
            self.store.raise_if_disk_retired()
            if left := checks.compare_replicas(self.store):
                return False
            facts = self.store.admin("cluster")
            left = [alarm for alarm in facts["alarms"] if alarm.get("kind") not in _TIMING_ALARMS]
            left += [name for name in ("shards_under_replicated", "shards_missing_copies")
                     if facts[name]]
            return not left
        self.store.wait(lambda: f"node {self.node.number} is whole: {left}", is_whole)

    def attempt(self, action):
        if self.reported and not self.node.alive() and action not in (self.restart, self.kill):
            return
        self.life.note(f"  {action.__name__}")
        try:
            action()
            damaged_node.replace_retired_disk(self.life, self.node, self.disk)
        except DamageReported as error:
            self.life.note(f"({error})")
            self.reported = True

    def _is_redundant(self, directory, groups):
        """Rows are copied from any other replica. A new disk needs a majority of the others."""
        parts = directory.relative_to(self.disk).parts
        if parts[:1] == ("rows",) and len(parts) > 1:
            return len(groups.get(parts[1].partition("-")[0], ())) > 1
        return all(sum(replica["role"] == "voter" for replica in replicas) >= 3
                   for replicas in groups.values())

    def damage_files(self, rows, copies, groups):
        """Either in most replicas, or in one other directory. Together, the log and the files that
        describe it could be rolled back to a state that nothing can tell from a true one."""
        rng, found = self.rng, harms.files_by_directory(self.disk)
        replicas = [each for each in found if each.parent == self.disk / "rows"]
        if rows and replicas:
            chosen = [each for each in replicas
                      if rng.random() < (0.3 if each.name.startswith(_PLACEMENT) else 0.9)]
            chosen = chosen or [rng.choice(replicas)]
        else:
            others = [each for each in found if each not in replicas]
            # A recovery leaves many directories, which must not crowd out the few at the top.
            weights = [1 if self.disk in (each, each.parent) else 0.02 for each in others]
            chosen = rng.choices(others, weights)
        for directory in chosen:
            for path in harms.choose_files(rng, found[directory], rng.choices((1, 2), (5, 1))[0]):
                with contextlib.suppress(FileNotFoundError):  # the node has just deleted it
                    how = harms.choose_harm(rng, path, copies.get(path))
                    self.store.damages.append(harms.Damage(
                        self.node, self.disk, path, how, self._is_redundant(directory, groups)))
                    self.life.note(f"({harms.harm(rng, path, how, copies.get(path))})")


def _replicas_by_group(store):
    groups = {str(shard["id"]): shard["replicas"] for shard in store.admin("shards")["shards"]}
    return {**groups, _PLACEMENT: store.admin("shards/placement")["replicas"]}


def _await_copies(store):
    """A learner that has not caught up could not stand in for the damaged replica."""
    def has_all_copies():
        facts = store.admin("cluster")
        return not (facts["shards_missing_copies"] or facts["moves_active"])
    store.await_health()
    store.wait("every shard has its copies", has_all_copies)
    checks.check_replicas(store)


def _write(life, rng, keys):
    writes.sorted_batches(life, rng, keys, (800, 1200), rng.choice((63, 63, 512)))
    writes.deletes(life, rng, keys._replace(count=5), ascending=True)


def _change_files(life, rng, rows, keys):
    """Writes and flushes. Returns a node, one of its disks, and what the files held before."""
    store = life.store
    if rng.random() < 0.2:  # so that small shards and the placement group have files too
        operations.compact(life, rng)
    disks = [(node, disk) for node in store.members for disk in store.disks_of(node)]
    disks = disks if rows else [rng.choice(disks)]
    copies = [harms.read_copies(disk / "rows" if rows else disk) for _, disk in disks]
    _write(life, rng, keys)
    # A backup adds a table to each replica that it reads, and a compaction replaces all tables.
    flush = rng.choices(("backup", "compact", None), (8, 1.5, 0.5) if rows else (1, 1, 2))[0]
    if flush == "backup":
        store.run("backup", life.new_path("flush"))
    elif flush:
        operations.compact(life, rng)
    # Until a flush, a replica may have no file at all.
    weights = [0.1 + len(set(disk.glob("rows/*/*")) - older.keys())
               for (_, disk), older in zip(disks, copies)]
    (node, disk), older = rng.choices(list(zip(disks, copies)), weights)[0]
    return node, disk, older


def _cause(incident, rows, state, copies):
    life, store, node, rng = incident.life, incident.store, incident.node, incident.rng
    if state == "restarted":
        incident.restart()
    _await_copies(store)
    groups = _replicas_by_group(store)
    kinds = life.readers.kinds
    life.replace_readers((), rng)  # so that no request with a long timeout is under way
    if state == "idle":
        incident.idle()
    elif state in ("stopped", "killed"):
        damaged_node.stop(store, node, kill=state == "killed")
    incident.damage_files(rows, copies, groups)
    life.replace_readers(kinds, rng)


def damage(life, rng, rows, state, then, keys_before, keys_after):
    store = life.store
    node, disk, copies = _change_files(life, rng, rows, keys_before)
    incident = Incident(life, rng, node, disk, keys_after)
    with store.disturbed():
        _cause(incident, rows, state, copies)
        if state in ("stopped", "killed"):
            incident.attempt(incident.start)
        for action in then:
            if rng.random() < 0.25:
                incident.attempt(incident.read)
            incident.attempt(getattr(incident, action))
        # These bring out what open files and caches have hidden so far.
        last = [incident.compact, incident.restart]
        incident.attempt(incident.read)
        for action in last if rng.random() < 0.75 else last[::-1]:
            if action == incident.restart and rng.random() < 0.4:  # a repair must not need it
                incident.attempt(incident.await_repair)
            incident.attempt(action)
            incident.attempt(incident.read)
        incident.attempt(incident.await_repair)
        # Only a copy of a whole file shows damage to a part that no read needs.
        if not incident.reported and any(
                not each.is_redundant and each.path.exists() for each in store.damages):
            incident.attempt(incident.full_backup)
    if incident.reported:
        if len(store.members) > 1 or "join" in then:
            raise LifeEnded("an only copy is damaged")
        salvage.recover(life, rng)
        incident.await_repair()
    # Damage to a part of a table that no read needs may still be found and repaired later.
    store.damages = [each for each in store.damages if each.is_redundant and each.area == "rows"]
