"""A backup proves that it holds the state of its source, and avoids a source that does not."""
import json
import shutil
import time
from pathlib import Path

from backups import (expect_refused, filled_cluster, records_in, relist, restore_backup,
                     take_backup)
from harness import Failure, expect, wait_until
from load import Load

TESTDATA = Path(__file__).resolve().parents[2] / "testdata"
_RECORD_HEADER_BYTES = 7  # of RocksDB's log format: checksum, length, type
_MIN_TABLE_RECORD_BYTES = 64


def damage_last_length(manifest):
    """Of the last record that adds a table. RocksDB takes the rest for a torn write."""
    data = manifest.read_bytes()
    at = last = 0
    while at < len(data):
        length = int.from_bytes(data[at + 4:at + 6], "little")
        last = at if length >= _MIN_TABLE_RECORD_BYTES else last
        at += _RECORD_HEADER_BYTES + length
    with manifest.open("r+b") as file:
        file.seek(last + 5)
        file.write(bytes([data[last + 5] ^ 0x10]))


def _varints(path):
    numbers, number, shift = [], 0, 0
    for byte in path.read_bytes():
        number, shift = number | (byte & 0x7F) << shift, shift + 7
        if byte < 0x80:
            numbers, number, shift = [*numbers, number], 0, 0
    return numbers


def _recorded_keys(directory):
    files = list(Path(directory).glob("shard-*/APPLIED"))
    expect(len(files) == len(list(Path(directory).glob("shard-*"))), "a shard has no file APPLIED")
    return sum(_varints(file)[1] for file in files)


def _verified_records(cluster, backup):
    done = cluster.cli("-o", "json", "backup", "verify", backup)
    expect(done.returncode == 0, f"{done}")
    return json.loads(done.stdout)["records"]


def test_each_method_records_the_state_of_its_source(cluster):
    cluster.first(2)
    filled_cluster(cluster, records_in(40, 100))
    for flags in ([], ["--partial"], ["--full"]):
        directory = cluster.path(f"backups/with{''.join(flags)}")
        take_backup(cluster, directory, *flags)
        expect(_recorded_keys(directory) == 40, f"{flags}")
        expect(_verified_records(cluster, directory) == 40, f"{flags}")
    url = "file://" + cluster.path("location")
    take_backup(cluster, url)
    done = cluster.cli("backups", "fetch", url, cluster.path("fetched"))
    expect(done.returncode == 0 and _recorded_keys(cluster.path("fetched")) == 40, f"{done}")


def test_backups_under_writes_hold_the_state_of_their_source(cluster):
    for flags in (["--partial"], []):
        node = cluster.first(2)
        with Load(cluster, threads=3):
            for number in range(8):
                directory = cluster.path(f"backups{node.number}/{number}")
                take_backup(cluster, directory, *flags)
                _recorded_keys(directory)
                _verified_records(cluster, directory)
        node.kill()


def test_an_idle_shard_shares_its_recorded_state_with_the_base(cluster):
    cluster.first(2)
    filled_cluster(cluster, records_in(40, 100))
    for name in ("first", "second", "third"):
        take_backup(cluster, cluster.path(f"backups/{name}"))
    links = [file.stat().st_nlink for file in Path(cluster.path("backups/third")).glob("*/APPLIED")]
    expect(len(links) == 2 and min(links) > 1, f"the files were read again: {links}")
    location = Path(cluster.path("location"))
    for _ in range(3):
        packs = set(location.glob("packs/*"))
        take_backup(cluster, f"file://{location}")
    expect(set(location.glob("packs/*")) == packs, "an idle store has uploaded a pack")


def test_files_of_another_state_than_the_recorded_one_are_refused(cluster):
    cluster.first(1)
    early, late = Path(cluster.path("early/backup")), Path(cluster.path("late/backup"))
    for directory, count in ((early, 40), (late, 60)):
        filled_cluster(cluster, records_in(count, 100))
        take_backup(cluster, directory)
    expect(_recorded_keys(early) == 40, "the first backup")
    target = cluster.first(1)
    state = early / "shard-0/APPLIED"
    for content, says in (((late / "shard-0/APPLIED").read_bytes(), "with 60 keys"),
                          (state.read_bytes()[:-1] + bytes([41]), "with 41 keys"),
                          (b"\x80", "is damaged")):
        state.write_bytes(content)
        relist(state)
        expect_refused(cluster, target, early, str(state), says)


