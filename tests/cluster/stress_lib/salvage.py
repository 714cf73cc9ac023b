"""A step that damages files of a single node, and recovers it with `decreed --recover`."""
import os
import re
import shutil
import signal
import subprocess
from pathlib import Path

from harness import expect
from load import kv
from stress_lib import checks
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
            "how": rng.choice(("empty", "cut", "flip", "remove"))}


def _damage(rng, database, file, how):
    if file == "directory":
        shutil.rmtree(database)
        return
    candidates = sorted(database.glob(_FILE_PATTERNS[file]))
    if candidates:
        _damage_file(rng, rng.choice(candidates), how)


def _damage_disk(rng, disk, part, how):
    if part == "FAILED":
        (disk / part).touch()
    elif part == "IDENTITY":
        _damage_file(rng, disk / part, how)
    elif how == "remove":  # the removal of only the newest segment cannot be detected
        shutil.rmtree(disk / part)
    else:  # nor can a flipped bit in the last write, which looks torn
        _damage_file(rng, rng.choice(sorted(disk.glob("log/*.log"))), how.replace("flip", "cut"))


def _damage_file(rng, chosen, how):
    data = bytearray(chosen.read_bytes())
    chosen.unlink()  # an earlier recovery may keep another link to it
    if how == "flip" and data:
        data[rng.randrange(len(data))] ^= 1
    if how != "remove":
        chosen.write_bytes({"empty": b"", "cut": data[:len(data) // 2], "flip": data}[how])


def _recover(node):
    done = subprocess.run([*node.command(), "--recover", "all", "--accept-loss"], text=True,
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
    for key in found.keys() & changed:
        store.request("DELETE", kv(key), statuses=(204, 404))
    # A key that is about to expire may be missing for either reason.
    life.history = History(life.model.only(found.keys() - changed))


def salvage(life, rng, kill, also, file, how, disk=None):
    store, (node,), kinds = life.store, life.store.members, life.readers.kinds
    life.replace_readers((), rng)
    with store.stopping([node]):
        node.process.send_signal(signal.SIGKILL if kill else signal.SIGTERM)
        node.ended(DEADLINE_S)
        disks = [Path(node.folder), *Path(store.folder).glob(f"node{node.number}-disk*")]
        replicas = sorted(rows for disk in disks for rows in (disk / "rows").iterdir())
        shards = [rows for rows in replicas if not rows.name.startswith(_PLACEMENT)]
        others = {None: [], "meta": [rng.choice(disks) / "meta"],
                  "placement": [rows for rows in replicas if rows not in shards]}[also]
        if disk:
            _damage_disk(rng, rng.choice(disks), disk, how)
            others = []  # with these, too little may be left to identify the node
        count = rng.choice((0, 0, 1) if disk else (1, len(shards)))
        for database in rng.sample(shards, count) + others:
            _damage(rng, database, file, how)
        report = _recover(node)
        life.note(report)
        node.start(DEADLINE_S)
    _follow_loss(life, rng, report)
    life.open_session()
    life.replace_readers(kinds, rng)
