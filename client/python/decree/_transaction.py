"""Optimistic transactions: a run buffers its writes, and one batch checks its reads and commits."""
import asyncio
import inspect
import re
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Coroutine
from dataclasses import dataclass, replace
from typing import Any, TypeVar

from . import _requests, op
from ._attempt import Request
from ._caller import Caller
from ._errors import ConditionFailed, Conflict, Error, Refused
from ._requests import PAGE_ROWS, Page, Range, rows_wanted
from ._steps import pauses, sleep
from ._values import Data, Duration, Item, Result, format_duration, to_bytes, to_number

T = TypeVar("T")

_MAX_OPS = 512
_FEW_READS = 8  # Up to here, checking each read costs less than asking all shards for versions.
_COUNTER_VALUES = range(-2**63, 2**63)


@dataclass(frozen=True)
class _Write:
    item: Item | None  # None deletes the key.
    ttl: str | None = None


@dataclass(frozen=True)
class _Update:
    """An increment, or a touch if it has no `delta`."""

    delta: int | None = None
    ttl: str | None = None  # Of an increment: for a key that is absent.


def _sum(key: Data, item: Item | None, delta: int) -> int:
    old = item.value if item else b"0"
    if not re.fullmatch(rb"-?\d{1,19}", old) or int(old) + delta not in _COUNTER_VALUES:
        raise Refused(f"cannot add {delta} to {key!r}: the value or the sum is not a signed "
                      "64-bit decimal number", "impossible")
    return int(old) + delta


def _require_int(delta: int) -> None:
    if not isinstance(delta, int):
        raise TypeError(f"delta must be int, not {type(delta).__name__}")


def _new_ttl(ttl: Duration | None, *words: str) -> str | None:
    if ttl in words:
        raise ValueError(f"expected a duration, not {ttl!r}")
    return format_duration(ttl)


def _blind_op(key: bytes, changes: list[_Update | _Write]) -> op.Op | None:
    """One operation that does what the changes do. None: that takes the key's value."""
    updates = [change for change in changes if isinstance(change, _Update)]
    if len(updates) < len(changes):
        return None
    deltas = [update.delta for update in updates if update.delta is not None]
    ttls = [update.ttl for update in updates if update.delta is None]
    if not deltas:
        return op.touch(key, ttls[-1] or "never")
    if updates[0].delta is None or ttls[-1:] == ["never"] or sum(deltas) not in _COUNTER_VALUES:
        return None
    return op.add(key, sum(deltas), ttl=ttls[-1]) if ttls else op.add(
        key, sum(deltas), ttl_if_new=updates[0].ttl)


def _check_range(token: str | None) -> op.Op:
    return op.Op({"op": "check_range", "token": token})


def _require_size(ops: int) -> None:
    if ops > _MAX_OPS:
        raise Refused(f"the transaction uses {ops} keys and pages; the limit is {_MAX_OPS}, so "
                      "divide it into several transactions", "too_large")


class _Overlay:
    """The writes of a transaction that a scan has yet to pass."""

    def __init__(self, writes: dict[bytes, _Write], keys: Range, reverse: bool) -> None:
        self._items = {key: write.item for key, write in writes.items() if key in keys}
        self._reverse = reverse

    def deletes(self) -> int:
        return sum(item is None for item in self._items.values())

    def merge(self, page: Page) -> list[Item]:
        items: dict[bytes, Item | None] = {item.key: item for item in page.items}
        items.update((key, item) for key, item in self._items.items() if self._covers(page, key))
        return [item for key in sorted(items, reverse=self._reverse) if (item := items[key])]

    def advance(self, page: Page) -> None:
        self._items = {key: own for key, own in self._items.items() if not self._covers(page, key)}

    def rows_to_reach(self, page: Page, key: bytes) -> int:
        """The smallest limit with which this page would still cover the key."""
        return 1 + sum(self._precedes(item.key, key) for item in page.items)

    def _covers(self, page: Page, key: bytes) -> bool:
        if page.cursor is None:
            return True
        return bool(page.items) and not self._precedes(page.items[-1].key, key)

    def _precedes(self, first: bytes, second: bytes) -> bool:
        return first > second if self._reverse else first < second


