"""Large values in blob files: restarts, new replicas and backups."""
import glob
import os
import struct
from concurrent import futures
from pathlib import Path

from harness import Skipped, expect, wait_until


def _put_values(node, prefix):
    values = {f"{prefix}{i}": os.urandom(32 << 10) for i in range(4)}
    for key, value in values.items():
        answer = node.call("PUT", f"/v1/kv/{key}", value)
        expect(answer.status == 201, f"put {key}: {answer}")
    return values


def _expect_values(node, values):
    for key, value in values.items():
        expect(node.call("GET", f"/v1/kv/{key}").body == value, f"{key} has another value")


def _run(cluster, *arguments, node=None):
    done = cluster.cli(*arguments, node=node)
    expect(done.returncode == 0, f"{arguments}: {done.stderr!r}")


def _blob_files(node):
    return glob.glob(f"{node.folder}/rows/0-*/*.blob")


def test_blob_files_reach_replicas_and_backups(cluster):
    node = cluster.first(1)
    values = _put_values(node, "old")
    node.terminate()
    node.start()
    values |= _put_values(node, "new")
    backup = cluster.path("backup")
    _run(cluster, "backup", backup)
    expect(glob.glob(f"{backup}/shard-0/*.blob"), "the backup has a blob file")

    joined = [cluster.join(), cluster.join()]
    cluster.wait_healthy()
    cluster.expect_equal_replicas()
    expect(all(_blob_files(each) for each in joined), "snapshots carry blob files")

    restored = cluster.new_node("--shards", "2").start()
    _run(cluster, "restore", backup, node=restored)
    _expect_values(restored, values)


def test_a_blob_file_that_hangs_while_it_opens_does_not_block_the_worker(cluster):
    library = cluster.program("tests/cluster/libslow_reads.so")
    if not os.path.exists(library):
        raise Skipped("a sanitizer's build cannot preload the library that delays reads")
    control = Path(cluster.path("slow-reads"))  # the delay in microseconds, then a count of reads
    control.write_bytes(bytes(16))

    def set_delay(microseconds):
        with control.open("r+b") as file:
            file.write(struct.pack("q", microseconds))

    environment = {"LD_PRELOAD": library, "DECREE_SLOW_READS": str(control)}
    cluster.outfit = lambda node: setattr(node, "environment", environment)
    node = cluster.first(1, "--workers", "1")
    values = _put_values(node, "k")
    _run(cluster, "backup", cluster.path("backup"))  # flushes
    node.terminate()
    node.start()
    cluster.wait_healthy()
    expect(node.call("GET", "/v1/kv/k").status == 404, "the shard serves")  # caches the table
    set_delay(600_000_000)
    with futures.ThreadPoolExecutor(1) as pool:
        try:
            first = pool.submit(node.call, "GET", "/v1/kv/k0?timeout=30s", timeout=40)
            wait_until("a read hangs", lambda: any(control.read_bytes()[8:]), 20)
            second = node.call("GET", "/v1/kv/k1?timeout=100ms")
            expect(second.status >= 500, f"the worker answers with a timeout: {second.status}")
        finally:
            set_delay(0)
        expect(first.result().body == values["k0"], "the first read ends with its value")
