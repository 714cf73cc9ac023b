"""A distributed lock, and the wait for it."""
import contextlib
import threading
import time
from collections.abc import Iterable

from . import _requests, op
from ._caller import Caller
from ._errors import Conflict, Error, OutcomeUnknown, Unavailable
from ._feed import Feed
from ._fork import PerProcess
from ._holder import SAFETY_MARGIN_S, Holder
from ._steps import Steps, pauses, sleep
from ._values import Duration, Result, deadline_after, ttl_seconds

_POLL_S = 0.2
_CHECK_S = 1.0  # The event of an expiry can be late.
_LAST_TRY_S = 5.0

# Of a client's waiters for one key, only this one sends requests.
_first_waiters: PerProcess[dict[object, Holder]] = PerProcess(dict)


class AsyncLock:
    """Like Lock, for `async with`. A task that is cancelled leaves no lock behind."""

    def __init__(self, caller: Caller, key: bytes, timeout: float | None, ttl: Duration,
                 owner: str) -> None:
        deadline_after(timeout)  # Refuses a bad value early.
        self._caller, self._key, self._timeout, self._owner = caller, key, timeout, owner
        self._ttl_s = ttl_seconds(ttl)
        if not 2 * SAFETY_MARGIN_S <= self._ttl_s <= threading.TIMEOUT_MAX:
            raise ValueError(f"a lock's ttl must be finite and at least 2 seconds, not {ttl!r}")
        self._holder: Holder | None = None
        self._in_use = PerProcess(threading.Lock)

    async def __aenter__(self) -> "AsyncLock":
        await self.acquire()
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.release()

    @property
    def token(self) -> int:
        """The fencing token, higher than that of every earlier holder. Renewals keep it."""
        return self._acquired().token

    @property
    def held(self) -> bool:
        """Turns false before another client can acquire the lock. It makes no request."""
        return self._holder is not None and self._holder.held

    async def acquire(self) -> None:
        """Waits for the lock. If it still has another holder at the timeout, raises Conflict."""
        holder = Holder(self._caller, self._key, self._ttl_s, self._owner)
        in_use = self._in_use.get()
        if not in_use.acquire(blocking=False):
            raise RuntimeError("this lock object is in use; call lock() for each `with` statement")
        try:
            self._holder = None
            await self._caller.io.run(self._wait(holder, deadline_after(self._timeout)))
            self._holder = holder
        except BaseException:
            in_use.release()
            holder.abandon()
            raise

    async def release(self) -> None:
        """Frees the lock if it is still this holder's. If no node answers, its TTL frees it."""
        if (holder := self._holder) and self._in_use.get().locked():
            self._in_use.get().release()
            await self._caller.io.run(holder.release())

    async def batch(self, *ops: op.Op | Iterable[op.Op]) -> list[Result]:
        """Like Client.batch(), but raises ConditionFailed and does nothing if the lock is lost."""
        holder, listed = self._acquired(), _requests.flatten(ops)
        if not holder.held:
            raise holder.lost()
        results = await self._caller.io.call(holder.as_owner(
            lambda version: _requests.batch([*listed, op.check(self._key, version)]),
            self._caller.deadline(), len(listed)), self._caller.timeout_s)
        return results[:-1]

    def _acquired(self) -> Holder:
        if not self._holder:
            raise RuntimeError("the lock has not been acquired; use it in a `with` statement")
        return self._holder

    def _wait(self, holder: Holder, deadline: float) -> Steps[None]:
        waiters, name = _first_waiters.get(), (self._caller.delivery, self._key)
        backoff = pauses(_POLL_S)
        try:
            while waiters.setdefault(name, holder) is not holder and time.monotonic() < deadline:
                yield from sleep(min(next(backoff), deadline - time.monotonic()))
            # With the initial value, a release just before the watch began is noticed too.
            feed = Feed(self._caller, {"key": self._key, "initial": "true"}, None)
            with contextlib.closing(feed):
                while not (yield from self._try(holder, deadline)):
                    yield from _until_released(feed, min(deadline, time.monotonic() + _CHECK_S))
        finally:
            if waiters.get(name) is holder:
                del waiters[name]

    def _try(self, holder: Holder, deadline: float) -> Steps[bool]:
        self._caller.delivery.require_open()
        until = min(self._caller.deadline(), max(deadline, time.monotonic() + _LAST_TRY_S))
        try:
            if (yield from holder.try_acquire(until)):
                return True
            error: Error = Conflict(f"the lock {self._key!r} still has another holder after "
                                    f"{self._timeout} seconds", "conflict")
        except (Unavailable, OutcomeUnknown) as outage:
            error = outage
        if time.monotonic() >= deadline:
            raise error
        return False


def _until_released(feed: Feed, until: float) -> Steps[None]:
    try:
        while (event := (yield from feed.next(until))) and event.type == "put":
            pass
    except Error:  # Without a watch, the key is polled.
        yield from sleep(min(_POLL_S, until - time.monotonic()))
