"""The checks of stress.py notice what they are there for, and a seed determines its steps."""
import contextlib
import os
import random
import subprocess
import sys
from pathlib import Path

from harness import Failure, expect
from load import kv
from stress_lib import checks, damage, data, harms, locations, operations, writes
from stress_lib.life import Life
from stress_lib.model import Expiry, History, Interval, Model, count_bounds, differences
from stress_lib.plan import Plan, make_plan
from stress_lib.steps import STEPS
from stress_lib.store import DamageReported, Shape

_KEY = "a/0000003"


@contextlib.contextmanager
def _filled_life(cluster):
    life = Life(cluster.build, cluster.folder, Plan(1, (), Shape(shards=2), []))
    with contextlib.closing(life):
        life.begin_store(life.plan.shape)
        writes.puts(life, random.Random(1), data.Keys("a/", 0, 10, 1), (20, 30))
        yield life


def _expect_failure(words, check, *arguments):
    try:
        check(*arguments)
    except Failure as failure:
        expect(words in str(failure), f"expected {words!r} in: {failure}")
    else:
        raise Failure(f"{check.__name__} did not report {words!r}")


def test_a_missing_extra_or_stale_key_is_noticed(cluster):
    with _filled_life(cluster) as life:
        store, history, value = life.store, life.history, life.model.values[_KEY].encode()
        checks.check_store(store, history, random.Random(1))
        for words, method, target, body in (("1 missing", "DELETE", kv(_KEY), None),
                                            ("1 stale", "PUT", kv(_KEY), b"older"),
                                            ("wrong expiry", "PUT", kv(_KEY) + "?ttl=1h", value)):
            store.request(method, target, body, statuses=(200, 201, 204))
            _expect_failure(words, checks.check_export, store, history)
            _expect_failure(words, checks.check_scan, store, history, "a/")
        store.request("PUT", kv(_KEY), value)
        store.request("PUT", kv("b"), b"", statuses=(201,))
        _expect_failure("1 extra", checks.check_export, store, history)
        _expect_failure("1 extra", checks.check_gets, store, history, ["b", _KEY])
        _expect_failure("counted 11 keys, expected 10", checks.check_count, store, history)


def test_a_wrong_snapshot_or_backup_is_noticed(cluster):
    with _filled_life(cluster) as life:
        rng = random.Random(1)
        life.store.request("DELETE", kv(_KEY), statuses=(204,))
        operations.snapshot(life, rng, "")
        operations.backup(life, rng)
        locations.upload(life, rng)
        _expect_failure("1 missing", life.check_snapshots, rng)
        _expect_failure("1 missing", operations.check_backup, life, rng, life.backups[0])
        _expect_failure("1 missing", locations.check_backups, life, rng)
        life.store.request("DELETE", f"/v1/snapshots/{life.snapshots[0].id}", statuses=(204,))
        _expect_failure("without a disturbance", life.check_snapshots, rng)


def test_a_failed_disk_or_an_exit_is_noticed(cluster):
    with _filled_life(cluster) as life:
        node = life.store.members[0]
        with open(os.path.join(node.folder, "FAILED"), "w", encoding="utf-8") as file:
            file.write("the reason")
        _expect_failure("the reason", checks.check_disks, life.store)
        node.kill()
        _expect_failure("node 1 exited", checks.check_count, life.store, life.history)


def test_each_harm_changes_the_file_and_no_other_link_to_it(cluster):
    path, link = Path(cluster.path("file")), Path(cluster.path("link"))
    content, rng = bytes(range(1, 256)), random.Random(1)
    link.write_bytes(content)
    done = set()
    for _ in range(100):
        path.unlink(missing_ok=True)
        os.link(link, path)
        how = harms.choose_harm(rng, path, b"older")
        harms.harm(rng, path, how, b"older")
        expect(how == "remove" or path.read_bytes() != content, f"{how} has changed nothing")
        expect(link.read_bytes() == content, f"{how} has changed the other link")
        done.add(how)
    expect(done == {"flip", "cut", "zero", "remove", "older"}, done)


def test_many_files_of_one_kind_do_not_hide_another(_):
    files = [Path("CURRENT"), *(Path(f"{number:06}.sst") for number in range(100))]
    rng = random.Random(1)
    count = sum(harms.choose_files(rng, files, 1) == files[:1] for _ in range(200))
    expect(70 < count < 130, f"the single file was chosen {count} times of 200")


