"""Row bulk-options: each option and each resume of a bulk job, relative to the plain job.

The jobs run on one node with 8 shards and a fiftieth of --keys, because replication would add the
same work to all of them. The CPU time covers the command and the node. A job that writes ends with
a stop of the node, so that it pays for its tables whether or not its rows would fit into memory.
The plain import and export use JSON Lines. A job that is to be resumed runs in short slices, and
is killed once it has written the given share.
"""
import contextlib
import functools
import json
import resource
import shutil
import signal
import subprocess
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from pathlib import Path
from typing import NamedTuple

from . import records
from .cluster import Cluster
from .report import Figure, at_most
from .subject import Subject

_SHARDS = 8
_KILLED_AT = (10, 65, 98)  # percent
_TARGET = at_most(1.3)
_PRIME = 2_654_435_761  # above any number of keys, so that multiplying permutes them
_HOUR_MS = 3_600_000
_REPORT_INTERVAL_S = 0.5  # of the disks' metrics
_SAMPLED_KEYS = 200

Row = dict[str, object]


class Cost(NamedTuple):
    cpu_s: float
    log_bytes: float = 0


def _wait_until_idle(cluster: Cluster) -> float:
    """Returns the CPU time that the nodes have used."""
    last = cluster.cpu_seconds()
    while True:
        time.sleep(0.2)
        if (now := cluster.cpu_seconds()) - last < 0.005:
            return now
        last = now


def _log_bytes(cluster: Cluster) -> float:
    time.sleep(2 * _REPORT_INTERVAL_S)
    return cluster.metric("decree_disk_log_bytes_total")


def _ended_cpu_seconds() -> float:
    """Of the commands and nodes that have ended."""
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def _file_bytes(directory: Path) -> float:
    return sum(file.stat().st_size for file in directory.rglob("*") if file.is_file())


def _compare(name: str, cost: Cost, plain: Cost) -> Iterator[Figure]:
    yield Figure(f"{name}: CPU / plain", cost.cpu_s / plain.cpu_s, _TARGET)
    if plain.log_bytes:
        yield Figure(f"{name}: log / plain", cost.log_bytes / plain.log_bytes, _TARGET)


