"""`decreed --recover` saves what is intact on a single node with damaged files."""
import errno
import json
import os
import random
import re
import shutil
import time
from pathlib import Path

from bank_probe import expect_no_transaction_left, prepare
from damaged_store import Store, cut, empty, flip, newest
from failing_calls import SHORTAGES, FailingCalls
from harness import Failure, expect, wait_until
from splits import run, split

PLACEMENT = 2**32 - 1

_DAMAGE = {
    "an empty table": lambda directory: empty(newest(directory, "*.sst")),
    "a cut table": lambda directory: cut(newest(directory, "*.sst")),
    "a missing table": lambda directory: newest(directory, "*.sst").unlink(),
    "an empty manifest": lambda directory: empty(newest(directory, "MANIFEST-*")),
    "a cut manifest": lambda directory: cut(newest(directory, "MANIFEST-*")),
    "a missing directory": shutil.rmtree,
}
_DAMAGED_CURRENT = (empty, cut, os.remove)


def test_a_damaged_shard_is_named_and_the_others_serve(cluster):
    store = Store(cluster, 4)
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
    store = Store(cluster, 4)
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
    store = Store(cluster, 2, trimmed=False, before_stop=store_the_rows)
    empty(newest(store.rows(0), "*.sst"))
    flip(newest(store.rows(1), "*.blob"))
    store.expect_refusal()
    report = store.salvage(store.rows(0), store.rows(1))
    expect(report.count("from its log without loss") == 2, report)
    expect(not store.expect_values(report), report)


def test_only_the_keys_in_a_damaged_block_or_blob_file_are_lost(cluster):
    store = Store(cluster, 1)
    large = sum(len(value) > 8192 for value in store.values.values())
    for damage, pattern, most in ((flip, "*.blob", 1), (cut, "*.blob", large),
                                  (empty, "*.blob", large), (os.remove, "*.blob", large),
                                  (lambda file: flip(file, 0.05), "*.sst", 40)):
        store.reset()
        damage(newest(store.rows(0), pattern))
        report = store.salvage(store.rows(0))
        expect(0 < len(store.expect_values(report)) <= most, report)


def test_each_key_that_a_get_still_finds_is_saved(cluster):
    store = Store(cluster, 1)
    # The older table has only replaced values, but its damaged block stops every scan.
    flip(min(store.rows(0).glob("*.sst")), 0.3)
    report = store.salvage(store.rows(0))
    expect(not store.expect_values(report), report)
    expect("loses" not in report and "WARNING" not in report, report)


def test_writes_that_only_the_log_has_are_saved_beside_a_damaged_block(cluster):
    store = Store(cluster, 1, overwritten=False)
    replaced = list(store.values)[::4]
    tables = set(store.rows(0).glob("*.sst"))

    def killed_before_a_flush():
        store.reset()
        store.node.start()
        time.sleep(0.3)  # after 0.1 s, a replica that has just opened would compact the deletes
        for key in replaced:
            expect(store.call("PUT", key + "a", b"new").status == 201, key)
            expect(store.call("DELETE", key).status < 300, key)
        store.node.kill()
        return set(store.rows(0).glob("*.sst")) == tables
    wait_until("only the log has the writes", killed_before_a_flush, 120)
    for key in replaced:
        del store.values[key], store.shard_of[key]
        store.values[key + "a"], store.shard_of[key + "a"] = "new", 0
    flip(newest(store.rows(0), "*.sst"), 0.3)
    lost = store.expect_values(store.salvage(store.rows(0)))
    expect(lost and not any(key.endswith("a") for key in lost), f"{sorted(lost)} are lost")


def _write_to_the_log(store, count=20):
    """Kills the node after writes that only its log has. Returns their versions by key."""
    store.node.start()
    versions = {}
    for key in (f"late{i:02}" for i in range(count)):
        versions[key] = int(store.call("PUT", key, f"<{key}>".encode()).etag.strip('"'))
    store.node.kill()
    return versions


