"""Steps that back up to the one location of a life, and that restore a prefix into its store."""
import datetime
import json
import math
import os
import signal
import time
import urllib.parse

from harness import expect
from stress_lib import operations, writes

_MAX_UPLOADS = 8


class Location:
    """A file:// location. That of every third seed is encrypted."""

    def __init__(self, folder, seed):
        self.url = "file://" + urllib.parse.quote(os.path.join(folder, "location"))
        self.backups = []  # of operations.Backup, the oldest first
        self.owner = None  # the store that made the last one
        self.claimants = set()  # a backup that fails may have claimed the location too
        self._scratch = os.path.join(folder, "scratch")
        if seed % 3 == 0:
            key_file = os.path.join(folder, "location.key")
            with open(key_file, "wb") as file:
                file.write(os.urandom(32))
            self.url += "?key_file=" + urllib.parse.quote(key_file)

    def add(self, store, time_ms, history):
        moment = datetime.datetime.fromtimestamp(time_ms // 1000, datetime.timezone.utc)
        at = f"{moment:%Y-%m-%dT%H:%M:%S}.{time_ms % 1000:03}Z"
        flags = ("--scratch", self._scratch, "--at", at)
        self.backups.append(operations.Backup(self.url, history.model, flags, history.unsettled))
        self.owner = store

    def newest(self):
        """Without --at."""
        return self.backups[-1]._replace(flags=("--scratch", self._scratch))


def draw_upload(planner):
    if not planner.take("upload", _MAX_UPLOADS):
        return None
    return {"full": planner.rng.random() < 0.1, "interrupted": planner.rng.random() < 0.2}


def upload(life, rng, full=False, interrupted=False):
    store, location = life.store, life.location
    command = ["-o", "json", "backup", location.url, *(["--full"] if full else [])]
    location.claimants.add(store)
    if location.owner is not store and len(location.claimants) > 1:
        command.append("--take-over")
    if interrupted:
        stop = rng.choice((signal.SIGINT, signal.SIGKILL))
        store.run_once(*command, interrupt=(rng.uniform(0.02, 0.3), stop))
    report = json.loads(store.run(*command).stdout)
    expect(report["base"] or full or location.owner is not store,
           f"a backup did not build on the previous one: {report}")
    location.add(store, int(report["time"]), life.history)


def restore(life, rng, shape, interrupted):
    upload(life, rng)
    operations.replace_store(life, rng, life.location.newest(), shape, interrupted)


def check_backups(life, rng):
    """Restores the newest backup and an earlier one."""
    backups = life.location.backups
    if backups:
        life.note("verify and restore the location's newest backup")
        operations.check_backup(life, rng, life.location.newest())
    if len(backups) > 1:
        number = rng.randrange(len(backups) - 1)
        life.note(f"verify and restore backup {number + 1} of the location's {len(backups)}")
        operations.check_backup(life, rng, backups[number])


def draw_prefix_restore(planner):
    rng = planner.rng
    deleted = planner.written_keys(rng.choice((1, 30, 1000)))
    changed = deleted._replace(first=deleted.first + deleted.count // 2, count=rng.choice((1, 20)))
    key = deleted.all()[0]
    return {"deleted": deleted, "changed": changed, "overwrite": rng.random() < 0.5,
            "prefix": rng.choice((key[:1], deleted.family, deleted.family, key[:-2], key))}


def prefix_restore(life, rng, deleted, changed, prefix, overwrite):
    """Deletes and changes keys by mistake, and restores a prefix from any earlier backup."""
    if all(each.unsettled for each in life.location.backups):
        upload(life, rng)
    writes.deletes(life, rng, deleted, ascending=True)
    writes.puts(life, rng, changed, (20, 200))
    known = [each for each in life.location.backups + life.backups if not each.unsettled]
    taken = rng.choice(known)
    saved = taken.model.within(prefix)
    values = life.existing(saved.values, saved)
    if not overwrite:
        values = {key: values[key] for key in values.keys() - life.existing(values).keys()}
    restored = saved.only(values).restored(math.inf)
    began = time.monotonic()
    with life.history.writing(life.model.merged(restored)):
        life.store.run("restore", *taken.arguments(), "--prefix", prefix,
                       *(["--overwrite"] if overwrite else []))
        for key, expiry in restored.expiries.items():
            expiry.latest = saved.expiries[key].latest + time.monotonic() - began
