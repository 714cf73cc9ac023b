"""With no option, scans, counts and exports show a state that the store has had."""
import contextlib
import itertools
import json
import subprocess
import threading
from pathlib import Path

from clients import connect, decree, equal, fill, keys
from credentials import with_tokens
from harness import expect, wait_until

KEYS = 16


@contextlib.contextmanager
def renaming(db, prefix="k/"):
    """Each batch renames all keys."""
    stop = threading.Event()

    def rename(new, old):
        db.batch(*([decree.op.put(f"{prefix}{i}/{new}", ""), decree.op.delete(f"{prefix}{i}/{old}")]
                   for i in range(KEYS)))

    def run():
        for sides in itertools.takewhile(lambda _: not stop.is_set(),
                                         itertools.cycle(("ba", "ab"))):
            rename(*sides)

    rename("a", "b")
    (thread := threading.Thread(target=run)).start()
    try:
        yield
    finally:
        stop.set()
        thread.join()


def expect_one_side(names):
    equal((len(names), len({name[-1] for name in names})), (KEYS, 1))


def test_every_read_beside_batches_across_shards(cluster):
    cluster.of(3)
    with connect(*cluster.nodes) as db, renaming(db):
        for _ in range(12):
            equal(db.count("k/"), KEYS)
            expect_one_side(keys(db.scan("k/")))
            expect_one_side(keys(db.scan(page_size=5, reverse=True)))
            scan = cluster.cli("--timeout", "60s", "-o", "json", "scan")
            expect_one_side([item["key"] for item in json.loads(scan.stdout)["items"]])
            export = cluster.cli("--timeout", "60s", "export", "-")
            expect_one_side([json.loads(line)["key"] for line in export.stdout.splitlines()])


def test_a_token_reads_its_prefix_without_naming_it(cluster):
    token = with_tokens(cluster)["app"]
    flags = ("--token-file", cluster.path("app.token"), "--timeout", "60s")
    with connect(cluster.nodes[0], token=token) as db:
        with renaming(db, "app/"):
            for _ in range(12):
                equal(db.count(), KEYS)
                expect_one_side(keys(db.scan(page_size=5)))
                equal(cluster.cli(*flags, "scan", "--count").stdout.strip(), b"%d" % KEYS)
        for part in range(3):
            fill(db, *(f"app/{part}-{i}" for i in range(500)))
    for command in (("-o", "plain", "scan"), ("export", "-")):
        equal(len(cluster.cli(*flags, *command).stdout.splitlines()), 1500 + KEYS)


def test_a_scan_releases_its_snapshot_however_it_ends(cluster):
    node = cluster.first(2)

    def snapshots():
        return len(node.get_json("/v1/admin/snapshots")["snapshots"])

    with connect(node) as db:
        fill(db, *"abcdef")
        for options, held in (({}, 0), ({"limit": 2, "page_size": 2}, 0), ({"page_size": 2}, 1),
                              ({"page_size": 2, "per_shard": True}, 0)):
            for _ in db.scan(**options):
                equal(snapshots(), held)
                break
            equal(snapshots(), 0)


def test_a_watch_shows_that_it_has_lost_contact(cluster):
    cluster.of(3)
    errors = Path(cluster.path("watch.err"))
    command = [cluster.program("decree"), "--endpoints", f"127.0.0.1:{cluster.nodes[0].rpc}",
               "watch", "--initial"]

    def says(current):
        watch.next(timeout=0.1)
        words = "current again" if current else "no contact"
        return watch.current == current and words in errors.read_text()

    with connect(cluster.nodes[0]) as db, db.watch() as watch, errors.open("wb") as stderr, \
            subprocess.Popen(command, stdout=subprocess.PIPE, stderr=stderr) as process:
        try:
            equal(process.stdout.readline(), b"synced\n")
            expect(watch.current, "not current at its start")
            for node in cluster.nodes[1:]:
                node.kill()
            wait_until("both notice", lambda: says(current=False), 60)
            cluster.nodes[1].start()
            wait_until("both recover", lambda: says(current=True), 120)
        finally:
            process.kill()