class AsyncTransaction:
    """One run of the function given to transact(). Its reads see its own writes.

    They all show one instant. A read that cannot do so raises Conflict, which restarts the run.
    """

    def __init__(self, caller: Caller) -> None:
        self._caller = caller
        self._reads: dict[bytes, Item | None] = {}
        self._range_tokens: set[str | None] = set()
        self._writes: dict[bytes, _Write] = {}
        self._updates: dict[bytes, list[_Update | _Write]] = {}  # These follow `_writes`.
        self._read_error: Error | None = None
        self._conflicted = False
        # All reads show one instant (docs/internals/consistent-reads.md). Tasks that read together
        # take turns to move that instant, and to add their reads.
        self._turn = asyncio.Lock()
        self._instant = 0  # How often it has moved.
        self._versions: dict[str, int] | None = None  # By shard, from before that instant.
        self._adds: list[Coroutine[Any, Any, int]] = []
        self._ended = False

    async def get(self, key: Data) -> Item | None:
        """Returns the key's item, or None if it is absent."""
        self._require_running()
        name = to_bytes(key)
        await self._apply_updates(name)
        return self._writes[name].item if name in self._writes else await self._stored(name)

    def put(self, key: Data, value: Data, *, ttl: Duration | None = None) -> None:
        """Buffers a write. It removes the key's expiry unless `ttl` is a duration or "keep"."""
        self._require_running()
        name = to_bytes(key)
        self._write(name, _Write(Item(name, to_bytes(value), 0), format_duration(ttl)))

    def delete(self, key: Data) -> None:
        """Buffers a delete. The key need not exist."""
        self._require_running()
        self._write(to_bytes(key), _Write(None))

    def _write(self, key: bytes, write: _Write) -> None:
        if key in self._updates:  # They may fail, or set the expiry that this write keeps.
            self._updates[key].append(write)
        elif write.ttl == "keep" and key in self._writes:
            self._writes[key] = _Write(write.item, self._writes[key].ttl)
        else:
            self._writes[key] = write

    def increment(self, key: Data, delta: int = 1, *, ttl_if_new: Duration | None = None) -> None:
        """Buffers an add without a result. It does not read the key, so it does not conflict."""
        self._require_running()
        _require_int(delta)
        update = _Update(delta, _new_ttl(ttl_if_new, "keep", "never"))
        self._updates.setdefault(to_bytes(key), []).append(update)

    def touch(self, key: Data, ttl: Duration) -> None:
        """Buffers a new TTL, or "never". For an absent key, transact() raises ConditionFailed."""
        self._require_running()
        update = _Update(None, _new_ttl(ttl, "keep"))
        self._updates.setdefault(to_bytes(key), []).append(update)

    async def _apply_updates(self, key: bytes) -> None:
        """Reads the key, and turns its updates into a write."""
        if key in self._updates and key not in self._writes:
            await self._stored(key)
        try:
            for update in self._updates.pop(key, []):
                self._apply_update(key, update)
        except Error as error:  # The function may catch it, but the update would be lost.
            self._read_error = self._read_error or error
            raise

    def _apply_update(self, key: bytes, update: _Update | _Write) -> None:
        item = self._writes[key].item if key in self._writes else self._reads[key]
        if isinstance(update, _Write):
            self._write(key, update)
        elif update.delta is not None:
            self.put(key, str(_sum(key, item, update.delta)), ttl="keep" if item else update.ttl)
        elif item:
            self.put(key, item.value, ttl=None if update.ttl == "never" else update.ttl)
        else:
            raise ConditionFailed(f"cannot touch {key!r}: it does not exist", "precondition_failed")

    async def _apply_updates_within(self, keys: Range) -> None:
        for key in [key for key in self._updates if key in keys]:
            await self._apply_updates(key)

    def add(self, key: Data, delta: int = 1) -> Coroutine[Any, Any, int]:
        """Reads a counter, adds to it and returns the sum. The key keeps its expiry."""
        self._adds.append(self._add(key, delta))
        return self._adds[-1]

    async def _add(self, key: Data, delta: int) -> int:
        _require_int(delta)
        await self.get(key)
        item = await self.get(key)  # Another task may have added while the first get waited.
        total = _sum(key, item, delta)
        may_expire = item and (item.expires_at or item.key in self._writes)
        self.put(key, str(total), ttl="keep" if may_expire else None)
        return total

    async def scan(self, prefix: Data = "", *, start: Data = "", end: Data = "",
                   limit: int | None = None, reverse: bool = False,
                   keys_only: bool = False) -> AsyncIterator[Item]:
        """Like Client.scan(), including the writes made before the iteration began.

        The commit checks every page that was fetched. Pass a `limit` instead of leaving the loop
        early, so that changes to later keys do not conflict.
        """
        keys, wanted, cursor = Range(prefix, start, end), rows_wanted(limit), None
        query = keys.query(reverse=reverse, keys_only=keys_only, range_token=True)
        await self._apply_updates_within(keys)
        own = _Overlay(self._writes, keys, reverse)
        while wanted:
            rows = min(wanted + own.deletes(), PAGE_ROWS)
            page = await self._read(_requests.page(query, cursor, rows))
            items = own.merge(page)[:wanted]
            if len(items) == wanted and (needed := own.rows_to_reach(page, items[-1].key)) < rows:
                # Because of the run's own writes, the token covers more than the caller will see.
                page = await self._read(_requests.page(query, cursor, needed))
                items = own.merge(page)[:wanted]
            await self._add_range(page.range_token)
            for item in items:
                yield replace(item, value=b"") if keys_only else item
            if page.cursor is None:
                return
            own.advance(page)
            wanted, cursor = wanted - len(items), page.cursor

    async def count(self, prefix: Data = "", *, start: Data = "", end: Data = "") -> int:
        """Counts the keys of a range. Any change within the range conflicts."""
        keys = Range(prefix, start, end)
        await self._apply_updates_within(keys)
        query = keys.query(range_token=True)
        total, token = await self._read(_requests.count(query))
        await self._add_range(token)
        for key, write in list(self._writes.items()):
            if key in keys:
                total += (write.item is not None) - (await self._stored(key) is not None)
        return total

    async def _run(self, function: Callable[["AsyncTransaction"], Awaitable[T]]) -> T:
        try:
            if not inspect.isawaitable(running := function(self)):
                raise TypeError("the transaction's function must be `async def`, without `yield`")
            result: T = await running
            for key, updates in list(self._updates.items()):
                if key in self._writes or not _blind_op(key, updates):
                    await self._apply_updates(key)
        finally:
            self._ended = True
        if any(inspect.getcoroutinestate(add) != inspect.CORO_CLOSED for add in self._adds):
            raise TypeError("the transaction's add() was not awaited, so nothing was written")
        return result

    def _require_running(self) -> None:
        if self._ended:
            raise RuntimeError("the transaction has ended; use it only inside its function")

    async def _stored(self, key: bytes) -> Item | None:
        if key in self._reads:
            return self._reads[key]
        if 0 < len(self._reads) + len(self._range_tokens) < _FEW_READS:
            async with self._turn:
                if key not in self._reads:
                    found = (await self._validate(op.get(key)))[-1]
                    self._reads[key] = None if found.value is None else Item(
                        key, found.value, found.version, found.expires_at)
            return self._reads[key]
        instant = self._instant
        item, shard = await self._read(_requests.get_with_shard(key))
        async with self._turn:
            if key not in self._reads:  # Tasks must all see the version that the commit checks.
                reached = (self._versions or {}).get(shard or "", 0)
                if not (item and item.version <= reached and instant == self._instant):
                    await self._admit(op.check(key, item.version if item else 0))
                self._reads[key] = item
        return self._reads[key]

    async def _add_range(self, token: str | None) -> None:
        async with self._turn:
            await self._admit(_check_range(token))
            self._range_tokens.add(token)

    async def _admit(self, check: op.Op) -> None:
        """Moves the instant to where a new read holds too."""
        if self._reads or self._range_tokens:
            await self._validate(check)
        self._instant += 1

    async def _validate(self, also: op.Op) -> list[Result]:
        if self._versions is None and len(self._reads) >= _FEW_READS:
            versions = await self._read(_requests.versions())
            self._versions = versions
        checks = self._checks()
        try:
            return await self._read(_requests.batch([*checks, also]), len(checks) + 1)
        finally:
            self._instant += 1

    async def _read(self, request: Request[T], ops: int = 0) -> T:
        if self._read_error:
            raise self._read_error
        try:
            _require_size(ops)
            result = await self._caller.call(request)
        except ConditionFailed:
            self._conflicted = True
            self._read_error = Conflict("another writer has changed what the transaction read; "
                                        "its function runs again", "conflict")
            raise self._read_error from None
        except Error as error:
            self._read_error = self._read_error or error
            raise
        self._require_running()
        return result

    def _ops(self) -> list[op.Op]:
        """One operation per key and page: a write carries the condition of its own read."""
        versions = {key: item.version if item else 0 for key, item in self._reads.items()}
        ops = [_check_range(token) for token in self._range_tokens]
        for key, write in self._writes.items():
            version = versions.pop(key, None)
            ops.append(op.put(key, write.item.value, ttl=write.ttl, if_version=version)
                       if write.item else op.delete(key, if_version=version))
        ops += [op.check(key, version) for key, version in versions.items()]
        return ops + [blind for key, updates in self._updates.items()
                      if (blind := _blind_op(key, updates))]

    async def _commit(self) -> bool:
        """Returns False if something that the run read has changed."""
        if self._conflicted:
            return False
        if self._read_error:  # The function may have caught it, but the read cannot be checked.
            raise self._read_error
        ops = self._ops()
        _require_size(len(ops))
        try:
            if ops:
                await self._caller.call(_requests.batch(ops))
        except ConditionFailed as failure:
            # The updates come last. If only they have failed, another run would fail too.
            touched = failure.op is not None and failure.op >= len(ops) - len(self._updates)
            if touched and await self._reads_are_current():
                raise
            return False
        return True

    async def _reads_are_current(self) -> bool:
        try:
            if checks := self._checks():
                await self._caller.call(_requests.batch(checks))
        except ConditionFailed:
            return False
        return True

    def _checks(self) -> list[op.Op]:
        return [_check_range(token) for token in self._range_tokens] + [
            op.check(key, item.version if item else 0) for key, item in self._reads.items()]


async def transact(caller: Caller, function: Callable[[AsyncTransaction], Awaitable[T]],
                   max_runs: int | None) -> T:
    deadline = caller.deadline()
    if max_runs is not None:
        to_number(max_runs, "max_runs")
    for runs, pause_s in enumerate(pauses(), 1):
        transaction = AsyncTransaction(caller)
        try:
            result = await transaction._run(function)
        except Exception:
            if not transaction._conflicted:
                raise
        else:
            if await transaction._commit():
                return result
        if runs == max_runs or time.monotonic() >= deadline:
            break
        # Pauses shrink towards the deadline, or new transactions would starve the old ones.
        await caller.io.run(sleep(min(pause_s, (deadline - time.monotonic()) / 8)))
    raise Conflict(f"other writers changed what the transaction read (runs: {runs}); nothing was "
                   f"written; raise {'max_runs' if runs == max_runs else 'timeout'}", "conflict")
