"""A slow disk under 512 connections, half of them puts, and 16 scanning clients.

Row overload: the load runs for 20 s on the filled cluster, once the balancer has settled.
"""
import time
from collections.abc import Iterator
from typing import Any

from .cluster import Cluster
from .node import wait_until
from .rates import SLOW_READ_US
from .report import Figure, at_most
from .subject import Subject

_ELECTIONS = "decree_elections_won_total"
Decrees = list[dict[str, Any]]


def lost_leaders(elections: int, decrees: Decrees) -> int:
    """The elections that no leader transfer and no cutover of a move accounts for."""
    planned = sum(decree["kind"] in ("leader_transfer", "move_activate") for decree in decrees)
    return max(0, elections - planned)


def balancer_actions(decrees: Decrees, until_ms: float) -> int:
    return sum(decree["kind"] in ("leader_transfer", "move_intent") and decree["time"] <= until_ms
               for decree in decrees)


def _elections_and_decrees(cluster: Cluster, first_slot: int) -> tuple[float, Decrees]:
    """A transfer is logged after its election, so this waits for a moment without elections."""
    samples: list[tuple[float, Decrees]] = []

    def stable() -> bool:
        decrees = cluster.entry.admin(f"decrees?from={first_slot}&limit=10000")["decrees"]
        samples.append((cluster.metric(_ELECTIONS), decrees))
        return len(samples) > 1 and samples[-1] == samples[-2]
    wait_until("leaders stop changing", stable, 60, every=0.3)
    return samples[-1]


def measure(subject: Subject) -> Iterator[Figure]:
    cluster, seconds = subject.cluster, subject.sizes.overload_s
    cluster.wait_until_settled(stable_s=3)
    first_slot, elections_before = cluster.last_decree_slot() + 1, cluster.metric(_ELECTIONS)
    delayed = cluster.delayed_reads()
    cluster.set_read_delay(SLOW_READ_US)
    with subject.load("mixed", seconds, 512) as mixed, subject.load("scan", seconds, 16) as scans:
        results = [mixed.wait(), scans.wait()]
    ended_ms = time.time() * 1000
    cluster.set_read_delay(0)
    yield Figure("overload: puts and gets/s", results[0].rate)
    yield Figure("overload: scans/s", results[1].rate)
    yield Figure("overload: delayed reads per request",
                 (cluster.delayed_reads() - delayed) / max(1, sum(r.requests for r in results)))
    yield Figure("overload: failed requests", sum(r.failed for r in results), at_most(0))
    elections, decrees = _elections_and_decrees(cluster, first_slot)
    yield Figure("overload: lost leaders",
                 lost_leaders(int(elections - elections_before), decrees), at_most(0))
    yield Figure("overload: transfers and moves by the balancer",
                 balancer_actions(decrees, ended_ms), at_most(0))
