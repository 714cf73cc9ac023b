"""A watch that resumes on the next node when its stream of server-sent events ends."""
import contextlib
import json
import time
from collections import deque
from collections.abc import AsyncIterator
from dataclasses import dataclass

import httpx

from ._errors import Unavailable
from ._io import BROKEN
from ._session import Request, Session, pauses
from ._values import Event, Json, Query, parse_bytes, parse_time, parse_version


@dataclass
class _Stream:
    endpoint: str
    response: httpx.Response
    chunks: AsyncIterator[bytes]
    partial: bytes = b""  # The beginning of an event. It is dropped if the stream ends.


class AsyncWatch:
    """An endless iterator of events, for one task. Entering it with `async with` starts it."""

    def __init__(self, session: Session, query: Query, cursor: str | None) -> None:
        self._session, self._query, self._cursor = session, query, cursor
        self._stream: _Stream | None = None
        self._events: deque[Event] = deque()
        self._backoff = pauses()
        self._closed = False

    async def __aenter__(self) -> "AsyncWatch":
        self._stream = self._stream or await self._connect()
        await self._start()
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    def __aiter__(self) -> "AsyncWatch":
        return self

    async def __anext__(self) -> Event:
        await self._start()
        while not self._closed:
            if self._events:
                return self._events.popleft()
            with contextlib.suppress(Unavailable):
                await self._receive()
        await self._disconnect()  # It may have been closed while it was connecting.
        raise StopAsyncIteration

    async def close(self) -> None:
        """Closes the connection and ends the iteration."""
        self._closed = True
        await self._disconnect()

    async def _start(self) -> None:
        """Waits for the first position. Without one, a new stream could miss changes."""
        deadline = time.monotonic() + self._session.timeout_s
        while self._cursor is None and not self._closed:
            if time.monotonic() >= deadline:
                await self._disconnect()
                raise Unavailable("no node started the watch before the timeout", "unavailable")
            await self._receive()

    async def _receive(self) -> None:
        stream = self._stream = self._stream or await self._connect()
        try:
            chunk = await anext(stream.chunks, None)
        except BROKEN:
            chunk = None
        except BaseException:  # A cancelled read ends the stream, but the node is not at fault.
            await self._disconnect()
            raise
        if chunk is None:
            await self._disconnect()
            self._session.fail_over(stream.endpoint)
            await self._session.io.sleep(next(self._backoff))
            return
        *blocks, stream.partial = (stream.partial + chunk).split(b"\n\n")
        for block in blocks:
            self._parse(block)

    def _parse(self, block: bytes) -> None:
        # str.splitlines() would also split at characters that a value may contain, such as U+2028.
        lines = (line.partition(":") for line in block.decode().split("\n"))
        fields: Json = {name: value.removeprefix(" ") for name, _, value in lines}
        self._cursor = fields.get("id", self._cursor)  # Keep-alives have one too.
        if fields.get("event") in ("put", "delete", "synced", "reset"):
            data = json.loads(fields["data"])
            self._backoff = pauses()
            self._events.append(Event(
                fields["event"], parse_bytes(data, "key") or b"", parse_bytes(data, "value"),
                parse_version(data.get("version")), parse_time(data.get("expires_at")),
                data.get("expired", False), self._cursor))

    async def _connect(self) -> _Stream:
        def parse(response: httpx.Response) -> _Stream:
            return _Stream(self._session.endpoint, response, self._session.io.chunks(response))

        query: Query = {**self._query, "cursor": self._cursor}
        return await self._session.call(Request("GET", "/v1/watch", parse, query, stream=True))

    async def _disconnect(self) -> None:
        stream, self._stream = self._stream, None
        if stream:
            await self._session.io.release(stream.response)
