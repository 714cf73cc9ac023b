"""Reads as of one instant."""
import contextlib
from collections.abc import AsyncIterator
from urllib.parse import quote

from . import _fork, _requests
from ._attempt import Request
from ._caller import Caller
from ._errors import Error
from ._requests import PAGE_ROWS, Range
from ._values import Data, Duration, Item, Query, format_duration, to_bytes

_RELEASE_S = 2


class AsyncSnapshot:
    """The keys with a prefix as of one instant. Entering it with `async with` takes it.

    A read outside the prefix raises Refused. After the snapshot's end, it raises SnapshotExpired.
    """

    def __init__(self, caller: Caller, prefix: bytes, ttl: Duration | None,
                 timeout: float | None) -> None:
        self._caller, self._taker, self._prefix = caller, caller.within(timeout), prefix
        self._query: Query = {"prefix": prefix or None, "ttl": format_duration(ttl)}
        self._id: str | None = None
        self._process = _fork.process()

    async def __aenter__(self) -> "AsyncSnapshot":
        if self._id is not None:
            raise RuntimeError("the snapshot has already been taken")
        self._id = await self._taker.call(Request(
            "POST", "/v1/snapshots", lambda response: str(response.json()["id"]), self._query,
            body=b""))
        self._process = _fork.process()
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def close(self) -> None:
        """Releases the snapshot. If that fails, its TTL ends it. A forked child leaves it alone."""
        if self._id is None or self._process != _fork.process():
            return
        release = Request("DELETE", "/v1/snapshots/" + quote(self._id), lambda _: None)
        with contextlib.suppress(Error, RuntimeError):  # The latter if the client is closed.
            await self._caller.within(_RELEASE_S).call(release)

    @property
    def id(self) -> str:
        """The value for ?snapshot= over HTTP."""
        if self._id is None:
            raise RuntimeError("enter the snapshot with `async with` before reading it")
        return self._id

    async def get(self, key: Data, *, timeout: float | None = None) -> Item | None:
        """Returns the key's item, or None."""
        request = _requests.get(to_bytes(key))
        request.query["snapshot"] = self.id
        return await self._caller.within(timeout).call(request)

    async def scan(self, prefix: Data = "", *, start: Data = "", end: Data = "",
                   limit: int | None = None, reverse: bool = False, keys_only: bool = False,
                   page_size: int = PAGE_ROWS,
                   timeout: float | None = None) -> AsyncIterator[Item]:
        """Like Client.scan(). Without a prefix, it uses that of the snapshot."""
        query = self._range(prefix, start, end, reverse=reverse, keys_only=keys_only)
        async for item in self._caller.within(timeout).scan(query, limit, page_size):
            yield item

    async def count(self, prefix: Data = "", *, start: Data = "", end: Data = "",
                    timeout: float | None = None) -> int:
        """Like Client.count(). Without a prefix, it uses that of the snapshot."""
        request = _requests.count(self._range(prefix, start, end))
        return (await self._caller.within(timeout).call(request))[0]

    def _range(self, prefix: Data, start: Data, end: Data, **flags: bool) -> Query:
        keys = Range(to_bytes(prefix) or self._prefix, start, end)
        return {**keys.query(**flags), "snapshot": self.id}
