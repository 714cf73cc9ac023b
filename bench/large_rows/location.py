"""Backups of the filled cluster to MinIO on loopback: the rows of bench/backups.py.

`decree backup` uploads, with the code that the schedule uses. CPU time is that of the command and
the nodes, without MinIO's. A command's memory is its whole peak RSS. A node's extra memory is its
peak RSS during the command, minus its RSS before.

cost: a full backup, the backups of the idle store, and a fetch.
restore: that backup into two new clusters, from the bucket and from the fetched directory.
disk: the peak disk use of a restore from the bucket, which is that of the download and of one node.
It is sampled, and the size of two average shards is subtracted. The restored store is that node's
directory once it is idle.
throughput: 64 requests in flight, half of them puts. Each interval between backups has four
windows: the backup, a third of the rest for the compactions that it causes, and two calm ones. The
reference is the mean of the calm windows before and after the backup. The control compares the two
calm windows of one interval. MinIO runs on the same cores, so its CPU time lowers the ratios.
tenfold: a backup, a fetch and a restore with values of ten times the size, on one node.
"""
import contextlib
import importlib
import json
import os
import resource
import statistics
import subprocess
import tempfile
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any, NamedTuple

from .cluster import Cluster
from .intervals import end_interval_after
from .node import process_cpu_seconds, resident_mib
from .report import Figure, at_least, at_most
from .subject import Subject

_object_stores: Any = importlib.import_module("object_stores")  # of the cluster tests; no types
_MEMORY_TARGET = at_most(128)


class Cost(NamedTuple):
    answer: dict[str, Any]
    seconds: float
    command_cpu_s: float
    cpu_s: float  # with the nodes', until they are idle again
    command_mib: float
    node_extra_mib: float  # of the node that grew the most


@contextlib.contextmanager
def minio(subject: Subject) -> Iterator[Any]:
    with subject.harness_cluster() as host, _object_stores.Minio(host) as s3, s3.exported():
        yield s3


def _children_cpu_seconds() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)  # MinIO counts only once it has ended
    return usage.ru_utime + usage.ru_stime


def _idle_cpu_seconds(cluster: Cluster) -> float:
    """The nodes' CPU time, as of the start of their first idle half second."""
    while True:
        before = cluster.cpu_seconds()
        time.sleep(0.5)
        if cluster.cpu_seconds() - before < 0.05:
            return before


def _run(command: list[str]) -> tuple[dict[str, Any], float]:
    """The JSON answer and the peak RSS in MiB. getrusage would include the RSS of this script."""
    peak_mib = 0.0
    with tempfile.TemporaryFile() as errors, subprocess.Popen(
            command, stdout=subprocess.PIPE, stderr=errors) as process:
        while True:
            with contextlib.suppress(IndexError, OSError):  # it has just ended
                peak_mib = max(peak_mib, resident_mib(process.pid, "VmHWM"))
            with contextlib.suppress(subprocess.TimeoutExpired):
                output = process.communicate(timeout=0.02)[0]
                break
        if process.returncode != 0:
            errors.seek(0)
            raise RuntimeError(f"decree failed: {errors.read()[-300:].decode(errors='replace')}")
    return json.loads(output), peak_mib


def _cost(subject: Subject, cluster: Cluster, *arguments: str) -> Cost:
    os.sync()
    _idle_cpu_seconds(cluster)
    for pid in cluster.pids():
        Path(f"/proc/{pid}/clear_refs").write_text("5")  # resets the peak RSS
    resident = {pid: resident_mib(pid) for pid in cluster.pids()}
    nodes_s, command_s, started = cluster.cpu_seconds(), _children_cpu_seconds(), time.monotonic()
    answer, command_mib = _run(subject.cli(cluster, "--timeout", "60s", "-o", "json", *arguments))
    seconds, command_s = time.monotonic() - started, _children_cpu_seconds() - command_s
    return Cost(answer, seconds, command_s, command_s + _idle_cpu_seconds(cluster) - nodes_s,
                command_mib, max(resident_mib(pid, "VmHWM") - mib for pid, mib in resident.items()))


def _full_and_fetch(subject: Subject, cluster: Cluster, url: str, directory: Path,
                    label: str = "") -> tuple[Cost, list[Figure]]:
    full = _cost(subject, cluster, "backup", url)
    fetch = _cost(subject, cluster, "backups", "fetch", url, str(directory))
    return full, [
        Figure(f"{label}full backup: s", full.seconds),
        Figure(f"{label}full backup: CPU s", full.cpu_s),
        Figure(f"{label}full backup: uploaded MiB", full.answer["bytes_uploaded"] / 2**20),
        Figure(f"{label}full backup: command's MiB", full.command_mib, _MEMORY_TARGET),
        Figure(f"{label}full backup: a node's extra MiB", full.node_extra_mib, _MEMORY_TARGET),
        Figure(f"{label}fetch: s", fetch.seconds),
        Figure(f"{label}fetch: command's MiB", fetch.command_mib, _MEMORY_TARGET)]


def cost(subject: Subject) -> Iterator[Figure]:
    with minio(subject) as s3, subject.scratch() as directory:
        full, figures = _full_and_fetch(subject, subject.cluster, s3.url(), directory / "fetched")
        yield from figures
        for _ in range(subject.sizes.rounds):
            idle = _cost(subject, subject.cluster, "backup", s3.url())
            yield Figure("idle backup: CPU s", idle.cpu_s)
            yield Figure("idle backup: CPU / full", idle.cpu_s / full.cpu_s, at_most(0.1))
            yield Figure("idle backup: uploaded / full", idle.answer["bytes_uploaded"] /
                         full.answer["bytes_uploaded"], at_most(0.01))


