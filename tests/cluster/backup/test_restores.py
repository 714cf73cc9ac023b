"""A restore from a location streams its shards, and a dry run changes nothing."""
import contextlib
import json
import os
import random
import re
import subprocess
import time
from pathlib import Path

from backups import MIB, take_backup
from harness import Failure, die_with_parent, expect, wait_until
from object_stores import FaultyS3
from splits import run, split
from volumes import small_disks


def _import(cluster, node, rows):
    lines = "".join(json.dumps(row) + "\n" for row in rows).encode()
    run(cluster, "import", "-", stdin=lines, node=node)


def _rows(prefix, count, size, **fields):
    rng = random.Random(prefix)
    return [{"key": f"{prefix}{i}", "value": rng.randbytes(size // 2).hex(), **fields}
            for i in range(count)]


def _export(cluster, node, prefix="kept/"):
    """Each key's value, and whether it has a TTL."""
    lines = run(cluster, "export", "-", node=node).stdout.splitlines()
    return {row["key"]: (row["value"], "expires_at" in row) for row in map(json.loads, lines)
            if row["key"].startswith(prefix)}


def _restore(cluster, node, source, *flags):
    return json.loads(run(cluster, "-o", "json", "restore", source, *flags, node=node).stdout)


def _bytes_in(directory):
    total = 0
    for folder, _, names in os.walk(directory):
        for name in names:
            with contextlib.suppress(FileNotFoundError):
                total += os.path.getsize(f"{folder}/{name}")
    return total


class _Bucket:
    """A backup with shards of several sizes. Its keys outside kept/ expire one after another."""

    def __init__(self, cluster, s3):
        self.s3, self.url, self.scratch = s3, s3.url(), cluster.path("scratch")
        source = cluster.first(16)
        _import(cluster, source, [
            *_rows("kept/", 3000, 500), *_rows("kept/hour/", 500, 50, ttl="1h"),
            *_rows("kept/{large}", 300, 1000), *_rows("kept/{medium}", 100, 1000),
            *({"key": f"brief/{i}", "value": "v", "ttl": f"{1 + 20 * i}ms"} for i in range(3000))])
        split(cluster, 3)
        take_backup(cluster, self.url)
        self.kept = _export(cluster, source)
        source.kill()
        fetched = Path(cluster.path("fetched"))
        self.records = json.loads(run(cluster, "-o", "json", "backups", "fetch", self.url, fetched,
                                      node=source).stdout)["records"]
        self.shard_bytes = sorted(map(_bytes_in, fetched.glob("shard-*")))
        self.all_reads = self.take_reads()

    def reads(self):
        return sum(method == "GET" and "/packs/" in name for method, name in self.s3.requests)

    def take_reads(self):
        reads = self.reads()
        self.s3.requests.clear()
        return reads

    def fail_halfway(self, fault):
        self.s3.affects = lambda method, name: (
            method == "GET" and "/packs/" in name and self.reads() > self.all_reads // 2)
        self.s3.fault = fault


@contextlib.contextmanager
def _bucket(cluster):
    with FaultyS3() as s3, s3.exported():
        yield _Bucket(cluster, s3)


def test_each_shard_is_downloaded_once_and_few_are_kept(cluster):
    with _bucket(cluster) as bucket:
        sizes = []
        bucket.s3.affects = lambda *_: sizes.append(_bytes_in(bucket.scratch))
        for shards, flags in ((1, []), (64, []), (4, ["--prefix", "kept/"])):
            node = cluster.first(shards)
            answer = _restore(cluster, node, bucket.url, "--scratch", bucket.scratch, *flags)
            total = len(bucket.kept) if flags else bucket.records
            expect(answer["records"] + answer["expired"] == total, f"{answer}")
            expect(_export(cluster, node) == bucket.kept, f"the keys in {shards} shards differ")
            expect((reads := bucket.take_reads()) == bucket.all_reads, f"{reads} downloads")
            node.kill()
        limit = sum(bucket.shard_bytes[-2:]) + sum(bucket.shard_bytes) / 8
        expect(0 < max(sizes) <= limit, f"{max(sizes)} bytes of {bucket.shard_bytes}")
        expect(not os.listdir(bucket.scratch), "scratch space is left")


def test_a_killed_restore_resumes(cluster):
    with _bucket(cluster) as bucket:
        node, flags = cluster.first(2), ["--scratch", bucket.scratch]
        bucket.fail_halfway("hang")
        with subprocess.Popen([cluster.program("decree"), "--endpoints", f"127.0.0.1:{node.rpc}",
                               "restore", bucket.url, *flags], stderr=subprocess.DEVNULL,
                              preexec_fn=die_with_parent) as restore:
            try:
                wait_until("a download hangs", lambda: bucket.s3.hanging, 60)
            finally:
                restore.kill()
        bucket.s3.fault = None
        preview = _restore(cluster, node, bucket.url, "--resume", "--dry-run", *flags)
        expect(0 < preview["already_restored"] < preview["records"], f"{preview}")
        bucket.take_reads()
        answer = _restore(cluster, node, bucket.url, "--resume", *flags)
        expect(answer["records"] + answer["expired"] == bucket.records, f"{answer}")
        expect(_export(cluster, node) == bucket.kept, "the keys differ")
        expect((reads := bucket.reads()) < 2 * bucket.all_reads, f"{reads} downloads")
        expect(not os.listdir(bucket.scratch), "the killed restore's files are left")


def test_damage_ends_a_restore_and_names_the_object(cluster):
    with _bucket(cluster) as bucket:
        flags = ["--scratch", bucket.scratch]
        packs = [name for name in bucket.s3.list() if "/packs/" in name]
        node, content = cluster.first(2), bucket.s3.get(packs[-1])
        bucket.s3.put(packs[-1], content[:-1])
        done = run(cluster, "restore", bucket.url, *flags, node=node, status=1)
        expect(b"is truncated" in done.stderr and bucket.reads() == 0, f"{done}")
        expect(_export(cluster, node, "") == {}, "a refused restore has written")
        bucket.s3.put(packs[-1], content)
        for target, kind in ((node, []), (cluster.first(2), ["--prefix", "kept/"])):
            bucket.take_reads()
            bucket.fail_halfway("corrupt")
            done = run(cluster, "restore", bucket.url, *flags, *kind, node=target, status=1)
            named = any(os.path.basename(name).encode() in done.stderr for name in packs)
            expect(named and b"is damaged" in done.stderr, f"{done}")
            if kind:
                written = _export(cluster, target).items()
                expect(written and written < bucket.kept.items(), "a damaged record was written")
            bucket.s3.fault = None
            _restore(cluster, target, bucket.url, "--resume", *flags, *kind)
            expect(_export(cluster, target) == bucket.kept, f"the keys differ after {kind}")


def test_a_store_is_rebuilt_on_a_volume_of_its_old_size(cluster):
    url, rows = "file://" + cluster.path("location"), _rows("kept/", 1700, MIB // 32)
    with small_disks(cluster, "120m"):
        old = cluster.first(16)
        _import(cluster, old, rows)
        take_backup(cluster, url)
        old.kill()

    def await_answer(node, what, condition):
        wait_until(what, lambda: condition(node.call("GET", "/readyz")), 60, 0.05,
                   (Failure, OSError))

    flags = ["--backup-to", url, "--restore-if-new"]
    with small_disks(cluster, "48m"):
        node = cluster.first(16, *flags)
        need = re.compile(rb"needs \d+ MiB of scratch space for the download and 5\d MiB for the")
        await_answer(node, "the node says what it needs", lambda answer: need.search(answer.body))
        expect(node.terminate() == 0, node.log())  # which releases the location
    with small_disks(cluster, "120m"):
        node = cluster.first(16, *flags)
        await_answer(node, "the node is ready", lambda answer: answer.status == 200)
        expect(_export(cluster, node) == {row["key"]: (row["value"], False) for row in rows},
               "the keys differ")


def test_a_dry_run_says_what_a_restore_then_does(cluster):
    node = cluster.first(2)
    sources = cluster.path("directory"), "file://" + cluster.path("location")
    _import(cluster, node, _rows("kept/", 2500, 10) + _rows("other/", 30, 10, ttl="1h"))
    for source in sources:
        take_backup(cluster, source)
    for source in sources:
        run(cluster, "restore", source, "--dry-run", node=node, status=4)
        run(cluster, "del", "--prefix", "kept/1", node=node)  # 1,111 keys
        run(cluster, "put", "kept/0", "newer", node=node)
        before, prefix = _export(cluster, node, ""), ["--prefix", "kept/"]
        for flags, counts, says in (
                ([], (1111, 1389, 0), "write 1,111 records .* would skip: 1,389"),
                (["--overwrite"], (2500, 0, 1389), "write 2,500 records .* overwrite: 1,389")):
            answer = _restore(cluster, node, source, "--dry-run", *prefix, *flags)
            expect((answer["records"], answer["skipped"], answer["overwritten"]) == counts,
                   f"{answer}")
            done = run(cluster, "restore", source, "--dry-run", *prefix, *flags, node=node)
            expect(re.fullmatch(f"dry run: would {says}\n", done.stdout.decode()), f"{done}")
        expect(_export(cluster, node, "") == before, "a dry run has written")
        answer = _restore(cluster, node, source, *prefix)
        expect((answer["records"], answer["skipped"]) == (1111, 1389), f"{answer}")

        empty = cluster.first(4)
        preview = _restore(cluster, empty, source, "--dry-run")
        expect(preview["records"] == 2530 and _export(cluster, empty, "") == {}, f"{preview}")
        expect(_restore(cluster, empty, source).items() < preview.items(), f"{preview}")
        empty.kill()


def test_a_time_may_be_relative_to_now(cluster):
    url = "file://" + cluster.path("location")
    cluster.first(1)
    made = take_backup(cluster, url)["time"]
    wait_until("the backup is a second old", lambda: time.time() * 1000 > made + 1000)
    for command in (["restore", url, "--dry-run"], ["backup", "verify", url]):
        for flags in (["--at", "-1s"], ["--at=-0.5s"]):
            answer = json.loads(run(cluster, "-o", "json", *command, *flags).stdout)
            expect(answer["time"] == made, f"{answer}")
        for earlier in ("-1h30m", "-99999999d"):
            done = run(cluster, *command, "--at", earlier, status=3)
            expect(b"the oldest is from" in done.stderr, f"{done}")
        for wrong in ("10m", "-10", "-", "--10m", "-10m-5s"):
            done = run(cluster, *command, "--at", wrong, status=2)
            expect(b"such as -10m" in done.stderr, f"{done}")
