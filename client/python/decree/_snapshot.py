"""Reads as of one instant."""
import contextlib
import time
from collections.abc import AsyncIterator, Awaitable
from typing import Any
from urllib.parse import quote

from . import _fork, _requests
from ._attempt import Request
from ._caller import Caller
from ._errors import Error
from ._renewer import Lease, Renewer
from ._requests import Range
from ._steps import Steps
from ._values import Data, Duration, Item, Query, format_duration, to_bytes, ttl_seconds

_RELEASE_S = 2
_RENEWAL_S = 2
_DEFAULT_TTL_S = 60
_MAX_KEY_BYTES = 1024


class AsyncSnapshot:
    """The keys with a prefix as of one instant. Entering it with `async with` takes it.

    A read outside the prefix raises Refused. After the snapshot's end, it raises SnapshotExpired.
    """

    def __init__(self, caller: Caller, renewer: _fork.PerProcess[Renewer], prefix: bytes,
                 ttl: Duration | None, timeout: float | None, narrow: bool = False) -> None:
        """With `narrow`, a token with a longer prefix gets a snapshot of that."""
        self._caller, self._taker, self._prefix = caller, caller.within(timeout), prefix
        self._narrow = narrow
        self._query: Query = {"prefix": prefix or None, "ttl": format_duration(ttl)}
        self._renewer, self._ttl = renewer, _DEFAULT_TTL_S if ttl is None else ttl
        self._id: str | None = None
        self._lease: Lease | None = None
        self._process = _fork.process()

    async def __aenter__(self) -> "AsyncSnapshot":
        if self._id is not None:
            raise RuntimeError("the snapshot has already been taken")
        try:
            self._id = await self._take(self._query)
        except Error as error:
            if not self._narrow or error.status != 403:
                raise
            self._id = await self._take({**self._query, "narrow": "true"})
        self._process = _fork.process()
        self._lease = self._renewer.get().add(self._renewal, ttl_seconds(self._ttl))
        if self._caller.delivery.closed:  # Meanwhile.
            self._renewer.get().remove(self._lease)
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def close(self) -> None:
        """Releases the snapshot. If that fails, its TTL ends it. A forked child leaves it alone."""
        if self._id is None or self._process != _fork.process():
            return
        if self._lease:
            self._renewer.get().remove(self._lease)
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
                   page_size: int | None = None,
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

    def _take(self, query: Query) -> Awaitable[str]:
        return self._taker.call(Request(
            "POST", "/v1/snapshots", lambda response: str(response.json()["id"]), query, body=b""))

    def _renewal(self) -> Steps[object]:
        """Any read renews all parts. This key is unlikely to exist, so no value is sent."""
        request: Request[Any] = _requests.get((self._prefix + b"\xff renewal")[:_MAX_KEY_BYTES])
        if self._narrow:  # The key may be outside the snapshot, whereas a range is narrowed too.
            request = _requests.count(Range(self._prefix, "", b"\0").query())
        request.query["snapshot"], request.urgent = self.id, True
        return self._caller.delivery.send(request, time.monotonic() + _RENEWAL_S)

    def _range(self, prefix: Data, start: Data, end: Data, **flags: bool) -> Query:
        keys = Range(to_bytes(prefix) or self._prefix, start, end)
        return {**keys.query(**flags), "snapshot": self.id}
