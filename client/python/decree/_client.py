"""The calls of a client. _blocking.py derives the blocking ones from these."""
import ssl
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable
from typing import TypeVar

from . import _requests, op
from ._caller import Caller, checked_timeout
from ._delivery import Delivery
from ._feed import Feed
from ._fork import PerProcess
from ._io import AsyncIo, Io
from ._lock import AsyncLock
from ._renewer import Renewer
from ._requests import Range, page_rows, rows_wanted
from ._snapshot import AsyncSnapshot
from ._transaction import AsyncTransaction, transact
from ._values import Data, Duration, Item, Query, Result, to_bytes
from ._watch import AsyncWatch

T = TypeVar("T")


class AsyncClient:
    """Client for the tasks of one event loop at a time. A cancelled write may still be applied."""

    def __init__(self, endpoints: str | Iterable[str], *, token: str | None = None,
                 tls: ssl.SSLContext | None = None, timeout: float = 30,
                 insecure: bool = False) -> None:
        """Takes the same arguments as Client."""
        self._caller = Caller(self._make_io(), Delivery(endpoints, token, tls, insecure),
                              checked_timeout(timeout))
        self._renewer = PerProcess(Renewer)

    def _make_io(self) -> Io:
        return AsyncIo()

    async def __aenter__(self) -> "AsyncClient":
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def close(self) -> None:
        """Closes the connections. Close all watches and snapshots and release all locks first."""
        self._caller.delivery.close()
        self._renewer.get().clear()

    async def get(self, key: Data, *, stale: bool = False,
                  timeout: float | None = None) -> Item | None:
        """Returns the key's item, or None. With `stale`, any replica may answer."""
        return await self._caller.within(timeout).call(_requests.get(to_bytes(key), stale))

    async def put(self, key: Data, value: Data, *, ttl: Duration | None = None,
                  if_version: int | None = None, if_absent: bool = False, if_present: bool = False,
                  idempotency_key: str | None = None, timeout: float | None = None) -> int:
        """Writes a value and returns its version. A false condition raises ConditionFailed.

        `ttl` is a number of seconds, a timedelta, a string such as "1h30m", or "keep". Without it,
        the key loses its expiry. Version 0 means that the key is absent.
        """
        if (if_version is not None) + if_absent + if_present > 1:
            raise ValueError("pass only one of if_version, if_absent and if_present")
        return await self._caller.within(timeout).call(_requests.put(
            key, value, ttl, 0 if if_absent else if_version, if_present, idempotency_key))

    async def delete(self, key: Data, *, if_version: int | None = None,
                     idempotency_key: str | None = None,
                     timeout: float | None = None) -> bool | None:
        """Deletes a key, and returns whether it existed. A false condition raises ConditionFailed.

        The result is None if a proxy drops the header Decree-Deleted.
        """
        if if_version == 0:
            await self.batch(op.check(key, 0), timeout=timeout)
            return False
        return await self._caller.within(timeout).call(
            _requests.delete(key, if_version, idempotency_key))

    async def add(self, key: Data, delta: int = 1, *, ttl: Duration | None = None,
                  ttl_if_new: Duration | None = None, idempotency_key: str | None = None,
                  timeout: float | None = None) -> int:
        """Adds to a signed 64-bit decimal counter and returns the sum. An absent key is 0.

        Only such a key gets `ttl_if_new`. Without a `ttl`, any other keeps its expiry.
        """
        [result] = await self.batch(op.add(key, delta, ttl=ttl, ttl_if_new=ttl_if_new),
                                    idempotency_key=idempotency_key, timeout=timeout)
        assert result.value is not None
        return int(result.value)

    async def touch(self, key: Data, ttl: Duration, *, if_version: int | None = None,
                    idempotency_key: str | None = None, timeout: float | None = None) -> int:
        """Sets a TTL, or "never", and returns the version. An absent key raises ConditionFailed."""
        [result] = await self.batch(op.touch(key, ttl, if_version=if_version),
                                    idempotency_key=idempotency_key, timeout=timeout)
        return result.version

    async def batch(self, *ops: op.Op | Iterable[op.Op], idempotency_key: str | None = None,
                    timeout: float | None = None) -> list[Result]:
        """Applies all operations or none, and returns one result for each. See decree.op."""
        caller, listed = self._caller.within(timeout), _requests.flatten(ops)
        return await caller.call(_requests.batch(listed, idempotency_key)) if listed else []

    async def scan(self, prefix: Data = "", *, start: Data = "", end: Data = "",
                   limit: int | None = None, reverse: bool = False, keys_only: bool = False,
                   stale: bool = False, per_shard: bool = False, page_size: int | None = None,
                   timeout: float | None = None) -> AsyncIterator[Item]:
        """Yields up to `limit` items in key order, from `start` up to but excluding `end`.

        They show one instant. Beyond one page of 1,000 items that takes a snapshot, so pass a
        `limit` instead of leaving the loop early. With `per_shard`, each shard and page has an
        instant of its own. With `keys_only`, the values are empty. `timeout` is per page.
        """
        keys, caller = Range(prefix, start, end), self._caller.within(timeout)
        query = keys.query(stale=stale, per_shard=per_shard, reverse=reverse, keys_only=keys_only)
        if stale or per_shard:
            async for item in caller.scan(query, limit, page_size):
                yield item
            return
        wanted, size = rows_wanted(limit), page_rows(page_size)
        if not wanted:
            return
        first = await caller.call(_requests.page(query, None, min(wanted, size)))
        if first.cursor is None or len(first.items) == wanted:
            for item in first.items:
                yield item
            return
        # No later snapshot could agree with items that were yielded, so the scan starts again.
        async with AsyncSnapshot(caller, self._renewer, keys.common_prefix(), None, None,
                                 narrow=True) as snapshot:
            query.update(prefix=keys.common_prefix() or None, snapshot=snapshot.id)
            async for item in caller.scan(query, limit, size):
                yield item

    async def count(self, prefix: Data = "", *, start: Data = "", end: Data = "",
                    stale: bool = False, per_shard: bool = False,
                    timeout: float | None = None) -> int:
        """Counts the keys of a range at one instant. A transaction has its own count()."""
        query = Range(prefix, start, end).query(stale=stale, per_shard=per_shard)
        return (await self._caller.within(timeout).call(_requests.count(query)))[0]

    async def delete_prefix(self, prefix: Data, *, timeout: float | None = None) -> int:
        """Deletes the keys with a prefix, and returns how many its last attempt deleted.

        It is not atomic: keys that are written meanwhile may or may not remain.
        """
        return await self._caller.within(timeout).call(_requests.delete_prefix(prefix))

    async def transact(self, function: Callable[[AsyncTransaction], Awaitable[T]], *,
                       max_runs: int | None = None, timeout: float | None = None) -> T:
        """Like Client.transact(), for a coroutine function."""
        return await transact(self._caller.within(timeout), function, max_runs)

    def snapshot(self, prefix: Data = "", *, ttl: Duration | None = None,
                 timeout: float | None = None) -> AsyncSnapshot:
        """Like Client.snapshot(), but it is taken when `async with` enters it."""
        return AsyncSnapshot(self._caller, self._renewer, to_bytes(prefix), ttl, timeout)

    def watch(self, prefix: Data = "", *, key: Data | None = None, initial: bool = False,
              cursor: str | None = None) -> AsyncWatch:
        """Like Client.watch(), but the watch starts when `async with` enters it."""
        query: Query = {"prefix": to_bytes(prefix) or None, "initial": "true" if initial else None,
                        "key": None if key is None else to_bytes(key)}
        return AsyncWatch(self._caller.io, Feed(self._caller, query, cursor))

    def lock(self, key: Data, *, timeout: float | None = None, ttl: Duration = 10,
             owner: str = "") -> AsyncLock:
        """Like Client.lock(), for `async with`."""
        return AsyncLock(self._caller, to_bytes(key), timeout, ttl, owner)
