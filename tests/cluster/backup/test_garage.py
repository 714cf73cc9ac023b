"""Backups in a second real S3 server, with both styles of addressing."""
import json
import os

from backups import filled_cluster, records_in, restore_backup, take_backup
from harness import Skipped, expect
from object_stores import Garage
from records import expect_all_read_back

PATH = "nightly backups/größe+1"


def test_backups_go_to_garage(cluster):
    records = records_in(1200, 16384)  # several packs, even after compression
    with Garage(cluster) as s3, s3.exported():
        url = s3.url(PATH)
        source = cluster.first(2)
        filled_cluster(cluster, records)
        full = take_backup(cluster, url)
        filled_cluster(cluster, {"later": "v"})
        second = take_backup(cluster, url)
        expect(0 < second["bytes_uploaded"] < full["bytes_uploaded"] / 4, f"{full}, then {second}")
        done = cluster.cli("backups", "prune", url, "--keep", "1d")
        expect(done.returncode == 0, f"prune: {done}")
        source.kill()
        expect_all_read_back(restore_backup(cluster, url, 2), {**records, "later": "v"})

        for name in s3.list(f"{PATH}/packs/"):
            s3.delete(name)
        done = cluster.cli("backup", "verify", url)
        expect(done.returncode == 1 and b"pack" in done.stderr, f"lost packs: {done}")
        with s3.exported(AWS_SECRET_ACCESS_KEY="00" * 32):
            done = cluster.cli("backups", "list", url)
        expect(done.returncode == 1 and b"403" in done.stderr, f"a wrong key: {done}")


def test_the_bucket_can_be_part_of_the_host_name(cluster):
    resolver = cluster.program("tests/cluster/libmock_host.so")  # it never asks DNS
    if not os.path.exists(resolver):
        raise Skipped("a sanitizer's build has no preloaded libraries")
    with open(cluster.path(f"backups.{Garage.domain}"), "w", encoding="utf-8") as answer:
        answer.write("0 127.0.0.1")
    cluster.first(1)
    filled_cluster(cluster, {"k": "v"})
    with Garage(cluster) as s3, s3.exported(LD_PRELOAD=resolver, DECREE_MOCK_NAMES=cluster.folder):
        by_host = s3.url(PATH, endpoint=f"http://{s3.domain}:{s3.port}", addressing="host")
        take_backup(cluster, by_host)
        for url in (by_host, s3.url(PATH)):
            done = cluster.cli("-o", "json", "backup", "verify", url)
            expect(done.returncode == 0 and json.loads(done.stdout)["records"] == 1, f"{done}")
