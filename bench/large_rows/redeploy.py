"""A store without a persistent disk: two rows of bench/backups.py.

start: three new nodes restore the filled cluster's backup, and stop without a write. The upload is
the growth of MinIO's directory, in whole blocks.
stop: the time of decree_close for an embedded store with 1,000 new keys, with a backup to a
directory and without one. The control is a second run without.
"""
import ctypes
import json
import time
from collections.abc import Iterator
from pathlib import Path

from .location import minio
from .node import allocated_mib, wait_until
from .report import Figure, at_most
from .subject import Subject

_KEYS = 1000


def start(subject: Subject) -> Iterator[Figure]:
    with minio(subject) as s3, subject.harness_cluster() as cluster:
        backup = json.loads(subject.command(subject.cluster, "-o", "json", "backup", s3.url()))
        before_mib = allocated_mib(Path(s3.data))
        nodes = cluster.gatherers(3, subject.sizes.shards)
        for node in nodes:
            node.flags += ["--backup-to", s3.url(), "--restore-if-new"]
            node.spawn()
        for node in nodes:
            node.await_ports(60)
        wait_until("the restored store has its first backup",
                   lambda: nodes[0].call("GET", "/readyz").status == 200 and
                   nodes[0].get_json("/v1/admin/cluster")["backup"]["time"], 3600)
        if any(node.terminate(60) for node in nodes):
            raise RuntimeError("a stop has failed")
        uploaded_mib = allocated_mib(Path(s3.data)) - before_mib
    yield Figure("start on an empty disk: uploaded MiB", uploaded_mib)
    yield Figure("start on an empty disk: uploaded / store",
                 uploaded_mib * 2**20 / backup["bytes_uploaded"], at_most(0.01))


def _close_seconds(subject: Subject, shards: int, backs_up: bool) -> float:
    library = ctypes.CDLL(str(subject.build / "server/c_api/libdecree.so"))

    def call(name: str, *arguments: object) -> None:
        if code := getattr(library, name)(*arguments, None):
            raise RuntimeError(f"{name} returned {code}")

    with subject.scratch() as directory:
        settings = [f"shards={shards}", *([f"backup_to=file://{directory}/to"] if backs_up else [])]
        db = ctypes.c_void_p()
        call("decree_open", bytes(directory / "data"),
             (ctypes.c_char_p * (len(settings) + 1))(*map(str.encode, settings)), ctypes.byref(db))
        wait_until("the first backup", lambda: not backs_up or any(directory.glob("to/index/*")))
        for number in range(_KEYS):
            key, value = b"%d" % number, bytes(subject.sizes.value_bytes)
            call("decree_put", db, key, ctypes.c_size_t(len(key)), value,
                 ctypes.c_size_t(len(value)), None, None)
        started = time.monotonic()
        call("decree_close_and_report", db)
        return time.monotonic() - started


def stop(subject: Subject) -> Iterator[Figure]:
    for _ in range(subject.sizes.rounds):
        for shards in (1, subject.sizes.shards):
            plain, backed_up, control = (_close_seconds(subject, shards, backs_up)
                                         for backs_up in (False, True, False))
            yield Figure(f"stop, {shards} shards: control, s", control - plain)
            yield Figure(f"stop, {shards} shards: added by the last backup, s", backed_up - plain,
                         at_most(0.3))