def test_an_error_must_name_the_damaged_file(_):
    for path, how, text, is_named in (
            ("rows/0-1/MANIFEST-5", "cut", "in /d/rows/0-1/MANIFEST-5.", True),
            ("rows/0-1/MANIFEST-5", "cut", "in /d/rows/0-1/MANIFEST-51", False),
            ("rows/0-1/MANIFEST-5", "cut", "/d/rows/0-1: corrupt", False),
            ("rows/0-1/9.sst", "remove", "/d/rows/0-1: corrupt", True),
            ("rows/0-1/9.sst", "remove", "/d/rows/0-12: corrupt", False),
            ("meta/4.log", "cut", "/d/meta: records are lost", True),
            ("IDENTITY", "remove", "/d: no IDENTITY", True),
            ("LOCK", "remove", "/d/rows/0-1: corrupt", False)):
        harmed = harms.Damage(None, Path("/d"), Path("/d", path), how, False)
        expect(harmed.is_named_in(text) == is_named, f"{how} {path}: {text}")


def test_only_an_exit_that_names_the_damaged_file_is_excused(cluster):
    with _filled_life(cluster) as life:
        store, node = life.store, life.store.members[0]
        disk, rng = Path(node.folder), random.Random(1)

        def record(name):
            store.damages = [harms.Damage(node, disk, disk / name, "cut", False)]
        record("IDENTITY")
        node.kill()
        _expect_failure("exited with -9", store.expect_running)
        harms.harm(rng, disk / "IDENTITY", "zero")
        store.spawn(node)
        node.ended()
        with contextlib.suppress(DamageReported):
            store.expect_running()
            raise Failure("the exit was not noticed")
        record("log/1.log")
        _expect_failure("no error names a damaged file", store.expect_running)


def test_keys_are_read_one_by_one_beside_a_damaged_only_copy(cluster):
    with _filled_life(cluster) as life:
        store, node, rng = life.store, life.store.members[0], random.Random(1)
        store.request("DELETE", kv(_KEY), statuses=(204,))
        disk = Path(node.folder)
        store.damages = [harms.Damage(node, disk, disk / "rows/1-1/9.sst", "cut", False)]
        _expect_failure("gets: found 0 keys", damage.Incident(life, rng, node, disk, None).read)


def test_a_read_beside_a_write_may_see_each_key_before_or_after_it(_):
    history = History(Model({"kept": "1", "changed": "1", "deleted": "1"}))
    with history.writing(history.model.put({"changed": "2", "new": "2"}).delete(["deleted"])):
        _, models, when = history.observe(lambda: None)
    for found, wrong in (({"kept": "1", "changed": "1", "new": "2"}, {}),
                         ({"kept": "1", "changed": "2", "deleted": "1"}, {}),
                         ({"changed": "3"}, {"missing": ["kept"], "stale": ["changed"]})):
        expect(differences(found, models, when) == wrong, f"{found}")
    expect(count_bounds(models, when) == (2, 4), "the bounds of a count")
    expect(history.observe(lambda: None)[1] == models[1:], "a later read sees only the new state")


def test_a_key_lasts_for_its_ttl_and_no_longer(_):
    expiry = Expiry(60)
    expiry.acknowledge()
    models = [Model().put({"k": "1"}, expiry)]
    for moment, if_absent, if_present in ((expiry.earliest - 1, {"missing": ["k"]}, {}),
                                          (expiry.earliest + 1, {}, {}),
                                          (expiry.latest + 1, {}, {"expired": ["k"]})):
        when = Interval(moment, moment)
        expect(differences({}, models, when) == if_absent, f"absent at {moment}")
        expect(differences({"k": "1"}, models, when) == if_present, f"present at {moment}")


def test_a_seed_gives_the_same_steps_in_any_process(_):
    program = "from stress_lib.plan import make_plan; print([make_plan(s) for s in range(300)])"
    plans = [make_plan(seed) for seed in range(300)]
    for hash_seed in ("1", "2"):
        printed = subprocess.check_output(
            [sys.executable, "-B", "-c", program], cwd=Path(__file__).parents[1],
            env={**os.environ, "PYTHONHASHSEED": hash_seed}, text=True)
        expect(printed.strip() == str(plans), f"the plans differ with hash seed {hash_seed}")
    unused = STEPS.keys() - {step.name for plan in plans for step in plan.steps}
    expect(not unused, f"no plan has the steps {unused}")