class _Jobs:
    def __init__(self, subject: Subject, directory: Path) -> None:
        self._subject = subject
        self._directory = directory
        keys = subject.sizes.keys // 50
        lines = b"".join(records.tsv((number * _PRIME % keys for number in range(keys)),
                                     subject.sizes.value_bytes)).decode().splitlines()
        self._rows: list[Row] = [dict(zip(("key", "value"), line.split("\t"))) for line in lines]
        self._plain = self._input("plain.jsonl", map(json.dumps, self._rows))

    def _input(self, name: str, lines: Iterable[str]) -> str:
        (self._directory / name).write_text("\n".join(lines) + "\n")
        return str(self._directory / name)

    def _with(self, name: str, fields: Callable[[int], Row]) -> str:
        return self._input(name, (json.dumps(row | fields(i)) for i, row in enumerate(self._rows)))

    @contextlib.contextmanager
    def _store(self, imported: str | None = None) -> Iterator[Cluster]:
        with self._subject.temporary_cluster(_SHARDS) as cluster:
            self._subject.command(cluster, "--timeout", "60s", "scan")  # awaits the leaders
            if imported:
                self._subject.command(cluster, "--timeout", "60s", "import", imported)
            yield cluster

    def _read(self, cluster: Cluster, *arguments: str) -> Cost:
        before = _wait_until_idle(cluster) + _ended_cpu_seconds()
        self._subject.command(cluster, "--timeout", "60s", *arguments)
        return Cost(_wait_until_idle(cluster) + _ended_cpu_seconds() - before)

    def _write(self, cluster: Cluster, *arguments: str) -> Cost:
        logged = _log_bytes(cluster)
        before = _wait_until_idle(cluster) + _ended_cpu_seconds()
        self._subject.command(cluster, "--timeout", "60s", *arguments)
        logged = _log_bytes(cluster) - logged
        cluster.entry.terminate()
        return Cost(_ended_cpu_seconds() - before, logged)

    def _write_new_store(self, *arguments: str, imported: str | None = None) -> Cost:
        with self._store(imported) as cluster:
            return self._write(cluster, *arguments)

    def _kill(self, cluster: Cluster, arguments: Sequence[str], written: Callable[[], float],
              goal: float) -> bool:
        """Whether the job was still running."""
        with subprocess.Popen(self._subject.cli(cluster, "--timeout", "60s", *arguments),
                              stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as job:
            while job.poll() is None and written() < goal:
                job.send_signal(signal.SIGCONT)
                time.sleep(0.002)
                job.send_signal(signal.SIGSTOP)
            job.kill()
        return job.returncode == -signal.SIGKILL

    def _written_share(self, cluster: Cluster) -> float:
        sample = self._rows[::1 + len(self._rows) // _SAMPLED_KEYS]
        gets = json.dumps({"ops": [{"op": "get", "key": row["key"]} for row in sample]})
        found = cluster.entry.call("POST", "/v1/batch?timeout=60s", gets.encode()).body
        return sum(bool(row.get("value")) for row in json.loads(found)["results"]) / len(sample)

    def _resumed_writes(self, name: str, job: Sequence[str], plain: Cost) -> Iterator[Figure]:
        for percent in _KILLED_AT:
            with self._store() as cluster:
                if self._kill(cluster, job, functools.partial(self._written_share, cluster),
                              percent / 100):
                    yield from _compare(f"{name} resumed at {percent}%",
                                        self._write(cluster, *job, "--resume"), plain)

    def _resumed_reads(self, cluster: Cluster, job: Sequence[str], resume: Sequence[str],
                       plain: Cost) -> Iterator[Figure]:
        """The output directory holds the result of the same job."""
        whole = _file_bytes(self._directory / "out")
        for percent in _KILLED_AT:
            output = self._output()
            if self._kill(cluster, [*job, output], lambda: _file_bytes(self._directory / "out"),
                          whole * percent / 100) and not Path(output, "MANIFEST").exists():
                yield from _compare(f"{' '.join(job)} resumed at {percent}%",
                                    self._read(cluster, *job, *resume, output), plain)

    def _output(self) -> str:
        """A new path, with no earlier backup beside it."""
        shutil.rmtree(self._directory / "out", ignore_errors=True)
        (self._directory / "out").mkdir()
        return str(self._directory / "out/result")

    def imports(self) -> Iterator[Figure]:
        plain = self._write_new_store("import", self._plain)
        yield Figure("import: CPU s", plain.cpu_s)
        end = int(time.time() * 1000) + _HOUR_MS
        for name, arguments in {
            "--prefix": ["--prefix", "p/", self._plain],
            "of ttl": [self._with("ttl.jsonl", lambda _: {"ttl": "1h"})],
            "of expires_at": [self._with("ends.jsonl", lambda i: {"expires_at": end + i})],
            "of json": [self._input("in.json", [json.dumps(self._rows)])],
            "of csv": [self._input("in.csv", ["key,value", *map("{key},{value}".format_map,
                                                                self._rows)])],
            "of tsv": [self._input("in.tsv", map("{key}\t{value}".format_map, self._rows))],
        }.items():
            yield from _compare(f"import {name}", self._write_new_store("import", *arguments),
                                plain)
        for percent in (0, 1, 50, 100):
            existing = self._input("old.jsonl", (json.dumps(row) for i, row in enumerate(self._rows)
                                                 if i % 100 < percent)) if percent else None
            cost = self._write_new_store("import", "--if-absent", self._plain, imported=existing)
            yield from _compare(f"import --if-absent, {percent}% exist", cost, plain)
        yield from self._resumed_writes("import", ["import", self._plain], plain)

    def exports_and_backups(self) -> Iterator[Figure]:
        with self._store(self._plain) as cluster:
            self._subject.command(cluster, "compact")
            self._read(cluster, "export", self._output())  # fills the caches
            plain = self._read(cluster, "export", self._output())
            yield Figure("export: CPU s", plain.cpu_s)
            for options in ("--no-snapshot", "--stale", "--prefix key", "--format tsv"):
                cost = self._read(cluster, "export", *options.split(), self._output())
                yield from _compare(f"export {options}", cost, plain)
            for job in (["export", "--format", "jsonl"], ["export", "--format", "csv"]):
                yield from _compare(" ".join(job), self._read(cluster, *job, self._output()), plain)
                yield from self._resumed_reads(cluster, job, ["--resume"], plain)
            backup = self._read(cluster, "backup", self._output())
            yield Figure("backup: CPU s", backup.cpu_s)
            base = str(self._directory / "out/result")
            for option in (["--base", base], ["--full"], ["--partial"]):
                target = base + "2" if "--base" in option else self._output()
                cost = self._read(cluster, "backup", *option, target)
                yield from _compare(f"backup {option[0]}", cost, backup)
            yield from self._resumed_reads(cluster, ["backup"], [], backup)
        with self._store(self._with("ttl.jsonl", lambda _: {"ttl": "1h"})) as cluster:
            self._subject.command(cluster, "compact")
            self._read(cluster, "export", self._output())
            cost = self._read(cluster, "export", self._output())
            yield from _compare("export of TTLs", cost, plain)

    def _backup_of(self, imported: str) -> str:
        with self._store(imported) as cluster:
            self._subject.command(cluster, "backup", "--full", imported + ".backup")
        return imported + ".backup"

    def restores(self) -> Iterator[Figure]:
        backup = self._backup_of(self._plain)
        plain = self._write_new_store("restore", backup)
        yield Figure("restore: CPU s", plain.cpu_s)
        yield from self._resumed_writes("restore", ["restore", backup], plain)
        backup = self._backup_of(self._with("ttl.jsonl", lambda _: {"ttl": "1h"}))
        yield from _compare("restore of TTLs", self._write_new_store("restore", backup), plain)
        yield from self._resumed_writes("restore of TTLs", ["restore", backup], plain)
        # One key in a hundred expires within a minute, so some do during any restore.
        backup = self._backup_of(self._with(
            "soon.jsonl", lambda i: {} if i % 100 else {"ttl": f"{1 + i * _PRIME % 59_999}ms"}))
        yield from _compare("restore while keys expire", self._write_new_store("restore", backup),
                            plain)


def measure(subject: Subject) -> Iterator[Figure]:
    with subject.scratch() as directory:
        jobs = _Jobs(subject, directory)
        yield from jobs.imports()
        yield from jobs.exports_and_backups()
        yield from jobs.restores()
