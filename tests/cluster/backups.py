"""Fills, backs up and restores a cluster."""
import ctypes
import glob
import json
import mmap
import random
import re
import subprocess

from harness import die_with_parent, expect, wait_until
from peer import hash64
from records import write_json_lines

MIB = 1 << 20


def records_in(count, size):
    """What cannot be compressed, so that a backup takes its time."""
    rng = random.Random(1)
    return {f"kept/{i}": rng.randbytes(size // 2).hex() for i in range(count)}


def filled_cluster(cluster, records):
    path = cluster.path("records.jsonl")
    write_json_lines(records, path)
    done = cluster.cli("--timeout", "60s", "import", path)
    expect(done.returncode == 0, f"import: {done.stderr!r}")


def start_backup(cluster, directory, arrived="shard-*", flags=()):
    """In the background; returns once files of these shards arrive, if any are named."""
    endpoints = ",".join(f"127.0.0.1:{n.rpc}" for n in cluster.live())
    process = subprocess.Popen(
        [cluster.program("decree"), "--endpoints", endpoints, "-o", "json", "backup", directory,
         *flags],
        stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
        preexec_fn=die_with_parent)
    if arrived:
        wait_until("files arrive", lambda: glob.glob(f"{directory}/{arrived}/*.sst"), 60, 0.02)
    return process


def take_backup(cluster, directory, *flags):
    done = cluster.cli("-o", "json", "backup", directory, *flags)
    expect(done.returncode == 0, f"backup: {done.returncode} {done.stderr!r}")
    return json.loads(done.stdout)


def restore_backup(cluster, directory, shards, *flags):
    """Into a new cluster of one node, which is returned."""
    node = cluster.new_node("--shards", str(shards)).start()
    done = cluster.cli("restore", directory, *flags, node=node, seconds=120)
    expect(done.returncode == 0, f"restore: {done.returncode} {done.stderr!r}")
    return node


def relist(path):
    """Lists a changed file of a shard in its backup's manifest, as if it had been copied so."""
    size = path.stat().st_size
    with path.open("rb") as file, mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_COPY) as data:
        checksum = hash64((ctypes.c_char * size).from_buffer(data))
    manifest = path.parents[1] / "MANIFEST"
    shard = path.parent.name.replace("-", " ")
    body = re.sub(rf"(?s)(\n{shard} .*?\nfile {path.name}) \w+ \w+", rf"\1 {size} {checksum:016x}",
                  manifest.read_text().rpartition("check ")[0], count=1).encode()
    manifest.write_bytes(body + b"check %016x\n" % hash64(body))


def expect_refused(cluster, target, backup, *words):
    """By a verification, and by each kind of restore before it writes to the empty `target`."""
    for command in (["backup", "verify"], ["restore"], ["restore", "--prefix", "kept/"]):
        done = cluster.cli(*command, backup, node=target)
        named = all(word.encode() in done.stderr for word in words)
        expect(done.returncode == 1 and named, f"{command}: {done}")
    done = cluster.cli("scan", "--count", node=target)
    expect(done.stdout == b"0\n", f"a refused restore has written: {done}")
