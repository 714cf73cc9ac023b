"""Whether flushes and compactions dent the throughput. Each node has a CPU quota, which needs root.

Row dips: three nodes of 0.22 cores hold a tenth of --keys in 32 shards. They get saturating puts
over HTTP for half of --sustained-s, which is measured in windows of 5 s. The share is the part of
the nodes' CPU time that the flush and compaction threads take. Unlike the throughput, it does not
depend on the machine's speed. At the end, a node is killed and restarted, as in the row restart.
"""
import contextlib
import statistics
from collections.abc import Iterator
from pathlib import Path

from . import capacity, intervals, restart
from .cluster import Cluster
from .cpu_limits import cpu_limits
from .report import Figure, at_least, at_most
from .subject import Subject

_CORES = 0.22
_THREADS = ("decree-flush", "decree-merge")
_COMPACTED = "decree_disk_compacted_bytes_total"


def _background_cpu_seconds(cluster: Cluster) -> float:
    nanoseconds = 0
    for pid in cluster.pids():
        for thread in Path(f"/proc/{pid}/task").iterdir():
            with contextlib.suppress(OSError):  # another thread, which has ended
                if (thread / "comm").read_text().startswith(_THREADS):
                    nanoseconds += int((thread / "schedstat").read_text().split()[0])
    return nanoseconds / 1e9


def measure(subject: Subject) -> Iterator[Figure]:
    sizes, shares = subject.sizes, []
    keys, period_s = sizes.keys // 10, sizes.capacity_period_s
    with (cpu_limits(subject.tools.quota) as limit,
          capacity.three_nodes(subject, 32, limit, _CORES) as cluster):
        compacted = cluster.metric(_COMPACTED)
        with subject.start_load(cluster, keys, sizes.value_bytes, 100, in_flight=192,
                                http=True) as load:
            intervals.end_interval_after(period_s, load)  # the warm-up
            for _ in range(round(sizes.sustained_s / 2 / period_s)):
                background, total = _background_cpu_seconds(cluster), cluster.cpu_seconds()
                intervals.end_interval_after(period_s, load)
                shares.append((_background_cpu_seconds(cluster) - background) /
                              (cluster.cpu_seconds() - total))
            windows = load.finish()
        rates = [window.rate for window in windows[1:-1]]
        compacted = cluster.metric(_COMPACTED) - compacted
        yield Figure("dips: mean share", statistics.mean(shares))
        yield Figure("dips: highest share", max(shares), at_most(0.17))
        yield Figure("dips: mean puts/s", statistics.mean(rates))
        yield Figure("dips: worst window / median", min(rates) / statistics.median(rates),
                     at_least(0.7))
        yield Figure("dips: highest p99, ms", max(window.p99_ms for window in windows[1:-1]))
        yield Figure("dips: failed requests", sum(one.failed for one in windows), at_most(0))
        yield Figure("dips: bytes compacted per put", compacted / (sum(rates) * period_s))
        yield Figure("dips: peak RSS, MiB", cluster.peak_rss_mib())
        yield Figure("dips: restart, s", restart.seconds_to_recover(subject, cluster, keys))
