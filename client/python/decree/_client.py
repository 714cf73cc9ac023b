"""The calls of a client. _blocking.py derives the blocking ones from these."""
import ssl
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable
from typing import TypeVar

from . import _requests, op
from ._io import AsyncIo, Io
from ._requests import PAGE_ROWS, Range, idempotency_header, key_path, rows_wanted
from ._session import Request, Session
from ._transaction import AsyncTransaction, transact
from ._values import Data, Duration, Item, Query, Result, format_duration, parse_version, to_bytes
from ._watch import AsyncWatch

T = TypeVar("T")


class AsyncClient:
    """Client for the tasks of one asyncio event loop. A cancelled write may still be applied."""

    def __init__(self, endpoints: str | Iterable[str], *, token: str | None = None,
                 tls: ssl.SSLContext | None = None, timeout: float = 30) -> None:
        """Takes the same arguments as Client."""
        self._session = Session(self._make_io, endpoints, token, tls, timeout)

    def _make_io(self, tls: ssl.SSLContext) -> Io:
        return AsyncIo(tls)

    async def __aenter__(self) -> "AsyncClient":
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def close(self) -> None:
        """Closes the connections. Close all watches first."""
        await self._session.io.close()

    async def get(self, key: Data, *, stale: bool = False) -> Item | None:
        """Returns the key's item, or None. With `stale`, any replica may answer."""
        return await _requests.get(self._session, to_bytes(key), stale)

    async def put(self, key: Data, value: Data, *, ttl: Duration | None = None,
                  if_version: int | None = None, if_absent: bool = False, if_present: bool = False,
                  idempotency_key: str | None = None) -> int:
        """Writes a value and returns its version. A false condition raises ConditionFailed.

        `ttl` is a number of seconds, a timedelta, a string such as "1h30m", or "keep". Without it,
        the key loses its expiry. Version 0 means that the key is absent.
        """
        if (if_version is not None) + if_absent + if_present > 1:
            raise ValueError("pass only one of if_version, if_absent and if_present")
        headers = idempotency_header(idempotency_key)
        if if_absent or if_version == 0:
            headers["If-None-Match"] = "*"
        elif if_present or if_version is not None:
            headers["If-Match"] = "*" if if_present else f'"{if_version:d}"'
        return await self._session.call(Request(
            "PUT", key_path(key), lambda response: parse_version(response.headers["ETag"]),
            {"ttl": format_duration(ttl)}, headers, to_bytes(value), writes=True))

    async def delete(self, key: Data, *, if_version: int | None = None,
                     idempotency_key: str | None = None) -> None:
        """Deletes a key, which need not exist. A false condition raises ConditionFailed."""
        if if_version == 0:
            await self.batch(op.check(key, 0))
            return
        headers = idempotency_header(idempotency_key)
        if if_version is not None:
            headers["If-Match"] = f'"{if_version:d}"'
        await self._session.call(
            Request("DELETE", key_path(key), lambda _: None, headers=headers, writes=True))

    async def add(self, key: Data, delta: int = 1, *, ttl: Duration | None = None,
                  idempotency_key: str | None = None) -> int:
        """Adds to a signed 64-bit decimal counter and returns the sum. An absent key is 0."""
        [result] = await self.batch(op.add(key, delta, ttl=ttl), idempotency_key=idempotency_key)
        assert result.value is not None
        return int(result.value)

    async def touch(self, key: Data, ttl: Duration, *, if_version: int | None = None,
                    idempotency_key: str | None = None) -> int:
        """Sets a TTL, or "never", and returns the version. An absent key raises ConditionFailed."""
        [result] = await self.batch(op.touch(key, ttl, if_version=if_version),
                                    idempotency_key=idempotency_key)
        return result.version

    async def batch(self, *ops: op.Op, idempotency_key: str | None = None) -> list[Result]:
        """Applies all operations or none, and returns one result for each. See decree.op."""
        return await _requests.batch(self._session, ops, idempotency_key)

    async def scan(self, prefix: Data = "", *, start: Data = "", end: Data = "",
                   limit: int | None = None, reverse: bool = False, keys_only: bool = False,
                   stale: bool = False, page_size: int = PAGE_ROWS) -> AsyncIterator[Item]:
        """Yields up to `limit` items in key order, from `start` up to but excluding `end`.

        A scan is not a snapshot. With `keys_only`, the values are empty.
        """
        query = Range(prefix, start, end).query(stale=stale, reverse=reverse, keys_only=keys_only)
        wanted, cursor = rows_wanted(limit), None
        while wanted:
            page = await _requests.page(self._session, query, cursor, min(wanted, page_size))
            for item in page.items:
                yield item
            if page.cursor is None:
                return
            wanted, cursor = wanted - len(page.items), page.cursor

    async def count(self, prefix: Data = "", *, start: Data = "", end: Data = "",
                    stale: bool = False) -> int:
        """Counts the keys of a range. Inside a transaction, use the transaction's own count()."""
        query = Range(prefix, start, end).query(stale=stale)
        return (await _requests.count(self._session, query))[0]

    async def delete_prefix(self, prefix: Data) -> int:
        """Deletes the keys with a prefix, and returns how many its last attempt deleted.

        It is not atomic: keys that are written meanwhile may or may not remain.
        """
        return await self._session.call(Request(
            "DELETE", "/v1/kv", lambda response: int(response.json()["deleted"]),
            {"prefix": to_bytes(prefix)}, writes=True))

    async def transact(self, function: Callable[[AsyncTransaction], Awaitable[T]], *,
                       max_runs: int | None = None) -> T:
        """Like Client.transact(), for a coroutine function."""
        return await transact(self._session, function, max_runs)

    def watch(self, prefix: Data = "", *, key: Data | None = None, initial: bool = False,
              cursor: str | None = None) -> AsyncWatch:
        """Like Client.watch(), but the watch starts when `async with` enters it."""
        query: Query = {"prefix": to_bytes(prefix) or None, "initial": "true" if initial else None,
                        "key": None if key is None else to_bytes(key)}
        return AsyncWatch(self._session, query, cursor)
