"""Backups in a real S3 server, through the real commands. Faults are tested with mocks."""
import datetime
import json
import os
from concurrent import futures

from backups import filled_cluster, records_in, restore_backup, take_backup
from harness import Failure, expect, wait_until
from object_stores import ACCESS_KEY, PAGE_SIZE, SECRET_KEY, Minio
from records import expect_all_read_back

PATH = "nightly backups/größe+1"
MARKED = "deleted between the backups"
DAY_S = 86400


def run(cluster, *arguments):
    done = cluster.cli("-o", "json", *arguments)
    expect(done.returncode == 0, f"{arguments[:2]}: {done.returncode} {done.stderr!r}")
    return json.loads(done.stdout)


def expect_refused(cluster, url, cause):
    for command in (["backup"], ["backups", "list"], ["restore"]):
        done = cluster.cli(*command, url)
        said = (done.stdout + done.stderr).decode()
        expect(done.returncode != 0 and cause in said, f"{command}: {done.returncode} {said}")
        expect(ACCESS_KEY not in said and SECRET_KEY not in said, f"{command} shows a secret")


def fill_first_page(s3):
    """These sort before every pack, so that a client that reads only one page finds none."""
    with futures.ThreadPoolExecutor(4) as pool:
        list(pool.map(lambda i: s3.put(f"{PATH}/packs/-{i}", b""), range(PAGE_SIZE + 1)))


def back_up_twice(cluster, url):
    """Deletes a key between the two. Returns the first one's time."""
    full = take_backup(cluster, url)
    expect(cluster.nodes[-1].call("DELETE", "/v1/kv/marked").status == 204, "DELETE failed")
    second = take_backup(cluster, url)
    expect(0 < second["bytes_uploaded"] < full["bytes_uploaded"] / 4, f"{full}, then {second}")
    listed = [backup["time"] for backup in run(cluster, "backups", "list", url)["backups"]]
    expect(sorted(listed) == [full["time"], second["time"]], f"listed: {listed}")
    time = datetime.datetime.fromtimestamp(0, datetime.timezone.utc)
    return (time + datetime.timedelta(milliseconds=full["time"])).isoformat(timespec="milliseconds")


def prune_an_orphan(cluster, s3, url):
    before = s3.list()
    s3.put(f"{PATH}/packs/{'ab' * 16}-1", b"left by a crash", age_s=2 * DAY_S)
    expect(len(s3.list()) == len(before) + 1, "the orphan is not listed")
    pruned = run(cluster, "backups", "prune", url, "--keep", "1d")
    expect(s3.list() == before, f"prune must delete just the orphan: {pruned}")


def rebuild_from(cluster, s3, url, records):
    node = cluster.new_node("--shards", "2", "--backup-to", url, "--restore-if-new")
    node.environment.update(s3.environment)
    indexes = len(s3.list(f"{PATH}/index/"))
    node.start()
    wait_until("the new store is ready", lambda: node.call("GET", "/readyz").status == 200, 120,
               retry_on=(Failure, OSError))
    expect_all_read_back(node, records)
    expect(node.call("GET", "/v1/kv/marked").status == 404, "an older backup was restored")
    expect(len(s3.list(f"{PATH}/index/")) > indexes, "the new store has made no backup")
    expect(SECRET_KEY not in node.log(1 << 20), "the log shows a secret")
    node.kill()


def use_location(cluster, s3, url):
    records = records_in(1200, 16384)  # several packs, even after compression
    source = cluster.first(2)
    filled_cluster(cluster, {**records, "marked": MARKED})
    before_delete = back_up_twice(cluster, url)
    prune_an_orphan(cluster, s3, url)
    expect(run(cluster, "backup", "verify", url)["records"] == len(records), "verify miscounts")
    run(cluster, "restore", url, "--at", before_delete, "--prefix", "marked")
    expect_all_read_back(source, {"marked": MARKED})

    expect_refused(cluster, s3.url(PATH, bucket="missing"), "NoSuchBucket")
    with s3.exported(AWS_SECRET_ACCESS_KEY=SECRET_KEY + "x"):
        expect_refused(cluster, url, "SignatureDoesNotMatch")
    if s3.tls:
        with s3.exported(AWS_CA_BUNDLE=""):
            expect_refused(cluster, url, "AWS_CA_BUNDLE")
        expect_refused(cluster, s3.url(PATH), "key_file")
    source.kill()

    restored = restore_backup(cluster, url, 2, "--at", before_delete)
    expect_all_read_back(restored, {**records, "marked": MARKED})
    restored.kill()
    rebuild_from(cluster, s3, url, records)


def names_a_table(s3):
    return any(b".sst" in s3.get(name) for name in s3.list(f"{PATH}/index/"))


def test_backups_go_to_a_real_s3_server(cluster):
    with Minio(cluster) as s3, s3.exported():
        fill_first_page(s3)
        use_location(cluster, s3, s3.url(PATH))
        expect(names_a_table(s3), "a plain index must be readable")

    with open(cluster.path("key"), "wb") as key:
        key.write(os.urandom(32))
    with Minio(cluster, tls=True) as s3, s3.exported():
        use_location(cluster, s3, s3.url(PATH, key_file=cluster.path("key")))
        expect(not names_a_table(s3), "an index is not encrypted")