def _find_in_log(store, text):
    return next((file, file.read_bytes().index(text))
                for file in sorted(store.folder.glob("log/*.log")) if text in file.read_bytes())


def _flip_in_log(store, text):
    file, offset = _find_in_log(store, text)
    data = bytearray(file.read_bytes())
    data[offset] ^= 1
    file.write_bytes(data)


def _found(store, keys):
    return [key for key in keys if store.call("GET", key).status == 200]


def test_a_damaged_log_is_applied_up_to_its_first_gap(cluster):
    store = Store(cluster, 1, overwritten=False)
    log = store.folder / "log"
    for name, damage, kept in (
            ("flipped", lambda: _flip_in_log(store, b"<late07>"), 7),
            ("cut", lambda: os.truncate(*_find_in_log(store, b"<late12>")), 12),
            ("emptied", lambda: empty(_find_in_log(store, b"<late00>")[0]), 0),
            ("no folder", lambda: shutil.rmtree(log), 0)):
        store.reset()
        versions = _write_to_the_log(store)
        damage()
        store.expect_refusal()
        expect("--recover all" in store.recover("--accept-loss", shards="0", status=1), name)
        report = store.salvage(log)
        expect(re.search(r"shard 0 keeps \d+ keys, and may lose recent writes", report), report)
        expect(_found(store, versions) == list(versions)[:kept], f"{name}: {report}")
        expect(not store.expect_values(report), report)
        version = int(store.call("PUT", "late19", b"again").etag.strip('"'))
        expect(version > max(versions.values()), f"{name}: an old version")
    store.restart()
    expect(store.call("GET", "late19").body == b"again", "the new log is used")


def test_a_damaged_log_that_provably_has_all_writes_loses_nothing(cluster):
    store = Store(cluster, 2, overwritten=False)
    log = store.folder / "log"

    def cut_the_unused_end():
        file = newest(log, "*.log")
        os.truncate(file, len(file.read_bytes().rstrip(b"\0")) + 100)
    for damage in (cut_the_unused_end, lambda: flip(newest(log, "*.log"), 0)):
        store.reset()
        versions = _write_to_the_log(store)
        damage()
        store.expect_refusal()
        report = store.salvage(log)
        expect("lose" not in report and "intact shards: 2" in report, report)
        expect(_found(store, versions) == list(versions), report)
        expect(not store.expect_values(report), report)


def test_a_gap_in_the_log_spares_the_shards_that_wrote_after_it(cluster):
    store = Store(cluster, 2, overwritten=False)
    versions = _write_to_the_log(store)
    store.node.start()
    shard_of = {key: store.call("GET", key).headers["Decree-Shard"] for key in versions}
    store.node.kill()
    _flip_in_log(store, b"<late04>")
    report = store.salvage(store.folder / "log")
    expect(re.findall(r"shard (\d+) keeps", report) == [shard_of["late04"]], report)
    expect(_found(store, versions) == [key for key in versions if key < "late04"
                                       or shard_of[key] != shard_of["late04"]], report)


def test_no_slot_after_a_missing_segment_is_applied(cluster):
    store = Store(cluster, 1, trimmed=False, overwritten=False)
    store.node.start()
    keys = []
    while len(list(store.folder.glob("log/*.log"))) < 2:
        keys.append(f"late{len(keys):02}")
        store.call("PUT", keys[-1], random.randbytes(100_000))
    store.node.kill()
    min(store.folder.glob("log/*.log")).unlink()
    store.expect_refusal()
    report = store.salvage(store.folder / "log")
    found = _found(store, keys)  # those that were flushed
    expect(found == keys[:len(found)], f"{found}: {report}")
    expect(found == keys or re.search("shard 0 .*lose", report), report)


