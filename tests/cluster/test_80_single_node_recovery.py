"""`decreed --recover` saves what is intact on a single node with damaged files."""
import collections
import errno
import hashlib
import json
import os
import random
import re
import shutil
import subprocess
import time
from pathlib import Path

from bank_probe import expect_no_transaction_left, prepare
from failing_calls import SHORTAGES, FailingCalls
from harness import Failure, expect, wait_until
from load import kv
from splits import run, split

PLACEMENT = 2**32 - 1


def _empty(file):
    os.truncate(file, 0)


def _cut(file):
    os.truncate(file, file.stat().st_size // 2)


def _flip(file, share=0.4):
    data = bytearray(file.read_bytes())
    data[int(len(data) * share)] ^= 1
    file.write_bytes(data)


def _newest(directory, pattern):
    return max(directory.glob(pattern))


class _Store:
    """A stopped single node. Its log has dropped all slots, unless `trimmed` is false."""

    def __init__(self, cluster, shards, *flags, before_stop=None, trimmed=True):
        self.cluster, self.node = cluster, cluster.first(shards, *flags)
        self.folder = Path(self.node.folder)
        rng = random.Random(1)
        for _ in range(2):  # an older value, in an older file, must never come back
            self.values = {f"k{i:04}": rng.randbytes(5000 if i % 8 == 0 else 150).hex()
                           for i in range(120 * shards)}
            lines = "".join(f"{key}\t{value}\n" for key, value in self.values.items())
            run(cluster, "import", "--format", "tsv", "-", stdin=lines.encode())
            if trimmed:
                self.restart()  # a stop flushes a long log, and drops it
        if before_stop:
            before_stop(self)
            run(cluster, "compact")
        self.shard_of, self.version_of = {}, {}
        for key in self.values:
            answer = self.call("GET", key)
            self.shard_of[key] = int(answer.headers["Decree-Shard"])
            self.version_of[key] = int(answer.etag.strip('"'))
        if trimmed:
            self.restart()
            self.stop()
        else:
            self.node.kill()
        self._saved = cluster.path("saved")
        shutil.copytree(self.folder, self._saved, ignore=shutil.ignore_patterns("RESERVE"))

    def call(self, method, key, body=None):
        return self.node.call(method, kv(key) + "?timeout=30s", body, timeout=35)

    def stop(self):
        expect(self.node.terminate(60) == 0, self.node.log())

    def restart(self):
        self.stop()
        self.node.start()

    def reset(self):
        self.node.kill()
        shutil.rmtree(self.folder)
        shutil.copytree(self._saved, self.folder)

    def rows(self, shard):
        return next(self.folder.parent.glob(f"node1*/rows/{shard}-*"))

    def files(self, *parts):
        return {str(file.relative_to(self.folder)): hashlib.sha256(file.read_bytes()).digest()
                for part in parts for file in (self.folder / part).rglob("*") if file.is_file()}

    def recover(self, *flags, shards="all", status=0):
        done = subprocess.run([*self.node.command(), "--recover", shards, *flags], text=True,
                              capture_output=True, env={**os.environ, **self.node.environment},
                              stdin=subprocess.DEVNULL, timeout=120, check=False)
        expect(status is None or done.returncode == status, f"expected {status}: {done}")
        return done.stdout + done.stderr

    def expect_refusal(self):
        before = self.files("rows")
        self.node.spawn()
        wait_until("the start ends or serves", lambda: not self.node.alive()
                   or os.path.exists(self.node.ports_path), every=0.02)
        expect(not self.node.alive(), "the node serves")
        expect("decreed --recover all" in self.node.log(700), self.node.log())
        left = set(self.files("rows", "damaged").values())
        deleted = {name for name, data in before.items()
                   if name.endswith((".sst", ".blob")) and data not in left}
        expect(not deleted, f"the start has deleted {deleted}")

    def salvage(self, *damaged):
        """A dry run, and then the recovery. `damaged` are the directories that it must keep."""
        before = self.files("rows", "meta", "damaged")
        asked = self.recover()
        expect("Nothing was changed" in asked, asked)
        expect(self.files("rows", "meta", "damaged") == before, "the dry run has changed files")
        report = self.recover("--accept-loss")
        kept = Path(re.search(r"are kept in (\S+)\.\n", report)[1]).relative_to(self.folder)
        expect(asked.startswith((self.folder / kept / "REPORT").read_text()), asked)
        self.node.start()
        prefixes = tuple(f"{directory.relative_to(self.folder)}/" for directory in damaged)
        wanted = {f"{kept}/{name}": data for name, data in before.items()
                  if name.startswith(prefixes)}
        wanted.update({name: data for name, data in before.items() if name.startswith("damaged")})
        expect(wanted.items() <= self.files("damaged").items(), f"not all of {damaged} is kept")
        return report

    def await_decrees(self, count):
        wait_until("the decree log has the losses", lambda: count == sum(
            decree["kind"] == "shard_recovered" and decree["outcome"] == "ok"
            for decree in self.node.get_json("/v1/admin/decrees", 60)["decrees"]), 60)

    def expect_values(self, report):
        """Exactly what the report names is lost. Returns the lost keys."""
        lines = run(self.cluster, "export", "--format", "tsv", "--prefix", "k0", "-").stdout
        found = dict(line.split("\t") for line in lines.decode().splitlines())
        expect(found.items() <= self.values.items(), "a key has a wrong value")
        lost = self.values.keys() - found.keys()
        sizes = collections.Counter(self.shard_of.values())
        named = {int(shard): sizes[int(shard)] if amount == "all" else int(amount)
                 for shard, amount in re.findall(r"shard (\d+) loses (all|\d+) ", report)}
        expect(collections.Counter(self.shard_of[key] for key in lost)
               == +collections.Counter(named),
               f"{len(lost)} keys are lost after:\n{report}")
        for key in {self.shard_of[key]: key for key in lost}.values():
            answer = self.call("PUT", key, self.values[key].encode())
            expect(answer.status == 201, f"put {key}: {answer}")
            expect(int(answer.etag.strip('"')) > max(self.version_of.values()), "an old version")
        run(self.cluster, "check")
        return lost


_DAMAGE = {
    "an empty table": lambda directory: _empty(_newest(directory, "*.sst")),
    "a cut table": lambda directory: _cut(_newest(directory, "*.sst")),
    "a missing table": lambda directory: _newest(directory, "*.sst").unlink(),
    "an empty manifest": lambda directory: _empty(_newest(directory, "MANIFEST-*")),
    "a cut manifest": lambda directory: _cut(_newest(directory, "MANIFEST-*")),
    "a missing directory": shutil.rmtree,
}
_DAMAGED_CURRENT = (_empty, _cut, os.remove)


def test_a_damaged_shard_is_named_and_the_others_serve(cluster):
    store = _Store(cluster, 4)
    for name, damage in _DAMAGE.items():
        store.reset()
        rows = store.rows(2)
        damage(rows)
        try:
            store.expect_refusal()
            report = store.salvage(rows)
            expect("shard 2 loses all its keys" in report and "intact shards: 3" in report, report)
            store.expect_values(report)
        except Failure as failure:
            raise Failure(f"{name}: {failure}") from None
    store.await_decrees(1)


def test_a_damaged_current_file_loses_nothing(cluster):
    store = _Store(cluster, 4)
    for damage in _DAMAGED_CURRENT:
        store.reset()
        databases = [store.folder / "meta", *(store.folder / "rows").iterdir()]
        for current in store.folder.rglob("CURRENT"):
            damage(current)
        store.expect_refusal()
        report = store.salvage(*databases)
        expect("loses" not in report and not store.expect_values(report), report)


def test_a_shard_whose_log_is_whole_loses_nothing(cluster):
    def store_the_rows(store):  # a compaction does nothing until the database exists
        wait_until("the tables", lambda: run(cluster, "compact") and all(
            any(store.rows(shard).glob("*.sst")) for shard in (0, 1)), 60)
    store = _Store(cluster, 2, trimmed=False, before_stop=store_the_rows)
    _empty(_newest(store.rows(0), "*.sst"))
    _flip(_newest(store.rows(1), "*.blob"))
    store.expect_refusal()
    report = store.salvage(store.rows(0), store.rows(1))
    expect(report.count("from its log without loss") == 2, report)
    expect(not store.expect_values(report), report)


def test_only_the_keys_in_a_damaged_block_or_blob_file_are_lost(cluster):
    store = _Store(cluster, 1)
    large = sum(len(value) > 8192 for value in store.values.values())
    for damage, pattern, most in ((_flip, "*.blob", 1), (_cut, "*.blob", large),
                                  (_empty, "*.blob", large), (os.remove, "*.blob", large),
                                  (lambda file: _flip(file, 0.05), "*.sst", 40)):
        store.reset()
        damage(_newest(store.rows(0), pattern))
        report = store.salvage(store.rows(0))
        expect(0 < len(store.expect_values(report)) <= most, report)


def test_each_key_that_a_get_still_finds_is_saved(cluster):
    store = _Store(cluster, 1)
    # The older table has only replaced values, but its damaged block stops every scan.
    _flip(min(store.rows(0).glob("*.sst")), 0.3)
    report = store.salvage(store.rows(0))
    expect(not store.expect_values(report), report)

    # Only the log has these writes. Some of them lie in the range of the damaged block.
    store.reset()
    store.node.start()
    for key in list(store.values)[::4]:
        store.values[key + "a"], store.shard_of[key + "a"] = "new", 0
        expect(store.call("PUT", key + "a", b"new").status == 201, key)
        expect(store.call("DELETE", key).status < 300, key)
        del store.values[key]
    store.node.kill()
    _flip(_newest(store.rows(0), "*.sst"), 0.3)
    lost = store.expect_values(store.salvage(store.rows(0)))
    expect(lost and not any(key.endswith("a") for key in lost), f"{sorted(lost)} are lost")


def test_a_damaged_log_or_identity_is_refused_and_left_as_it_is(cluster):
    store = _Store(cluster, 1)
    for pattern in ("log/*.log", "IDENTITY"):
        for damage in (_empty, _cut, os.remove):
            store.reset()
            damage(_newest(store.folder, pattern))
            before = store.files("rows", "meta", "log", "damaged")
            store.expect_refusal()
            expect("restore a backup" in store.recover("--accept-loss", status=1), pattern)
            expect(store.files("rows", "meta", "log", "damaged") == before, f"{pattern}: changed")


def test_all_shards_are_lost_twice(cluster):
    store = _Store(cluster, 2)
    shutil.rmtree(store.folder / "rows")
    store.expect_refusal()
    store.expect_values(store.salvage())
    run(cluster, "compact")
    store.restart()
    store.stop()
    expect("nothing to recover" in store.recover("--accept-loss", status=1), "it is whole")
    for shard in (0, 1):
        _empty(_newest(store.rows(shard), "*.sst"))
    store.expect_refusal()
    expect("shard 1 is damaged, but was not selected" in store.recover(shards="0"), "a selection")
    report = store.salvage(store.rows(0), store.rows(1))
    expect("An earlier recovery" in report, report)
    store.expect_values(report)


def _split_twice(store):
    split(store.cluster, 0)
    split(store.cluster, 2)


def test_each_half_of_a_split_keeps_its_range(cluster):
    store = _Store(cluster, 2, before_stop=_split_twice)
    for shards in ((0,), (2, 6)):
        store.reset()
        for shard in shards:
            shutil.rmtree(store.rows(shard))
        store.expect_refusal()
        store.expect_values(store.salvage())
        store.await_decrees(len(shards))
    split(cluster, 2)
    run(cluster, "check")


def _fill_the_placement_log(store):
    """A long log is flushed and dropped at a stop."""
    split(store.cluster, 0)
    run(store.cluster, "token", "add", "app", "--role", "read")
    for i in range(1100):
        store.node.set(threshold_percent=16 + i % 2)


def test_the_placement_group_and_the_metadata_are_rebuilt_from_each_other(cluster):
    store = _Store(cluster, 2, before_stop=_fill_the_placement_log)
    meta, placement = store.folder / "meta", store.rows(PLACEMENT)

    def threshold():
        return store.node.get_json("/v1/admin/settings", 60)["threshold_percent"]
    for name, damage in _DAMAGE.items():
        store.reset()
        damage(meta)
        if name == "a cut manifest":  # what it still lists may be enough
            _empty(_newest(meta, "*.log"))
            os.truncate(_newest(meta, "MANIFEST-*"), 60)
        store.expect_refusal()
        report = store.salvage(meta)
        expect(not store.expect_values(report) and threshold() == 17, f"{name}: {report}")

    store.reset()
    shutil.rmtree(placement)
    shutil.rmtree(store.rows(2))
    store.expect_refusal()
    report = store.salvage()
    expect("the placement group loses its settings" in report, report)
    store.expect_values(report)
    expect(threshold() == 5, "the settings have their defaults")
    store.await_decrees(3)  # the rebuild itself, and the new epochs of both groups
    expect(b"app" in run(cluster, "token", "list").stdout, "the token is saved")
    split(cluster, 0)
    cluster.join()
    cluster.wait_healthy(120)
    run(cluster, "check")
    cluster.nodes[1].kill()

    store.reset()
    shutil.rmtree(placement)
    shutil.rmtree(meta)
    expect("restore a backup" in store.recover("--accept-loss", status=1), "the next step")
    expect(not (store.folder / "damaged").exists(), "nothing was changed")


def test_a_start_with_emptied_metadata_does_not_found_a_new_store(cluster):
    store = _Store(cluster, 2, trimmed=False, before_stop=lambda it: split(it.cluster, 0))
    log = _newest(store.folder / "meta", "*.log")
    for size in (0, log.read_bytes().index(b"replica/2/")):
        store.reset()
        os.truncate(log, size)
        store.expect_refusal()
        report = store.salvage(store.folder / "meta")
        expect(not store.expect_values(report), report)


def test_the_locks_of_a_lost_home_are_named_and_released(cluster):
    store = _Store(cluster, 2)
    # The lock must also outlast the copy of its own shard's readable keys.
    _flip(_newest(store.rows(0), "*.blob"))
    key = next(key for key, shard in store.shard_of.items()
               if shard == 0 and len(store.values[key]) < 8192)
    store.node.start()
    began = time.monotonic()
    prepare(cluster, 0, key, home=1, lifetime_ms=2000)
    store.node.kill()
    is_locked = time.monotonic() - began < 2
    shutil.rmtree(store.rows(1))
    report = store.salvage()
    expect(f"{key} in shard 0; home: shard 1" in report or not is_locked, report)
    expect_no_transaction_left(cluster, 2, 60)
    store.expect_values(report)


def test_an_error_that_is_not_damage_loses_nothing(cluster):
    store = _Store(cluster, 2)
    calls = FailingCalls(store.node)
    before = store.files("rows", "meta")
    for call in ("open", "read", "stat"):
        for error in (errno.EACCES, errno.EIO, *SHORTAGES[call][:2]):
            for suffix in (".sst", ".blob", "CURRENT"):
                for times in (1, 1 << 62):
                    with calls.failing(call, error, suffix, times):
                        said = store.recover("--accept-loss", status=1)
                    expect(not (store.folder / "damaged").exists(),
                           f"{call} {error} {suffix} {times}: {said}")
    expect(store.files("rows", "meta") == before, "files have changed")


def test_an_interrupted_recovery_can_be_repeated(cluster):
    store = _Store(cluster, 4)
    calls = FailingCalls(store.node)
    for nth in range(1, 100):
        store.reset()
        shutil.rmtree(store.rows(0))
        _cut(_newest(store.rows(1), "*.blob"))
        _empty(store.rows(2) / "CURRENT")
        shutil.rmtree(store.folder / "meta")
        with calls.failing("rename", errno.EIO, every=nth):
            said = store.recover("--accept-loss", status=None)
            if calls.failures("rename") == 0:
                break
        if "Done." in said:  # RocksDB ignores some failures
            continue
        store.expect_refusal()
        store.recover("--accept-loss")
        store.node.start()
        first = min(store.folder.glob("damaged/*/REPORT"))
        store.expect_values(first.read_text())
    expect(nth > 5, f"only {nth} renames")


def test_a_node_with_two_disks_gets_both_back(cluster):
    store = _Store(cluster, 4, "--data", cluster.path("node1b"))
    second = Path(cluster.path("node1b"))
    rows = min((second / "rows").iterdir())
    shutil.rmtree(rows)
    _empty(_newest(second / "meta", "MANIFEST-*"))
    store.node.start()
    expect("decreed --recover all" in store.node.log(5000), store.node.log(5000))
    wait_until("the disk is missed", lambda: "failed" in json.dumps(
        store.node.get_json("/v1/admin/nodes", 60)), 60)
    store.stop()
    report = store.recover("--accept-loss")
    store.node.start()
    expect(store.expect_values(report), report)
    cluster.wait_healthy(120)


def test_a_node_with_peers_is_left_to_them(cluster):
    store = _Store(cluster, 2)
    store.node.start()
    cluster.join().kill()
    store.stop()
    shutil.rmtree(store.rows(0))
    expect("--lost" in store.recover("--accept-loss", status=2), "it asks who is lost")
    shutil.rmtree(store.folder / "meta")
    expect("--join" in store.recover("--accept-loss", status=1), "the next step")
    expect(not (store.folder / "damaged").exists(), "nothing was changed")
