"""The rate of another writer during a delete by prefix and during an import.

Rows prefix-delete-1 and prefix-delete-64 delete 400,000 keys beside puts over that many
connections. Row bulk covers imports and smaller deletes, and bulk-alone runs without a writer.
"""
import time
from collections.abc import Callable, Iterator

from . import records, wrk
from .cluster import Cluster
from .intervals import seconds_of
from .report import Figure, at_least, at_most
from .subject import Subject

_WRITTEN_KEYS = 1000
_CONNECTIONS = (1, 64)
_CONNECT_S = 0.1  # wrk's head start, whose puts do not count


def _import(subject: Subject, cluster: Cluster, prefix: str, keys: int) -> Callable[[], object]:
    """Prepares the input, so that the returned job measures only the import."""
    chunks = [chunk.replace(b"key000", prefix.encode()) for chunk in records.tsv(range(keys), 64)]
    return lambda: records.run_import(subject.cli(cluster, "import", "-"), chunks)


def _delete_by_http(cluster: Cluster, prefix: str) -> Callable[[], object]:
    return lambda: cluster.entry.call("DELETE", f"/v1/kv?prefix={prefix}")


def _delete_by_cli(subject: Subject, cluster: Cluster, prefix: str) -> Callable[[], object]:
    return lambda: subject.command(cluster, "del", "--prefix", prefix)


def _writer(cluster: Cluster, connections: int, seconds: int) -> wrk.Load:
    return wrk.Load(cluster.entry.http, "put", connections, seconds, _WRITTEN_KEYS)


def _beside_writer(cluster: Cluster, connections: int,
                   jobs: dict[str, tuple[Callable[[], object], int]]) -> Iterator[Figure]:
    """`jobs` has each job with its number of keys."""
    before = _writer(cluster, connections, 2).wait().rate
    yield Figure(f"{connections} connections: puts/s alone", before)
    for kind, (job, keys) in jobs.items():
        with _writer(cluster, connections, wrk.UNTIL_STOPPED) as load:
            time.sleep(_CONNECT_S)
            seconds = seconds_of(job)
            result = load.stop()
        name = f"{kind} beside {connections} connections"
        puts = max(0, result.requests - result.failed - before * _CONNECT_S)
        yield Figure(f"{name}: their puts / alone", puts / seconds / before, at_least(0.5))
        yield Figure(f"{name}: failed puts", result.failed, at_most(0))
        yield Figure(f"{name}: keys/s", keys / seconds)


def alone(subject: Subject) -> Iterator[Figure]:
    keys = subject.sizes.bulk_keys
    with subject.settled_cluster(balancer=False, keys=_WRITTEN_KEYS) as cluster:
        for name, job in (("import", _import(subject, cluster, "a/", keys)),
                          ("prefix delete", _delete_by_http(cluster, "a/"))):
            yield Figure(f"{name} alone: keys/s", keys / seconds_of(job))


def delete(connections: int, subject: Subject) -> Iterator[Figure]:
    keys = subject.sizes.bulk_keys
    with subject.settled_cluster(balancer=False, keys=_WRITTEN_KEYS) as cluster:
        _import(subject, cluster, "a/", keys)()
        yield from _beside_writer(cluster, connections,
                                  {"prefix delete": (_delete_by_http(cluster, "a/"), keys)})


def all_kinds(subject: Subject) -> Iterator[Figure]:
    """With fewer keys each, so that all combinations take under a minute."""
    keys = subject.sizes.bulk_keys // 8
    with subject.settled_cluster(balancer=False, keys=_WRITTEN_KEYS) as cluster:
        for connections in _CONNECTIONS:
            http, cli = f"http{connections}/", f"cli{connections}/"
            _import(subject, cluster, cli, keys)()
            yield from _beside_writer(cluster, connections, {
                "import": (_import(subject, cluster, http, keys), keys),
                "small HTTP delete": (_delete_by_http(cluster, http), keys),
                "small CLI delete": (_delete_by_cli(subject, cluster, cli), keys)})