def test_a_lost_log_keeps_splits_and_tokens(cluster):
    def prepare_store(store):
        _split_twice(store)
        for name in ("app", "old"):
            run(cluster, "token", "add", name, "--role", "read")
    store = Store(cluster, 2, before_stop=prepare_store)
    shutil.rmtree(store.folder / "log")
    expect(not store.expect_values(store.salvage()), "flushed keys are lost")
    expect(b"app" in run(cluster, "token", "list").stdout, "the token is saved")
    store.await_decrees(6)  # the placement group's rebuild, and the new epochs of all five groups
    split(cluster, 2)
    run(cluster, "check")


def test_a_damaged_identity_or_a_failure_mark_loses_nothing(cluster):
    store = Store(cluster, 2, overwritten=False)
    identity, mark = store.folder / "IDENTITY", store.folder / "FAILED"
    whole = identity.read_bytes()
    for damage in (empty, flip, os.remove, lambda _: mark.write_text("fdatasync: EIO\n"),
                   lambda file: (os.remove(file), shutil.rmtree(store.folder / "meta"))):
        store.reset()
        versions = _write_to_the_log(store, 4)
        damage(identity)
        before = {file.name: file.read_bytes() for file in (identity, mark) if file.exists()}
        store.expect_refusal()
        store.recover()
        store.expect_refusal()
        report = store.salvage()
        expect("lose" not in report and not store.expect_values(report), report)
        expect(_found(store, versions) == list(versions), report)
        expect(identity.read_bytes() == whole and not mark.exists(), report)
        for name, data in before.items():
            expect(data == whole or (store.folder / "damaged/1" / name).read_bytes() == data, name)


def test_a_directory_without_identity_is_adopted_only_by_its_node(cluster):
    store = Store(cluster, 4, "--data", cluster.path("node1b"))
    second = Path(cluster.path("node1b"))
    whole = (second / "IDENTITY").read_bytes()
    (second / "IDENTITY").unlink()
    second.rename(cluster.path("own"))
    shutil.copytree(store.folder, second, ignore=shutil.ignore_patterns("RESERVE", "IDENTITY"))
    expect("check --data" in store.recover("--accept-loss", status=1), "a copy of the first")
    shutil.rmtree(second / "meta")
    store.recover("--accept-loss", status=1)
    expect(not (second / "IDENTITY").exists(), "it was adopted")
    shutil.rmtree(second)
    other = cluster.first(4)
    other.kill()
    shutil.copytree(other.folder, second, ignore=shutil.ignore_patterns("RESERVE", "IDENTITY"))
    expect("another node" in store.recover("--accept-loss", status=1), "another cluster's")
    shutil.rmtree(second)
    Path(cluster.path("own")).rename(second)
    report = store.recover("--accept-loss")
    expect((second / "IDENTITY").read_bytes() == whole, report)
    store.node.start()
    expect(not store.expect_values(report), report)


def test_an_interrupted_recovery_never_starts_without_the_log(cluster):
    store = Store(cluster, 1, overwritten=False)
    calls = FailingCalls(store.node)
    for nth in range(1, 100):
        store.reset()
        versions = _write_to_the_log(store, 4)
        _flip_in_log(store, b"<late02>")
        empty(store.folder / "IDENTITY")
        (store.folder / "FAILED").touch()
        with calls.failing("rename", errno.EIO, every=nth):
            said = store.recover("--accept-loss", status=None)
            is_last = calls.failures("rename") == 0
        if "Done." not in said:
            store.expect_refusal()
            store.recover("--accept-loss")
        store.node.start()
        expect(_found(store, versions) == ["late00", "late01"], f"rename {nth}: {said}")
        expect(not store.expect_values(""), said)
        if is_last:
            break
    expect(nth > 5, f"only {nth} renames")


