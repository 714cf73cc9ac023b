"""Whether more nodes make a saturated cluster faster. Each node has a CPU quota, which needs root.

There are 64 requests in flight for each node, half of them puts, on a tenth of --keys.

capacity, capacity-native: three nodes of 0.2 cores with 32 shards become six. Valkey runs a primary
and another primary's replica under each quota.
capacity-auto: as capacity, but the store has one shard until the nodes join.
"""
import contextlib
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass

from . import intervals, valkey
from .cluster import Cluster
from .cpu_limits import Limit, cpu_limits
from .node import Node, wait_until
from .page_cache import locked_tables
from .report import Figure, Target, at_least, at_most
from .subject import Subject

_CORES = 0.2
_IN_FLIGHT = 64


def _keys(subject: Subject) -> int:
    return subject.sizes.keys // 10


def _start_load(subject: Subject, system: str, ports: Sequence[object]) -> intervals.Load:
    workload = intervals.Workload(system, ",".join(map(str, ports)), _keys(subject),
                                  subject.sizes.value_bytes, 50)
    return intervals.Load(subject.tools.load, workload, in_flight=_IN_FLIGHT * len(ports))


def load_nodes(subject: Subject, nodes: list[Node], http: bool = True) -> intervals.Load:
    return _start_load(subject, "http" if http else "decree", [node.port(http) for node in nodes])


@contextlib.contextmanager
def three_nodes(subject: Subject, shards: int, limit: Limit, cores: float) -> Iterator[Cluster]:
    with subject.temporary_cluster(shards) as cluster:
        subject.fill_keys(cluster, _keys(subject), subject.sizes.value_bytes)
        cluster.grow_to(3)
        for node in cluster.nodes:
            limit(cores, [node.pid])
        with locked_tables(cluster):
            yield cluster


def _moves_have_ended(cluster: Cluster) -> bool:
    if not cluster.is_healthy():
        return False
    plan = cluster.entry.admin("plan", "POST", {})
    return not plan["moves"] and cluster.is_healthy() and all(
        split["rule"] != "split_pending" for split in plan["splits_pending"])


@dataclass(frozen=True)
class Join:
    name: str
    target: Target | None = None
    shards: int = 32  # 1: as with `--shards auto`, from the join on
    http: bool = True

    def _compare(self, subject: Subject, old: intervals.Load, join: Callable[[], intervals.Load],
                 rebalance: Callable[[], object]) -> Iterator[Figure]:
        period_s = subject.sizes.capacity_period_s
        with old:
            for periods in (3, 2):
                intervals.end_interval_after(periods * period_s, old)
            began = time.monotonic()
            with join() as new:
                rebalance()
                seconds = time.monotonic() - began
                for periods in (1, 2):
                    intervals.end_interval_after(periods * period_s, old, new)
                of_old, of_new = old.finish(), new.finish()
        before, after = of_old[1].rate, of_old[3].rate + of_new[1].rate
        yield Figure(f"{self.name}: requests/s before", before)
        yield Figure(f"{self.name}: requests/s after", after)
        yield Figure(f"{self.name}: after / before", after / before, self.target)
        yield Figure(f"{self.name}: s until balanced", seconds)
        yield Figure(f"{self.name}: failed requests", sum(one.failed for one in of_old + of_new),
                     at_most(0))

    def measure(self, subject: Subject) -> Iterator[Figure]:
        with (cpu_limits(subject.tools.quota) as limit,
              three_nodes(subject, self.shards, limit, _CORES) as cluster):
            joined = 0.0

            def join() -> intervals.Load:
                nonlocal joined
                joined = time.time()
                if self.shards == 1:
                    cluster.configure(split="on")
                for _ in range(3):
                    limit(_CORES, [cluster.add_node().pid])
                return load_nodes(subject, cluster.nodes[3:], self.http)

            yield from self._compare(
                subject, load_nodes(subject, cluster.nodes, self.http), join,
                lambda: wait_until("the moves end", lambda: _moves_have_ended(cluster), 900,
                                   every=1))
            ended_ms = max(move["finished"] or 0 for move in cluster.moves()
                           if move["kind"] != "split")
            yield Figure(f"{self.name}: s until the last move", ended_ms / 1000 - joined)

    def measure_valkey(self, subject: Subject) -> Iterator[Figure]:
        with (cpu_limits(subject.tools.quota) as limit, subject.scratch() as directory,
              valkey.cluster(directory, _keys(subject), subject.sizes.value_bytes,
                             spares=3) as servers):
            pids = servers.pids()
            primaries, replicas = pids[:6], pids[6:]
            for primary, replica in zip(primaries, (1, 2, 0, 4, 5, 3)):
                limit(_CORES, [primary, replicas[replica]])
            yield from self._compare(subject, _start_load(subject, "valkey", servers.primaries),
                                     lambda: _start_load(subject, "valkey", servers.spares),
                                     servers.fill_spare)


HTTP = Join("three to six", at_least(1.6))
NATIVE = Join("three to six, native", http=False)
VALKEY = Join("three to six, Valkey")
AUTO = Join("three to six, auto", shards=1)
