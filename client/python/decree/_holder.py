"""One holder's use of a lock's key, compatible with decree::Lock of the C++ library.

The key has a TTL, and a value that is unique to its holder. Each write is conditional, so none can
disturb another holder, however late it arrives.
"""
import contextlib
import dataclasses
import sys
import threading
import time
import uuid
from collections.abc import Callable
from typing import Any, TypeVar, cast

from . import _requests
from ._attempt import Request
from ._caller import Caller
from ._errors import ConditionFailed, Error, Unavailable
from ._fork import process
from ._io import run_blocking
from ._steps import Steps
from ._values import Item

T = TypeVar("T")

SAFETY_MARGIN_S = 1.0  # Covers the largest step of a shard's clock.
_CLOCK_DRIFT = 0.16  # Covers two clocks that time daemons slew apart by a twelfth each.
_RETRY_S = 0.05


def _now() -> float:
    """Counts the time while the machine is suspended, as time.monotonic() does on Windows."""
    if sys.platform == "linux":
        return time.clock_gettime(time.CLOCK_BOOTTIME)
    if sys.platform == "darwin":
        return time.clock_gettime(time.CLOCK_MONOTONIC)
    return time.monotonic()


class Holder:
    def __init__(self, caller: Caller, key: bytes, ttl_s: float, owner: str) -> None:
        self._caller, self._key, self._ttl_s = caller, key, ttl_s
        self._value = f"{owner} {uuid.uuid4().hex}".lstrip().encode()
        self._validity_s = (ttl_s - SAFETY_MARGIN_S) * (1 - _CLOCK_DRIFT)
        self._valid_until = 0.0
        self._version = 0
        self._cluster: str | None = None  # That was asked for the lock.
        self._written = False  # The key may have this holder's value.
        self._unfinished: Steps[Any] | None = None  # A write whose caller was cancelled.
        self._ended = threading.Event()
        self._process = process()
        self.token = 0

    @property
    def inherited(self) -> bool:
        return self._process != process()

    @property
    def held(self) -> bool:
        if self.inherited or not self.token:
            return False
        if _now() >= self._valid_until or self._caller.delivery.closed or self._restored:
            self._ended.set()  # A late renewal must not make it true again.
        return not self._ended.is_set()

    @property
    def _restored(self) -> bool:
        """A backup may hold the lock's key, but not all that was written under the lock."""
        return self._cluster not in (None, self._caller.delivery.identity.cluster)

    def try_acquire(self, deadline: float) -> Steps[bool]:
        """Reads first, so that a refusal adds nothing to the log, and so that a write with an
        unknown outcome is recognized. That is repeated, since its TTL began at an unknown time."""
        item = yield from self._read(deadline)
        if item and item.value != self._value:
            return False
        self._cluster = self._caller.delivery.identity.cluster
        sent, earlier, self._written = _now(), self._written, True
        write = self._caller.delivery.send(self._put(item.version if item else 0), deadline)
        try:
            self._version = yield from self._shielded(write)
        except Error as error:
            self._written = earlier or error.maybe_applied
            if isinstance(error, ConditionFailed):
                return False
            raise
        self._valid_until = sent + self._validity_s
        if _now() >= self._valid_until:
            raise Unavailable("writing the lock took longer than its ttl allows", "unavailable")
        self.token = self._version
        _start_thread(self._renew)
        return True

    def as_owner(self, make: Callable[[int], Request[T]], deadline: float,
                 guard: int | None = None) -> Steps[T]:
        """Sends a request that requires the key's version, again if a renewal has changed that.

        `guard` is the index of that condition in a batch.
        """
        version = self._version
        while True:
            try:
                return (yield from self._caller.delivery.send(make(version), deadline))
            except ConditionFailed as failed:
                if guard is not None and failed.op != guard:
                    raise
            item = yield from self._read(deadline)
            if not item or item.value != self._value or (guard is not None and self._restored):
                self._ended.set()
                raise self.lost()
            if time.monotonic() >= deadline:
                raise Unavailable("the lock was renewed during each attempt; raise its ttl",
                                  "deadline_exceeded")
            version = item.version

    def lost(self) -> ConditionFailed:
        return ConditionFailed(f"the lock {self._key!r} is no longer held", "precondition_failed")

    def release(self) -> Steps[None]:
        if not self.inherited:
            self._ended.set()
            try:
                yield from self._delete()
            finally:
                self.abandon()

    def abandon(self) -> None:
        """Releases in the background, for a caller that cannot wait."""
        if not self.inherited:
            self._ended.set()
            if self._written:
                with contextlib.suppress(RuntimeError):  # At exit, the TTL has to do.
                    _start_thread(lambda: run_blocking(self._delete()))

    def _renew(self) -> None:
        """Runs on a thread also for asyncio, so that a busy event loop does not lose the lock."""
        while True:
            due_s = self._valid_until - self._validity_s * 2 / 3 - _now()
            if self._ended.wait(max(due_s, _RETRY_S)) or not self.held:
                return
            sent = _now()  # The new TTL begins no earlier, however late the response is.
            deadline = time.monotonic() + self._valid_until - sent
            with contextlib.suppress(Error):
                self._version = run_blocking(self.as_owner(self._renewal, deadline))
                if self.held:
                    self._valid_until = sent + self._validity_s

    def _renewal(self, version: int) -> Request[int]:
        return dataclasses.replace(self._put(version), urgent=True)

    def _delete(self) -> Steps[None]:
        """If this fails, the key expires by its TTL."""
        if self._unfinished:
            with contextlib.suppress(Error):
                yield from self._unfinished
        deadline = time.monotonic() + min(self._ttl_s, self._caller.timeout_s)
        with contextlib.suppress(Error):
            if self._written and not self._version:
                item = yield from self._read(deadline)
                self._version = item.version if item and item.value == self._value else 0
            if self._written and self._version:
                yield from self.as_owner(lambda at: _requests.delete(self._key, at), deadline)
        self._written = False

    def _shielded(self, write: Steps[T]) -> Steps[T]:
        """Leaves a cancelled write to _delete(), which could otherwise overtake it."""
        self._unfinished = write
        try:
            while True:
                yield next(write)
        except StopIteration as returned:
            return cast(T, returned.value)

    def _read(self, deadline: float) -> Steps[Item | None]:
        return self._caller.delivery.send(_requests.get(self._key), deadline)

    def _put(self, version: int) -> Request[int]:
        return _requests.put(self._key, self._value, self._ttl_s, version)


def _start_thread(run: Callable[[], None]) -> None:
    threading.Thread(target=run, name="decree-lock", daemon=True).start()
