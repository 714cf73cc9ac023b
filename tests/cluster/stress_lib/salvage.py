"""A step that damages files of a single node, and recovers it with `decreed --recover`."""
import os
import re
import shutil
import subprocess

from harness import expect
from load import kv
from stress_lib import checks, damaged_node, harms, writes
from stress_lib.model import History, differences
from stress_lib.store import DEADLINE_S

_PLACEMENT = f"{2**32 - 1}-"
_FILE_PATTERNS = {"table": "*.sst", "blob": "*.blob", "manifest": "MANIFEST-*",
                  "current": "CURRENT"}
_SAMPLED_KEYS = 50


def draw_salvage(planner):
    rng = planner.rng
    if planner.nodes > 1 or not planner.take("salvage", 2):
        return None
    return {"kill": rng.random() < 0.3, "also": rng.choice((None, None, "meta", "placement")),
            "disk": rng.choice((None, None, "log", "log", "IDENTITY", "FAILED")),
            "file": rng.choice(("directory", *_FILE_PATTERNS)),
            "how": rng.choice(("zero", "cut", "flip", "remove"))}


def _damage(rng, database, file, how):
    if file == "directory":
        shutil.rmtree(database)
        return
    candidates = sorted(database.glob(_FILE_PATTERNS[file]))
    if candidates:
        harms.harm(rng, rng.choice(candidates), how)


def _damage_disk(rng, disk, part, how):
    if part == "FAILED":
        (disk / part).touch()
    elif part == "IDENTITY":
        harms.harm(rng, disk / part, how)
    elif how == "remove" and rng.random() < 0.5:
        shutil.rmtree(disk / part)
    else:
        harms.harm(rng, rng.choice(sorted(disk.glob("log/*.log"))), how)


def _recover(node):
    command = [node.cluster.program("decreed"), *node.command()[1:]]  # also for an embedded node
    done = subprocess.run([*command, "--recover", "all", "--accept-loss"], text=True,
                          capture_output=True, env={**os.environ, **node.environment},
                          stdin=subprocess.DEVNULL, timeout=DEADLINE_S, check=False)
    expect(done.returncode == 0 or "nothing to recover" in done.stderr, f"the recovery: {done}")
    return done.stdout


def _follow_loss(life, rng, report):
    """Only the shards that the report names may differ from the model."""
    store = life.store
    (found, _), models, when = life.history.observe(lambda: checks.export(store, "", ()))
    wrong = differences(found, models, when)
    expect(wrong.keys() <= {"missing"} or "recent writes" in report, f"{list(wrong)}:\n{report}")
    changed = sorted(key for keys in wrong.values() for key in keys)
    named = re.findall(r"shard (\d+) (?:loses|keeps)", report)
    for key in rng.sample(changed, min(len(changed), _SAMPLED_KEYS)):
        shard = store.request("GET", kv(key), statuses=(200, 404)).headers["Decree-Shard"]
        expect(shard in named, f"{key!r} of shard {shard} is lost after:\n{report}")
    # A failed write may have been applied in part, and an absent key may have expired.
    kept = {key for key in found.keys() - changed if found[key] == life.model.values.get(key)}
    life.history = History(life.model.only(found.keys() & life.model.values.keys()))
    life.open_session()
    writes.delete_keys(life, sorted(found.keys() - kept))


def recover(life, rng, kill=False, while_stopped=lambda: None):
    """Recovers the only node, and takes from the model what the report says is lost."""
    store, (node,), kinds = life.store, life.store.members, life.readers.kinds
    life.replace_readers((), rng)
    with store.disturbed():
        damaged_node.stop(store, node, kill)
        while_stopped()
        report = _recover(node)
        life.note(report)
        store.damages = []  # the recovery has read every file
        damaged_node.start(store, node)
    _follow_loss(life, rng, report)
    life.replace_readers(kinds, rng)


def salvage(life, rng, kill, also, file, how, disk=None):
    def damage_files():
        disks = life.store.disks_of(life.store.members[0])
        replicas = sorted(rows for each in disks for rows in (each / "rows").iterdir())
        shards = [rows for rows in replicas if not rows.name.startswith(_PLACEMENT)]
        others = {None: [], "meta": [rng.choice(disks) / "meta"],
                  "placement": [rows for rows in replicas if rows not in shards]}[also]
        if disk:
            _damage_disk(rng, rng.choice(disks), disk, how)
            others = []  # with these, too little may be left to identify the node
        count = rng.choice((0, 0, 1) if disk else (1, len(shards)))
        for database in rng.sample(shards, count) + others:
            _damage(rng, database, file, how)
    recover(life, rng, kill, damage_files)
