"""A node of 0.14 cores joins three saturated ones of 0.35, with the load of the row capacity.

capacity-weak: the throughput in each of the first 30 seconds after the join, and in the next ten.
The same cluster then gets the best layout by hand.
capacity-weak-layouts: the search for that layout, with `rebalance off`.
"""
import collections
import contextlib
import functools
from collections.abc import Iterator
from typing import NamedTuple

from . import intervals
from .capacity import load_nodes, three_nodes
from .cluster import Cluster
from .cpu_limits import cpu_limits
from .node import wait_until
from .report import Figure, at_least, at_most
from .subject import Subject

_SHARDS = 32
_WEAK = 4  # its node ID


class Layout(NamedTuple):
    """What the weak node has. The others share the rest equally."""
    replicas: int
    leaders: int


_BEST = Layout(replicas=16, leaders=0)
_LAYOUTS = [Layout(24, 8), Layout(24, 0), Layout(24, 2), Layout(24, 4), Layout(16, 2),
            Layout(16, 0), Layout(8, 2), Layout(0, 0)]


def _holders(cluster: Cluster) -> dict[int, list[int]]:
    return {shard["id"]: [replica["node"] for replica in shard["replicas"]]
            for shard in cluster.shards()}


def _move_replicas(cluster: Cluster, layout: Layout) -> None:
    holders = _holders(cluster)
    held = collections.Counter(node for nodes in holders.values() for node in nodes)
    for shard, nodes in holders.items():
        if held[_WEAK] == layout.replicas:
            break
        if (_WEAK in nodes) != (held[_WEAK] > layout.replicas):
            continue
        source = _WEAK if _WEAK in nodes else max(nodes, key=held.__getitem__)
        target, = {1, 2, 3, _WEAK} - set(nodes)
        cluster.entry.admin("moves", "POST", {"shard": shard, "from": source, "to": target})
        held.update({source: -1, target: 1})
    wait_until("the moves end", cluster.is_healthy, 300, every=0.5)


def _transfer(cluster: Cluster, shard: int, node: int) -> bool:
    """A saturated node may be too late to take over."""
    try:
        cluster.entry.admin(f"shards/{shard}:transfer-leader", "POST", {"to": node})
    except OSError:
        return False
    return True


def _arrange(cluster: Cluster, layout: Layout) -> None:
    cluster.set_balancer(False)
    wait_until("the moves end", cluster.is_healthy, 300, every=0.5)
    _move_replicas(cluster, layout)
    led: collections.Counter[int] = collections.Counter()
    # The shards with the least choice go first.
    for shard, nodes in sorted(_holders(cluster).items(), key=lambda item: _WEAK not in item[1]):
        wanted = _WEAK in nodes and led[_WEAK] < layout.leaders
        leader = _WEAK if wanted else min(set(nodes) - {_WEAK}, key=led.__getitem__)
        led[leader] += 1
        wait_until("the leader has moved", functools.partial(_transfer, cluster, shard, leader))


class _Run:
    """The loads at the old nodes and at the new one, in common intervals."""

    def __init__(self, subject: Subject, stack: contextlib.ExitStack) -> None:
        self.period_s = subject.sizes.capacity_period_s
        limit = stack.enter_context(cpu_limits(subject.tools.quota))
        self.cluster = stack.enter_context(three_nodes(subject, _SHARDS, limit, 0.35))
        self._loads = [stack.enter_context(load_nodes(subject, self.cluster.nodes))]
        self.measure(2 * self.period_s)
        self.measure(2 * self.period_s)
        limit(0.14, [self.cluster.add_node().pid])
        self._loads.append(stack.enter_context(load_nodes(subject, self.cluster.nodes[3:])))

    def measure(self, seconds: float) -> None:
        intervals.end_interval_after(seconds, *self._loads)

    def measure_layout(self, layout: Layout) -> None:
        """Takes two intervals."""
        _arrange(self.cluster, layout)
        self.measure(self.period_s / 2)
        self.measure(2 * self.period_s)

    def finish(self) -> tuple[intervals.Interval, list[intervals.Interval]]:
        """Before the join, and since then. The latencies are those at the old nodes."""
        old, new = (load.finish() for load in self._loads)
        return old[1], [a._replace(rate=a.rate + b.rate, failed=a.failed + b.failed)
                        for a, b in zip(old[2:-1], new)]


def join(subject: Subject) -> Iterator[Figure]:
    with contextlib.ExitStack() as stack:
        run = _Run(subject, stack)
        for _ in range(30):
            run.measure(run.period_s / 5)
        run.measure(2 * run.period_s)
        node = run.cluster.entry.admin("nodes")["nodes"][_WEAK - 1]
        run.measure_layout(_BEST)
        before, since = run.finish()
    after, by_hand = since[30], since[32]
    worst = min(sum(one.rate for one in since[i:i + 4]) / 4 for i in range(27))
    yield Figure("weak node: requests/s before", before.rate)
    yield Figure("weak node: requests/s after", after.rate)
    yield Figure("weak node: after / before", after.rate / before.rate)
    yield Figure("weak node: after / best layout", after.rate / by_hand.rate, at_least(0.95))
    yield Figure("weak node: worst 4 s / before", worst / before.rate, at_least(0.7))
    yield Figure("weak node: p99 after / before", after.p99_ms / before.p99_ms)
    yield Figure("weak node: its replicas", node["replicas"])
    yield Figure("weak node: its leaders", node["leaders"])
    yield Figure("weak node: failed requests", sum(one.failed for one in since), at_most(0))


def layouts(subject: Subject) -> Iterator[Figure]:
    with contextlib.ExitStack() as stack:
        run = _Run(subject, stack)
        for layout in _LAYOUTS:
            run.measure_layout(layout)
        before, since = run.finish()
    for layout, interval in zip(_LAYOUTS, since[1::2]):
        name = f"weak node with {layout.replicas} replicas, {layout.leaders} leaders"
        yield Figure(f"{name}: requests/s / before", interval.rate / before.rate)
        yield Figure(f"{name}: p99 / before", interval.p99_ms / before.p99_ms)
