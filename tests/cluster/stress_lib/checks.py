"""Reads a store in each way, and compares the answers with the model."""
import collections
import json
import time
import urllib.parse

from harness import Failure, expect
from load import kv
from stress_lib.model import count_bounds, describe, differences, wrong_expiries
from stress_lib.store import TIMEOUT

# `taken` is an Interval. `requested` is of time.monotonic.
Snapshot = collections.namedtuple("Snapshot", "id prefix model taken requested")


class SnapshotEnded(Exception):
    """A read got 410."""


def expect_rows(what, found, models, when, expires_at=None):
    """`expires_at` is None if the read does not tell expiry times."""
    wrong = differences(found, models, when)
    if not wrong and expires_at is not None and len(models) == 1:
        if keys := wrong_expiries(found, expires_at, models[0]):
            wrong = {"with a wrong expiry": keys}
    if wrong:
        raise Failure(f"{what}: {describe(wrong, found, models[-1])}")


def expect_count(what, count, models, when):
    lowest, highest = count_bounds(models, when)
    expect(lowest <= count <= highest, f"{what}: counted {count} keys, expected " +
           (str(lowest) if lowest == highest else f"{lowest} to {highest}"))


def timeout_for(store, snapshot):
    """A request waits until its timeout for a node that holds a part and is gone."""
    return "2s" if snapshot and store.was_disturbed_since(snapshot.requested) else TIMEOUT


def _read(store, path, statuses=(200,), snapshot=None, **query):
    query["snapshot"] = snapshot and snapshot.id
    text = urllib.parse.urlencode({name: value for name, value in query.items() if value})
    answer = store.request("GET", f"{path}?{text}" if text else path,
                           statuses=(*statuses, 410) if snapshot else statuses,
                           timeout=timeout_for(store, snapshot))
    if answer.status == 410:
        raise SnapshotEnded(answer.body.decode())
    return answer


def _rows_of(items):
    found = {item["key"]: item["value"] for item in items}
    expect(len(found) == len(items), f"{len(items) - len(found)} keys were returned twice")
    return found, {item["key"]: int(item["expires_at"]) / 1000
                   for item in items if item.get("expires_at")}


def _scan(store, prefix, reverse=False, snapshot=None):
    items, page = [], {"cursor": None, "complete": False}
    while not page["complete"]:
        page = _read(store, "/v1/kv", prefix=prefix, limit=5000, cursor=page["cursor"],
                     reverse=reverse and "true", snapshot=snapshot).json()
        items += page["items"]
    keys = [item["key"] for item in items]
    expect(keys == sorted(keys, reverse=reverse), f"a scan of {prefix!r} is out of order")
    return _rows_of(items)


def _count(store, prefix, snapshot=None):
    return int(_read(store, "/v1/kv", prefix=prefix, count="true",
                     snapshot=snapshot).json()["count"])


def _get(store, keys, snapshot=None):
    answers = {key: _read(store, kv(key), (200, 404), snapshot=snapshot) for key in keys}
    return {key: answer.body.decode() for key, answer in answers.items() if answer.status == 200}


def export(store, prefix, flags):
    done = store.run("export", "--format", "jsonl", *(("--prefix", prefix) if prefix else ()),
                     *flags, "-")
    return _rows_of(json.loads(b"[" + done.stdout.rstrip().replace(b"\n", b",") + b"]"))


def check_export(store, history, prefix="", flags=()):
    (found, expires_at), models, when = history.observe(lambda: export(store, prefix, flags))
    expect_rows(f"export of {prefix!r}", found, [model.within(prefix) for model in models], when,
                expires_at)


def check_scan(store, history, prefix, reverse=False):
    (found, expires_at), models, when = history.observe(lambda: _scan(store, prefix, reverse))
    expect_rows(f"scan of {prefix!r}", found, [model.within(prefix) for model in models], when,
                expires_at)


def check_count(store, history, prefix=""):
    count, models, when = history.observe(lambda: _count(store, prefix))
    expect_count(f"count of {prefix!r}", count, [model.within(prefix) for model in models], when)


def check_gets(store, history, keys):
    found, models, when = history.observe(lambda: _get(store, keys))
    expect_rows("gets", found, [model.only(keys) for model in models], when)


def _has_only_known_damage(store, shard):
    """A replica that names a file which a step has damaged is right to fail the check."""
    digests = {replica["digest"] for replica in shard["replicas"] if replica["digest"]}
    intact = {digest for digest in digests
              if not any(each.is_named_in(digest) for each in store.damages)}
    return intact != digests and len(intact) <= 1


def _judge_check(store, done, began):
    report = json.loads(done.stdout) if done.stdout else {"different": 0, "shards": []}
    compared = [shard for shard in report["shards"] if "replicas" in shard]
    expect(compared == report["shards"] or store.was_disturbed_since(began),
           f"decree check could not check an undisturbed store: {done.stderr.decode()}")
    excused = sum(_has_only_known_damage(store, shard) for shard in compared)
    expect(report["different"] <= excused,
           f"decree check: {done.stderr.decode()}{done.stdout[:3000].decode()}")
    return excused > 0


def check_replicas(store):
    began = time.monotonic()
    store.run("-o", "json", "check", judge=lambda done: _judge_check(store, done, began))


def compare_replicas(store):
    """One attempt of `check_replicas`. Returns why it has to be repeated, or None."""
    began = time.monotonic()
    done = store.run_once("-o", "json", "check", timeout="3s")
    if done.returncode == 0:
        return None
    _judge_check(store, done, began)
    return f"decree check exited with {done.returncode}: {done.stderr.decode()}"


def check_disks(store):
    store.expect_no_failed_file()
    for node in store.admin("nodes")["nodes"]:
        for disk in node["disks"]:
            expect(disk["state"] != "failed", f"node {node['id']} has a failed disk: {disk}")


def sample_keys(rng, model, count):
    return rng.sample(sorted(model.values), min(count, len(model.values)))


def check_snapshot(store, snapshot, rng):
    """False if it has ended, which only a disturbance excuses."""
    what, models = f"the snapshot of {snapshot.prefix!r}", [snapshot.model]
    keys = sample_keys(rng, snapshot.model, 10)
    try:
        found, _ = _scan(store, snapshot.prefix, rng.random() < 0.2, snapshot)
        expect_rows(f"scan in {what}", found, models, snapshot.taken)
        count = _count(store, snapshot.prefix, snapshot)
        expect(count == len(found), f"{what} counts {count} keys, and a scan finds {len(found)}")
        expect_rows(f"gets in {what}", _get(store, keys, snapshot),
                    [snapshot.model.only(keys)], snapshot.taken)
    except SnapshotEnded as ended:
        expect(store.was_disturbed_since(snapshot.requested),
               f"{what} has ended without a disturbance: {ended}")
        return False
    return True


def check_store(store, history, rng):
    """Every key, and the counts."""
    check_export(store, history)
    check_count(store, history)
    keys = sample_keys(rng, history.model, 20)
    check_gets(store, history, keys)
    if keys:
        check_scan(store, history, keys[0][:-3], reverse=rng.random() < 0.5)
        check_count(store, history, keys[0][:-7])
