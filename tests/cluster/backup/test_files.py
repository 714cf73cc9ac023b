"""Backups whose files have the wrong size or type, and interrupts while a file is read."""
import contextlib
import glob
import json
import os
import shutil
import signal
import subprocess
from pathlib import Path

from backups import filled_cluster, records_in, restore_backup, take_backup
from harness import die_with_parent, expect, wait_until
from peer import hash64

HUGE = 1 << 40  # No machine reads this much within a test's timeout.
FORMATS = Path(__file__).resolve().parents[2] / "testdata/formats"


def _resize(path, size):
    path.touch()
    os.truncate(path, size)


DAMAGE = {
    "oversized": lambda path: _resize(path, HUGE),
    "short": lambda path: _resize(path, 1),
    "FIFO": os.mkfifo,
    "directory": os.mkdir,
    "device": lambda path: path.symlink_to("/dev/zero"),
}


@contextlib.contextmanager
def _replaced(path, make):
    original = path.parents[1] / "original"
    existed = path.exists()
    if existed:
        path.rename(original)
    make(path)
    yield
    (path.rmdir if path.is_dir() else path.unlink)()
    if existed:
        original.rename(path)


def _backup(cluster):
    cluster.first(shards=1)
    filled_cluster(cluster, records_in(50, 100))
    directory = Path(cluster.path("backups/first"))
    take_backup(cluster, directory)
    return directory


def test_a_restore_and_a_verify_refuse_a_file_before_reading_it(cluster):
    cluster.first(shards=1)
    for golden, patterns in (
            ("v3/backup-2", ("MANIFEST", "*/*.sst", "*/CURRENT", "*/MANIFEST-*", "*/UNDO")),
            ("v3/backup-4-partial", ("*/RANGE",))):
        directory = Path(shutil.copytree(FORMATS / golden, cluster.path(golden)))
        paths = [max(directory.glob(pattern)) for pattern in patterns]
        for path in (*paths, directory / "shard-0/999999.log"):
            for kind, make in DAMAGE.items():
                with _replaced(path, make):
                    for command in (["backup", "verify"], ["restore", "--accept-loss"]):
                        done = cluster.cli(*command, directory)
                        named = path.name.lower().encode() in done.stderr.lower()
                        expect(done.returncode == 1 and named, f"{kind} {path}: {done}")
    expect(cluster.cli("scan", "--count").stdout == b"0\n", "a refused restore has written")


def test_files_that_are_not_in_the_manifest_never_block(cluster):
    directory = _backup(cluster)
    for name in ("IDENTITY", "UNDO", "RANGE", "LOCK", "LOG", "999999.sst", "MANIFEST-999999",
                 "OPTIONS-999999", "rsync.log", "@eaDir"):
        for kind in ("oversized", "FIFO", "directory", "device"):
            with _replaced(directory / "shard-0" / name, DAMAGE[kind]):
                done = cluster.cli("backup", "verify", directory)
                refused = name in ("IDENTITY", "UNDO", "RANGE")
                expect(done.returncode == int(refused), f"{kind} {name}: {done}")


def test_a_backup_does_not_read_a_bad_file_of_its_base(cluster):
    base = _backup(cluster)
    table = max(base.glob("*/*.sst"))
    second = Path(cluster.path("backups/second"))
    for kind, make in DAMAGE.items():
        for path in (table, base / "MANIFEST"):
            with _replaced(path, make):
                take_backup(cluster, second)
                expect(cluster.cli("backup", "verify", second).returncode == 0, f"{kind} {path}")
                shutil.rmtree(second)
        with _replaced(base / "MANIFEST", make):
            done = cluster.cli("backup", "--base", base, second)
            expect(done.returncode == 1 and not second.exists(), f"{kind}: {done}")


def test_a_resumed_backup_does_not_read_a_bad_file_of_its_own(cluster):
    directory = _backup(cluster)
    table = max(directory.glob("*/*.sst"))
    for kind in ("oversized", "FIFO", "device"):
        os.rename(directory / "MANIFEST", directory / "UNFINISHED")
        for name in ("UNFINISHED", "MANIFEST.tmp", "JOB") if kind != "oversized" else ("JOB",):
            with _replaced(directory / name, DAMAGE[kind]):
                done = cluster.cli("backup", directory)
                expect(done.returncode in (1, 4) and name.encode() in done.stderr, f"{done}")
        table.unlink()
        DAMAGE[kind](table)
        take_backup(cluster, directory)
        expect(cluster.cli("backup", "verify", directory).returncode == 0, kind)


def test_symbolic_links_to_the_right_files_work(cluster):
    directory = _backup(cluster)
    (directory / "moved").mkdir()
    for number, path in enumerate([directory / "MANIFEST", *directory.glob("shard-*/*")]):
        path.rename(directory / f"moved/{number}")
        path.symlink_to(os.path.relpath(directory / f"moved/{number}", path.parent))
    second = cluster.path("backups/second")
    expect(take_backup(cluster, second)["base"] == str(directory), "it has no base")
    restored = restore_backup(cluster, directory, 1)
    expect(cluster.cli("scan", "--count", node=restored).stdout == b"50\n", "records are missing")
    shutil.rmtree(directory)
    done = cluster.cli("-o", "json", "backup", "verify", second)
    expect(done.returncode == 0 and json.loads(done.stdout)["records"] == 50, f"{done}")


def _has_open(process, path):
    expect(process.poll() is None, "it has ended before the signal")
    with contextlib.suppress(OSError):  # a descriptor was closed meanwhile
        return str(path) in map(os.readlink, glob.glob(f"/proc/{process.pid}/fd/*"))
    return False


def test_a_signal_stops_a_restore_and_a_verify_within_a_file(cluster):
    node = cluster.first(shards=1)
    directory = Path(shutil.copytree(FORMATS / "v1/backup", cluster.path("a copy"))).resolve()
    table = min(directory.glob("shard-0/*.sst"))
    body = (directory / "MANIFEST").read_bytes().rpartition(b"check ")[0]
    name = table.name.encode()
    body = body.replace(b"%s %d" % (name, table.stat().st_size), b"%s %d" % (name, HUGE), 1)
    (directory / "MANIFEST").write_bytes(body + b"check %016x\n" % hash64(body))
    os.truncate(table, HUGE)
    for command in (["backup", "verify"], ["restore", "--accept-loss"]):
        for number in (signal.SIGTERM, signal.SIGINT):
            with subprocess.Popen(
                    [cluster.program("decree"), "--endpoints", f"{node.host}:{node.rpc}", *command,
                     directory], stderr=subprocess.PIPE, preexec_fn=die_with_parent) as process:
                try:
                    wait_until("the file is read", lambda: _has_open(process, table), 60, 0.01)
                    process.send_signal(number)
                    said = process.communicate(timeout=30)[1]
                finally:
                    process.kill()
            expect(process.returncode == 130 and b"damaged" not in said, f"{command}: {said}")
    advice = f"{node.rpc} restore --resume --accept-loss '{directory}'`"
    expect(advice.encode() in said, f"the command to resume is incomplete: {said}")