def restore(subject: Subject) -> Iterator[Figure]:
    costs = []
    with minio(subject) as s3, subject.scratch() as directory:
        fetched = str(directory / "fetched")
        subject.command(subject.cluster, "backup", s3.url())
        subject.command(subject.cluster, "backups", "fetch", s3.url(), fetched)
        for name, source in (("directory", [fetched]),
                             ("bucket", [s3.url(), "--scratch", str(directory)])):
            with subject.settled_cluster(balancer=False) as cluster:
                costs.append(_cost(subject, cluster, "restore", *source))
            yield Figure(f"restore from the {name}: s", costs[-1].seconds)
            yield Figure(f"restore from the {name}: command's CPU s", costs[-1].command_cpu_s)
            yield Figure(f"restore from the {name}: CPU s", costs[-1].cpu_s)
            yield Figure(f"restore from the {name}: command's MiB", costs[-1].command_mib)
    local, remote = costs
    yield Figure("restore: command's CPU, bucket / directory",
                 remote.command_cpu_s / local.command_cpu_s)
    yield Figure("restore: CPU, bucket / directory", remote.cpu_s / local.cpu_s, at_most(1.4))


def _allocated_mib(directory: Path) -> float:
    blocks = {}  # by inode, because a checkpoint has hard links
    for folder, _, names in os.walk(directory):
        for name in names:
            with contextlib.suppress(FileNotFoundError):
                status = os.stat(os.path.join(folder, name))
                blocks[status.st_ino] = status.st_blocks
    return sum(blocks.values()) * 512 / 2**20


def disk(subject: Subject) -> Iterator[Figure]:
    with (minio(subject) as s3, subject.scratch() as directory,
          subject.settled_cluster(balancer=False) as cluster, ThreadPoolExecutor(1) as thread):
        backup = json.loads(subject.command(subject.cluster, "-o", "json", "backup", s3.url()))
        running = thread.submit(_cost, subject, cluster, "restore", s3.url(), "--scratch",
                                str(directory))
        samples = []
        while not running.done():
            samples.append((_allocated_mib(directory), _allocated_mib(cluster.entry.data)))
            time.sleep(0.05)
        running.result()
        store_mib = _allocated_mib(cluster.entry.data)
    peak_mib = max(download + node for download, node in samples)
    two_shards_mib = 2 * backup["bytes_uploaded"] / backup["shards"] / 2**20
    yield Figure("restored store: MiB", store_mib)
    yield Figure("peak download of a restore: MiB", max(download for download, _ in samples))
    yield Figure("peak disk use of a restore: MiB", peak_mib)
    yield Figure("peak disk use of a restore, less two shards / restored store",
                 (peak_mib - two_shards_mib) / store_mib, at_most(1.3))


def throughput(every_s: float, subject: Subject) -> Iterator[Figure]:
    sizes, cluster = subject.sizes, subject.cluster
    backups: list[tuple[float, float]] = []  # the seconds of each, and of each later window
    with minio(subject) as s3:
        subject.command(cluster, "backup", s3.url())
        with subject.start_load(cluster, sizes.keys, sizes.value_bytes, 50) as load:
            for _ in range(3):  # the writes for the first backup
                end_interval_after(every_s / 3, load)
            for _ in range(sizes.rounds):
                minio_s, started = process_cpu_seconds(s3.process.pid), time.monotonic()
                answer = json.loads(subject.command(cluster, "-o", "json", "backup", s3.url()))
                load.next_interval()
                seconds = time.monotonic() - started
                backups.append((seconds, max(every_s - seconds, every_s / 4) / 3))
                yield Figure("backup under load: s", seconds)
                yield Figure("backup under load: uploaded MiB", answer["bytes_uploaded"] / 2**20)
                yield Figure("backup under load: MinIO's CPU s",
                             process_cpu_seconds(s3.process.pid) - minio_s)
                for _ in range(3):
                    end_interval_after(backups[-1][1], load)
            windows = load.finish()
    for number, (seconds, window_s) in enumerate(backups):
        before, during, after, calm, later = (one.rate for one in windows[4 * number + 2:][:5])
        reference = statistics.mean((before, calm))
        mean = (during * seconds + (after + 2 * reference) * window_s) / (seconds + 3 * window_s)
        yield Figure("without a backup: requests/s", reference)
        yield Figure("throughput: control, calm / calm", later / calm)
        yield Figure("throughput: during a backup / without", during / reference)
        yield Figure("throughput: over the interval / without", mean / reference, at_least(0.93))
    yield Figure("throughput: failed requests", sum(one.failed for one in windows), at_most(0))


def tenfold(subject: Subject) -> Iterator[Figure]:
    sizes = subject.sizes
    with minio(subject) as s3:
        with (subject.scratch() as directory,
              subject.settled_cluster(nodes=1, keys=sizes.keys,
                                      value_bytes=10 * sizes.value_bytes) as cluster):
            yield from _full_and_fetch(subject, cluster, s3.url(), directory / "fetched",
                                       "tenfold ")[1]
        with subject.scratch() as directory, subject.settled_cluster(nodes=1) as cluster:
            restored = _cost(subject, cluster, "restore", s3.url(), "--scratch", str(directory))
    yield Figure("tenfold restore: s", restored.seconds)
    yield Figure("tenfold restore: CPU s", restored.cpu_s)
    yield Figure("tenfold restore: command's MiB", restored.command_mib)
