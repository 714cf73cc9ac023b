"""With 1 GiB of memory, an oversized or endless file gets an error that names it."""
import os
import resource
import shutil
import subprocess
from pathlib import Path

from backups import relist
from certificates import Authority
from harness import Skipped, die_with_parent, expect, wait_until

ROOT = Path(__file__).resolve().parents[3]
GIB = 1 << 30


def _limit_memory():
    die_with_parent()
    resource.setrlimit(resource.RLIMIT_DATA, (GIB, GIB))


def _run(*command):
    return subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True,
                          preexec_fn=_limit_memory, timeout=60, check=False)


def _require_limits(cluster):
    if "Sanitizer" in _run(cluster.program("decree"), "--version").stderr:
        raise Skipped("a sanitizer's shadow memory exceeds the limit")


def _expect_error(done, path, *words):
    said = done.stdout + done.stderr
    expect(done.returncode in (1, 2) and all(word in said for word in (str(path), *words)), done)


def _oversized(path, start=b""):
    path = Path(path)
    path.write_bytes(start)
    os.truncate(path, 2 * GIB)
    return path


def _copy_of_backup(cluster, golden):
    return Path(shutil.copytree(ROOT / "tests/testdata/formats" / golden, cluster.path(golden)))


def _verify(cluster, directory):
    return _run(cluster.program("decree"), "backup", "verify", directory)


def test_an_oversized_file_that_a_backup_lists_is_refused(cluster):
    _require_limits(cluster)
    for golden, name, says in (("v3/backup-2", "UNDO", "is damaged at byte"),
                               ("v1/backup", "CURRENT", "limit of 4096"),
                               ("v3/backup-4-partial", "RANGE", "limit of 4096")):
        directory = _copy_of_backup(cluster, golden)
        path = directory / "shard-0" / name
        relist(_oversized(path, path.read_bytes()))
        _expect_error(_verify(cluster, directory), path, says)


def test_an_undo_file_may_be_larger_than_memory(cluster):
    _require_limits(cluster)
    directory = _copy_of_backup(cluster, "v3/backup-2")
    path = directory / "shard-0/UNDO"
    with path.open("r+b") as undo:
        undo.seek(0, os.SEEK_END)
        for number in range(1200):  # rows of 1 MiB after all others, which hold no client's keys
            undo.write(b"\x05z%04d\x01\x80\x80\x40" % number)
            undo.seek(1 << 20, os.SEEK_CUR)
        undo.truncate()
    relist(path)
    done = _verify(cluster, directory)
    expect(done.returncode == 0, done)


def test_tls_files_are_read_with_a_bound(cluster):
    _require_limits(cluster)
    authority = Authority(cluster.path("tls"))
    authority.issue("node")
    large = _oversized(cluster.path("large.pem"), b"-----BEGIN CERTIFICATE-----\n")
    endpoint = f"127.0.0.1:{cluster.free_port()}"
    for path in (str(large), "/dev/zero"):
        for flag in ("--tls-cert", "--tls-key", "--tls-ca"):
            flags = authority.flags("node")
            flags[flags.index(flag) + 1] = path
            for command in (
                    [*cluster.new_node(*flags).command(), "--check-config"],
                    [cluster.program("decree"), "--endpoints", endpoint, *flags, "status"]):
                _expect_error(_run(*command), path, "limit of 16 MiB")


def test_other_files_that_a_user_names_are_read_with_a_bound(cluster):
    _require_limits(cluster)
    decree = [cluster.program("decree"), "--endpoints", f"127.0.0.1:{cluster.free_port()}"]
    for path in (str(_oversized(cluster.path("large"))), "/dev/zero"):
        for command in ([*cluster.new_node("--config", path).command(), "--check-config"],
                        [*cluster.new_node("--auth-file", path).command(), "--check-config"],
                        [*decree, "--token-file", path, "status"],
                        [*decree, "batch", path],
                        [*decree, "bench", "report", path, "--html", cluster.path("page.html")]):
            _expect_error(_run(*command), path, "limit of")


def test_a_recovery_reads_surveys_with_a_bound(cluster):
    _require_limits(cluster)
    node, *lost = cluster.of(3, 1)
    for each in cluster.nodes:
        each.kill()
    surveys = Path(cluster.path("surveys"))
    surveys.mkdir()
    command = [*node.command(), "--recover", "all", "--left", str(node.id), "--surveys", surveys,
               "--lost", ",".join(str(each.id) for each in lost)]
    for path in (surveys / f"node-{node.id}.survey", surveys / "node-9.survey"):
        for make, says in ((_oversized, "limit of 16777216"), (os.mkfifo, "not a regular file")):
            make(path)
            _expect_error(_run(*command), path, says)
            path.unlink()


def test_a_start_does_not_wait_for_a_fifo_in_its_directory(cluster):
    _require_limits(cluster)
    node = cluster.first(1)
    expect(node.terminate() == 0, node.log())
    node.preexec = _limit_memory
    path = Path(node.folder, "ORPHANED_LOCKS")
    for make, says in ((_oversized, f"has {2 * GIB} bytes"), (os.mkfifo, "is not a regular file")):
        make(path)
        node.start()
        wait_until("the error", lambda words=says: f"{path} {words}" in node.log(), 30)
        expect(node.terminate() == 0, node.log())
        path.unlink()