def test_a_backup_that_0_7_0_made_of_a_damaged_manifest_is_refused(cluster):
    """Release 0.7.0 made both backups of 40 keys after damage_last_length, and verifies 20."""
    target = cluster.first(1)
    copy = Path(shutil.copytree(TESTDATA / "rolled_back", cluster.path("rolled_back")))
    url = f"file://{copy}/location"
    says = ("shard-0/MANIFEST-000005 is damaged", "000010.sst")
    for backup in (copy / "directory", url):
        expect_refused(cluster, target, backup, *says)
    done = cluster.cli("backups", "fetch", url, cluster.path("fetched"))
    expect(done.returncode == 1 and says[0].encode() in done.stderr, f"{done}")


def test_a_backup_of_a_store_that_had_lost_keys_fails_verification_and_restores(cluster):
    """Release 0.7.0 made both backups after it had rolled back 40 of 50 keys for good."""
    cluster.first(1)
    copy = Path(shutil.copytree(TESTDATA / "rolled_back", cluster.path("rolled_back")))
    for backup in (str(copy / "later_directory"), f"file://{copy}/later_location"):
        done = cluster.cli("backup", "verify", backup)
        expect(done.returncode == 1 and b"stores 10 keys but counts 50" in done.stderr, f"{done}")
    done = cluster.cli("restore", str(copy / "later_directory"))
    expect(done.returncode == 0, f"{done}")
    expect(len(cluster.cli("export", "-").stdout.splitlines()) == 10, "the remaining keys")


def test_the_backups_of_all_releases_still_verify_and_restore(cluster):
    cluster.first(1)
    for manifest in sorted((TESTDATA / "formats").glob("v*/backup*/MANIFEST")):
        _verified_records(cluster, manifest.parent)
        restore_backup(cluster, manifest.parent, 1, "--accept-loss").kill()


def _damage(node, shard):
    manifest = max(Path(node.folder).glob(f"rows/{shard}-*/MANIFEST-*"))
    damage_last_length(manifest)
    return manifest


def test_a_backup_takes_each_shard_from_a_replica_with_a_sound_manifest(cluster):
    nodes = cluster.of(3, 4)
    for backup in (cluster.path("backup"), "file://" + cluster.path("location")):
        filled_cluster(cluster, records_in(120, 100))
        expect(cluster.cli("compact").returncode == 0, "no replica was flushed")
        # No node is a good source of all shards.
        for shard in cluster.shards():
            for node in nodes:
                if node.id != shard["leader"]:
                    _damage(node, shard["id"])
        done = cluster.cli("-o", "json", "backup", backup)
        expect(done.returncode == 0 and b"has damaged files" in done.stderr, f"{done}")
        expect(json.loads(done.stdout)["one_instant"], f"{done}")
        expect(_verified_records(cluster, backup) == 120, backup)
        wait_until("the repairs", lambda: cluster.cli("check").returncode == 0, 90)


def test_a_single_node_with_a_damaged_manifest_fails_its_backup_at_once(cluster):
    for backup in (cluster.path("backup"), "file://" + cluster.path("location")):
        node = cluster.first(1)
        filled_cluster(cluster, records_in(120, 100))
        take_backup(cluster, cluster.path(f"flushes{node.number}/backup"))
        manifest = _damage(node, 0)
        for _ in range(2):  # the second finds a replica that knows of its damage
            began = time.monotonic()
            done = cluster.cli("backup", backup)
            expect(done.returncode == 1 and manifest.name.encode() in done.stderr, f"{done}")
            expect(time.monotonic() - began < 15, f"it has retried: {done}")
        node.kill()


def test_a_backup_does_not_wait_for_an_only_copy_that_cannot_open(cluster):
    first = cluster.first(1, "--replicas", "1")
    cluster.join()
    filled_cluster(cluster, records_in(120, 100))
    take_backup(cluster, cluster.path("flushes/backup"))
    first.terminate()
    current = next(Path(first.folder).glob("rows/0-*/CURRENT"))
    current.write_bytes(b"damaged")
    first.start()
    done = cluster.cli("backup", cluster.path("backup"), seconds=60)
    expect(done.returncode == 1 and str(current).encode() in done.stderr, f"{done}")


def test_a_scheduled_backup_reports_a_damaged_manifest(cluster):
    url = "file://" + cluster.path("location")
    node = cluster.first(1, "--backup-to", url, "--backup-every", "300ms")

    def backup():
        return node.get_json("/v1/admin/cluster")["backup"]
    filled_cluster(cluster, records_in(40, 100))
    after_ms = time.time() * 1000
    wait_until("a backup", lambda: (backup()["time"] or 0) > after_ms + 600, 60, retry_on=[Failure])
    manifest = _damage(node, 0)
    wait_until("the error", lambda: manifest.name in (backup()["error"] or ""), 20)
    expect(_verified_records(cluster, url) == 40, "the newest backup lacks keys")
