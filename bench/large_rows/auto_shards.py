"""Whether `--shards auto` finds a good number by itself. The nodes' CPU quotas need root.

Row auto-saturated: one, three and six nodes with one and two workers hold a tenth of --keys. There
are 64 requests in flight for each node, half of them puts. The store with `auto` is saturated for
a minute, and then takes turns with stores of fixed sizes.
"""
import contextlib
import statistics
from collections.abc import Iterator

from . import capacity, intervals
from .cluster import Cluster
from .cpu_limits import Limit, cpu_limits
from .page_cache import locked_tables
from .report import Figure, at_least, at_most
from .subject import Subject

_CORES = {1: 1.0, 3: 0.4, 6: 0.2}  # of each node, so that the load keeps some of two cores
_FIXED = {1: (1, 2), 3: (1, 4, 8), 6: (2, 8, 16)}
_TURNS = 5


@contextlib.contextmanager
def _cluster(subject: Subject, limit: Limit, shards: int | str, nodes: int,
             workers: int) -> Iterator[Cluster]:
    flags = ("--workers", str(workers), "--sleep-after-ms", "1000")
    with subject.temporary_cluster(shards, flags=flags) as cluster:
        subject.fill_keys(cluster, subject.sizes.keys // 10, subject.sizes.value_bytes)
        cluster.grow_to(nodes)
        for node in cluster.nodes:
            limit(_CORES[nodes], [node.pid])
        with locked_tables(cluster):
            yield cluster


def _compare(subject: Subject, limit: Limit, nodes: int, workers: int) -> Iterator[Figure]:
    name, period_s = f"{nodes} nodes, {workers} workers", subject.sizes.capacity_period_s

    def saturate(cluster: Cluster, periods: float) -> intervals.Interval:
        load = capacity.load_nodes(subject, cluster.nodes)
        return intervals.measure(load, period_s / 10, periods * period_s)

    counts: list[int | str] = [*_FIXED[nodes], "auto"]
    with contextlib.ExitStack() as stack:
        *fixed, auto = (stack.enter_context(_cluster(subject, limit, shards, nodes, workers))
                        for shards in counts)
        yield Figure(f"{name}: failed requests", saturate(auto, 12).failed, at_most(0))
        yield Figure(f"{name}: shards", len(auto.shards()))
        turns = [[saturate(one, 0.2).rate for one in (auto, *fixed)] for _ in range(_TURNS)]
    ratios = [statistics.median(turn[0] / turn[i] for turn in turns)
              for i in range(1, len(turns[0]))]
    yield Figure(f"{name}: requests/s", statistics.median(turn[0] for turn in turns))
    yield Figure(f"{name}: best fixed count", _FIXED[nodes][ratios.index(min(ratios))])
    yield Figure(f"{name}: auto / best fixed count", min(ratios), at_least(0.9))


def measure(subject: Subject) -> Iterator[Figure]:
    for nodes in _CORES:
        for workers in (1, 2):
            with cpu_limits(subject.tools.quota) as limit:
                yield from _compare(subject, limit, nodes, workers)
