"""What reads cost, in proportion to what they need.

read-bytes: one node holds 200 MB of incompressible values. After a restart, it is scanned, listed
or counted over HTTP. The figure is the bytes that the node read from files, to the size of all keys
and values.
seek: the CPU time of reading one row through an embedded store's iterator, with the default page
size and with `limit = 1` (bench/micro/embedded_bench.cc).
"""
import json
import statistics
from collections.abc import Callable, Iterator
from pathlib import Path

from .cluster import Cluster
from .node import Node
from .report import Figure, at_most
from .subject import Subject

_VALUE_BYTES = (100, 4000, 16 << 10, 200_000, 1 << 20)
_KEY_BYTES = 13


def _read_pages(node: Node, query: str) -> int:
    rows, cursor = 0, ""
    while True:
        page = node.call("GET", f"/v1/kv?timeout=60s&{query}{cursor}").body
        rows += page.count(b'"key":')
        end = json.loads(b"{" + page[page.rindex(b'"cursor":'):])
        if end["complete"]:
            return rows
        cursor = f"&cursor={end['cursor']}"


def _count(node: Node) -> int:
    return int(json.loads(node.call("GET", "/v1/kv?count=true&timeout=60s").body)["count"])


_READS: dict[str, Callable[[Node], int]] = {
    "scan": lambda node: _read_pages(node, "keys_only=false"),
    "list": lambda node: _read_pages(node, "keys_only=true"),
    "count": _count}


def _bytes_read_by(cluster: Cluster, read: Callable[[Node], int], keys: int) -> int:
    def so_far() -> int:
        return int(Path(f"/proc/{cluster.entry.pid}/io").read_text().split()[1])

    cluster.entry.kill()
    cluster.entry.start()
    cluster.wait_until_settled(stable_s=0)
    before = so_far()
    if (found := read(cluster.entry)) != keys:
        raise RuntimeError(f"found {found} of {keys} keys")
    return so_far() - before


def bytes_read(subject: Subject) -> Iterator[Figure]:
    for shards in (1, subject.sizes.shards):
        for value_bytes in _VALUE_BYTES:
            row_bytes = _KEY_BYTES + value_bytes
            keys = 2 * subject.sizes.range_mb * 10**6 // row_bytes
            with subject.temporary_cluster(shards) as cluster:
                subject.fill_keys(cluster, keys, value_bytes)
                subject.command(cluster, "--timeout", "60s", "compact")
                for name, read in _READS.items():
                    yield Figure(f"{name}, {value_bytes} B, {shards} shards: bytes read / stored",
                                 _bytes_read_by(cluster, read, keys) / (keys * row_bytes),
                                 at_most(1.5))


def seek(subject: Subject) -> Iterator[Figure]:
    runs = json.loads(subject.run(
        "decree-bench-micro", "--benchmark_filter=EmbeddedSeek", "--benchmark_format=json",
        f"--benchmark_repetitions={3 * subject.sizes.rounds}",
        "--benchmark_enable_random_interleaving") or '{"benchmarks": []}')["benchmarks"]

    def cpu_time(shards: int, limit: int) -> float:
        case = f"EmbeddedSeek/decree-{shards}/{limit}/"
        times = [float(run["cpu_time"]) for run in runs
                 if run["name"].startswith(case) and run["run_type"] == "iteration"]
        if not times:
            raise RuntimeError(f"decree-bench-micro has no case {case}; rebuild it")
        return statistics.median(times)

    for shards in (1, 64):
        yield Figure(f"seek, {shards} shards: CPU / that with limit 1",
                     cpu_time(shards, 1000) / cpu_time(shards, 1), at_most(1.5))
