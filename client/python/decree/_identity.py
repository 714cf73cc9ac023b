"""Keeps a client with the cluster that answered it first, until a restore replaces that cluster.

A node names its cluster and store in each response, and refuses a request that names another
cluster. The client follows once no endpoint leads to its cluster, and one leads to a later
generation of its store. Generations only grow, so it never alternates between two that both run.
"""
import re
import threading
import time
from collections.abc import Iterable
from typing import NamedTuple

from ._fork import PerProcess
from ._http import Response

_CLUSTER_ID = re.compile(r"0*[1-9a-f][0-9a-f]*")
_STORE = re.compile(r"([0-9a-f]{16}); generation=([0-9]{1,20})")
_ABSENCE_COUNTS_S = 30.0  # The node may have returned since.


class WrongCluster(Exception):
    pass


class Replacement(Exception):
    """The node is of another cluster, which holds a later generation or may be restoring one."""


class _Generation(NamedTuple):
    cluster: str
    store: str
    number: int


class Identity:
    def __init__(self, urls: Iterable[str]) -> None:
        self._urls = set(urls)
        self._mutex = PerProcess(threading.RLock)  # A signal handler or finalizer may call too.
        self._own: _Generation | None = None
        # Since the cluster's last response: when an endpoint did not lead to it, and the later
        # generation that it led to instead.
        self._absent: dict[str, tuple[float, _Generation | None]] = {}

    @property
    def cluster(self) -> str | None:
        return own.cluster if (own := self._own) else None

    def check(self, url: str, response: Response, expected: str | None) -> None:
        """Learns the cluster from the first response, and compares the later ones.

        `expected` is the cluster that the request named.
        """
        cluster = response.headers.get("decree-cluster", "")
        if not _CLUSTER_ID.fullmatch(cluster):
            if response.status in (502, 503, 504):  # From a proxy, or a node without a cluster.
                self.note_absence(url, expected)
            return
        store = response.headers.get("decree-store", "")
        named = _STORE.fullmatch(store)
        seen = _Generation(cluster, *((named[1], int(named[2])) if named else (cluster, 0)))
        with self._mutex.get():
            own = self._own = self._own or seen
            if cluster == own.cluster:
                self._own = seen if named else own  # A backup may have been restored into it.
                return self._absent.clear()
        if cluster == expected:  # Another call has followed meanwhile.
            return
        later = seen.store == own.store and seen.number > own.number
        self.note_absence(url, own.cluster, seen if later else None)
        if later or store == "pending":
            raise Replacement(f"{url} belongs to cluster {cluster}, which " + (
                "was restored from a backup" if later else "is starting or waits for a restore"))
        raise WrongCluster(f"{url} belongs to cluster {cluster}, but this client uses cluster "
                           f"{own.cluster}; check the endpoints, or create a new client")

    def note_absence(self, url: str, cluster: str | None, later: _Generation | None = None) -> None:
        """Notes that the endpoint does not lead to the cluster, and follows if none does."""
        with self._mutex.get():
            if cluster is None or cluster != self.cluster:
                return
            self._absent[url] = (now := time.monotonic()), later
            recent = [found for at, found in self._absent.values() if now - at < _ABSENCE_COUNTS_S]
            if len(recent) == len(self._urls) and any(recent):
                self._own = max(filter(None, recent), key=lambda found: found.number)
                self._absent.clear()