def test_all_shards_are_lost_twice(cluster):
    store = Store(cluster, 2)
    shutil.rmtree(store.folder / "rows")
    store.expect_refusal()
    store.expect_values(store.salvage())
    run(cluster, "compact")
    store.restart()
    store.stop()
    expect("nothing to recover" in store.recover("--accept-loss", status=1), "it is whole")
    for shard in (0, 1):
        empty(newest(store.rows(shard), "*.sst"))
    store.expect_refusal()
    expect("shard 1 is damaged, but was not selected" in store.recover(shards="0"), "a selection")
    report = store.salvage(store.rows(0), store.rows(1))
    expect("An earlier recovery" in report, report)
    store.expect_values(report)


def _split_twice(store):
    split(store.cluster, 0)
    split(store.cluster, 2)


def test_each_half_of_a_split_keeps_its_range(cluster):
    store = Store(cluster, 2, before_stop=_split_twice)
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
    store = Store(cluster, 2, before_stop=_fill_the_placement_log)
    meta, placement = store.folder / "meta", store.rows(PLACEMENT)

    def threshold():
        return store.node.get_json("/v1/admin/settings", 60)["threshold_percent"]
    for name, damage in _DAMAGE.items():
        store.reset()
        damage(meta)
        if name == "a cut manifest":  # what it still lists may be enough
            empty(newest(meta, "*.log"))
            os.truncate(newest(meta, "MANIFEST-*"), 60)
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
    store = Store(cluster, 2, trimmed=False, before_stop=lambda it: split(it.cluster, 0))
    log = newest(store.folder / "meta", "*.log")
    for size in (0, log.read_bytes().index(b"replica/2/")):
        store.reset()
        os.truncate(log, size)
        store.expect_refusal()
        report = store.salvage(store.folder / "meta")
        expect(not store.expect_values(report), report)


def test_the_locks_of_a_lost_home_are_named_and_released(cluster):
    store = Store(cluster, 2, overwritten=False)
    # The lock must also outlast the copy of its own shard's readable keys.
    flip(newest(store.rows(0), "*.blob"))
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
    store = Store(cluster, 2)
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
    store = Store(cluster, 4)
    calls = FailingCalls(store.node)
    for nth in range(1, 100):
        store.reset()
        shutil.rmtree(store.rows(0))
        cut(newest(store.rows(1), "*.blob"))
        empty(store.rows(2) / "CURRENT")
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
    store = Store(cluster, 4, "--data", cluster.path("node1b"), overwritten=False)
    second = Path(cluster.path("node1b"))
    rows = min((second / "rows").iterdir())
    shutil.rmtree(rows)
    empty(newest(second / "meta", "MANIFEST-*"))
    store.node.start()
    expect("decreed --recover all" in store.node.log(5000), store.node.log(5000))
    wait_until("the disk is missed", lambda: "failed" in json.dumps(
        store.node.get_json("/v1/admin/nodes", 60)), 60)
    store.stop()
    report = store.recover("--accept-loss")
    store.node.start()
    expect(store.expect_values(report), report)
    cluster.wait_healthy(120)

    store.stop()
    (second / "FAILED").touch()
    store.node.start()
    expect("marked as failed" in store.node.log(5000), store.node.log(5000))
    store.stop()
    expect("the failure mark is removed" in store.recover("--accept-loss"), "the second disk")
    store.node.start()
    cluster.wait_healthy(120)


def test_a_node_with_peers_is_left_to_them(cluster):
    store = Store(cluster, 2)
    store.node.start()
    cluster.join().kill()
    store.stop()
    shutil.rmtree(store.rows(0))
    expect("--lost" in store.recover("--accept-loss", status=2), "it asks who is lost")
    (store.folder / "FAILED").touch()
    expect("--join" in store.recover("--accept-loss", status=1), "the mark stays")
    (store.folder / "FAILED").unlink()
    shutil.rmtree(store.folder / "meta")
    expect("--join" in store.recover("--accept-loss", status=1), "the next step")
    expect(not (store.folder / "damaged").exists(), "nothing was changed")
