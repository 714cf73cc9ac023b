"""Keeps snapshots from expiring while the program holds them."""
import bisect
import contextlib
import threading
import time
import weakref
from collections.abc import Callable
from dataclasses import dataclass

from ._errors import Error
from ._io import run_blocking
from ._steps import Steps

_MAX_THREADS = 8  # Several, so that a slow or silent node does not hold up all renewals.
_SHORTEST_INTERVAL_S = 0.1  # Nodes add more than this to every TTL.


@dataclass(eq=False)
class Lease:
    renewal: "weakref.WeakMethod[Callable[[], Steps[object]]]"
    ttl_s: float
    renewed: float
    due: float = 0

    @property
    def interval_s(self) -> float:
        return max(self.ttl_s / 4, _SHORTEST_INTERVAL_S)


class Renewer:
    """Of one client in one process. It uses threads also for asyncio, whose loop may be busy."""

    def __init__(self) -> None:
        self._changed = threading.Condition()
        self._leases: set[Lease] = set()
        self._waiting: list[Lease] = []  # Those that are not being renewed, the next one first.
        self._threads = 0

    def add(self, renewal: Callable[[], Steps[object]], ttl_s: float) -> Lease:
        """Runs that method until its object is dropped, or until it has failed for a whole TTL."""
        lease = Lease(weakref.WeakMethod(renewal), ttl_s, time.monotonic())
        with self._changed:
            self._leases.add(lease)
            self._schedule(lease, lease.renewed + lease.interval_s)
            if self._threads < min(len(self._leases), _MAX_THREADS):
                with contextlib.suppress(RuntimeError):  # At exit, reads have to renew it.
                    threading.Thread(target=self._serve, name="decree-snapshot",
                                     daemon=True).start()
                    self._threads += 1
        return lease

    def remove(self, lease: Lease) -> None:
        with self._changed:
            self._leases.discard(lease)
            with contextlib.suppress(ValueError):
                self._waiting.remove(lease)
            if self._threads > len(self._leases):
                self._changed.notify_all()

    def clear(self) -> None:
        with self._changed:
            self._leases.clear()
            self._waiting.clear()
            self._changed.notify_all()

    def _schedule(self, lease: Lease, due: float) -> None:
        with self._changed:
            if lease in self._leases:
                lease.due = due
                bisect.insort(self._waiting, lease, key=lambda other: other.due)
                if self._waiting[0] is lease:
                    self._changed.notify_all()

    def _serve(self) -> None:
        while lease := self._next_due():
            self._renew(lease)

    def _next_due(self) -> Lease | None:
        """Returns None if the calling thread is no longer needed."""
        with self._changed:
            while self._threads <= len(self._leases):
                left_s = self._waiting[0].due - time.monotonic() if self._waiting else None
                if left_s is not None and left_s <= 0:
                    return self._waiting.pop(0)
                self._changed.wait(left_s)
            self._threads -= 1
            return None

    def _renew(self, lease: Lease) -> None:
        if not (renewal := lease.renewal()):
            return self.remove(lease)
        sent, steps = time.monotonic(), renewal()
        del renewal  # The wait for a response must not keep its object alive.
        try:
            run_blocking(steps)
        except Error:
            # SnapshotExpired is not final: it also stands for a node that is unreachable just now.
            if (now := time.monotonic()) - lease.renewed > lease.ttl_s:
                return self.remove(lease)
            return self._schedule(lease, now + lease.interval_s / 4)
        lease.renewed = time.monotonic()
        self._schedule(lease, sent + lease.interval_s)
