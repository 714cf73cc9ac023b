"""What a request costs with 3, 6 and 12 nodes, which hold 50,000 keys in 64 shards.

Row nodes keeps 32 requests per node in flight. Four separate clusters of three nodes are the
control: they share the cores as twelve nodes do, but have the messages of three. Messages are the
machine's TCP segments with data, including those of the load.
"""
import contextlib
import itertools
import time
from collections.abc import Iterator
from pathlib import Path

from .cluster import Cluster
from .node import process_cpu_seconds
from .report import Figure
from .subject import Subject


def _start(subject: Subject, nodes: int) -> contextlib.AbstractContextManager[Cluster]:
    """Its shards sleep while other clusters are measured."""
    sizes = subject.sizes
    return subject.settled_cluster(nodes=nodes, balancer=False, flags=("--sleep-after-ms", "1000"),
                                   keys=sizes.native_keys, value_bytes=sizes.value_bytes)


def _counters(clusters: list[Cluster]) -> list[float]:
    syncs = sum(one.metric("decree_disk_sync_duration_seconds_count") for one in clusters)
    names, values = map(str.split, Path("/proc/net/netstat").read_text().splitlines()[:2])
    return [time.monotonic(), syncs, float(values[names.index("TCPOrigDataSent")]),
            *(process_cpu_seconds(node.pid) for one in clusters for node in one.nodes)]


def measure(subject: Subject) -> Iterator[Figure]:
    sizes, shapes = subject.sizes, ((1, 3), (1, 6), (1, 12), (4, 3))
    for http, puts, (count, nodes) in itertools.product((True, False), (100, 0), shapes):
        clusters = [subject.keep(f"{nodes} nodes, {i}", lambda: _start(subject, nodes))
                    for i in range(count)]
        with contextlib.ExitStack() as stack:
            loads = [stack.enter_context(subject.start_load(
                one, sizes.native_keys, sizes.value_bytes, puts, in_flight=32 * nodes, http=http))
                for one in clusters]
            samples = []
            for pause_s in (sizes.warm_up_s, sizes.seconds):
                time.sleep(pause_s)
                samples.append(_counters(clusters))
                for load in loads:
                    load.next_interval()
            seconds, syncs, messages, *cpu = (new - old for old, new in zip(*samples))
            requests = seconds * sum(load.finish()[1].rate for load in loads)
        name = f"{'HTTP' if http else 'native'} {'put' if puts else 'get'}, {count} x {nodes} nodes"
        for what, total in (("CPU, us", 1e6 * sum(cpu)), ("busiest node, us", 1e6 * max(cpu)),
                            ("messages", messages), ("syncs", syncs)):
            yield Figure(f"{name}: {what}", total / requests)
