"""Jobs that touch all the data: an import in scattered order, an export and a restore.

restore: their CPU time on three nodes with --shards. It covers the command, and the nodes until
they are idle again. The store has four fifths of --keys.
restore-nodes: the rate of a restore into six nodes and into three, with 32 shards and a tenth of
--keys. Each node has a quota of 0.2 cores, which needs root.
"""
import os
import resource
import time
from collections.abc import Iterator
from pathlib import Path

from . import records
from .cluster import Cluster
from .cpu_limits import cpu_limits
from .intervals import seconds_of
from .report import Figure, at_least
from .subject import Subject

_PRIME = 2_654_435_761  # above any number of keys, so that multiplying permutes them


def _write_input(subject: Subject, keys: int, path: Path) -> None:
    with path.open("wb") as file:
        file.writelines(records.tsv((number * _PRIME % keys for number in range(keys)),
                                    subject.sizes.value_bytes))


def _run(subject: Subject, cluster: Cluster, *arguments: str) -> float:
    return seconds_of(lambda: subject.command(cluster, "--timeout", "60s", *arguments))


def _cpu_seconds(cluster: Cluster) -> float:
    commands = resource.getrusage(resource.RUSAGE_CHILDREN)
    return cluster.cpu_seconds() + commands.ru_utime + commands.ru_stime


def _measure(subject: Subject, cluster: Cluster, *arguments: str) -> Iterator[Figure]:
    os.sync()
    before = _cpu_seconds(cluster)
    yield Figure(f"{arguments[0]}: s", _run(subject, cluster, *arguments))
    last = before
    while (now := _cpu_seconds(cluster)) - last > 0.1:
        last = now
        time.sleep(1)
    yield Figure(f"{arguments[0]}: CPU s", now - before)


def cpu_time(subject: Subject) -> Iterator[Figure]:
    with subject.scratch() as directory:
        rows, backup = directory / "rows.tsv", str(directory / "backup")
        _write_input(subject, subject.sizes.keys * 4 // 5, rows)
        with subject.settled_cluster(balancer=False) as cluster:
            yield from _measure(subject, cluster, "import", str(rows))
            yield from _measure(subject, cluster, "export", str(directory / "export.jsonl"))
            _run(subject, cluster, "backup", backup)
        with subject.settled_cluster(balancer=False) as cluster:
            yield from _measure(subject, cluster, "restore", backup)


def more_nodes(subject: Subject) -> Iterator[Figure]:
    keys, shards, rates = subject.sizes.keys // 10, 32, {}
    with subject.scratch() as directory:
        rows, backup = directory / "rows.tsv", str(directory / "backup")
        _write_input(subject, keys, rows)
        with subject.settled_cluster(shards, nodes=1, balancer=False) as cluster:
            _run(subject, cluster, "import", str(rows))
            _run(subject, cluster, "backup", backup)
        for nodes in (3, 6):
            with (cpu_limits(subject.tools.quota) as limit,
                  subject.settled_cluster(shards, nodes, balancer=False) as cluster):
                for node in cluster.nodes:
                    limit(0.2, [node.pid])
                rates[nodes] = keys / _run(subject, cluster, "restore", backup)
            yield Figure(f"restore into {nodes} nodes: keys/s", rates[nodes])
    yield Figure("restore: six nodes / three", rates[6] / rates[3], at_least(1.5))
