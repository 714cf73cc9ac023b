"""The iterator over the events of a watch."""
from ._feed import Feed
from ._io import Io
from ._values import Event, deadline_after


class AsyncWatch:
    """An endless iterator of events, for one task. Entering it with `async with` starts it.

    A read that is cancelled loses no event and repeats none.
    """

    def __init__(self, io: Io, feed: Feed) -> None:
        self._io, self._feed = io, feed

    async def __aenter__(self) -> "AsyncWatch":
        await self._io.run(self._feed.start())
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    def __aiter__(self) -> "AsyncWatch":
        return self

    async def __anext__(self) -> Event:
        if event := await self._io.run(self._feed.next(deadline_after(None))):
            return event
        raise StopAsyncIteration

    @property
    def current(self) -> bool:
        """False while it has been out of contact, or has not been read, for 10 seconds."""
        return self._feed.current

    async def next(self, timeout: float | None = None) -> Event | None:
        """Returns the next event, or None after `timeout` seconds or if closed meanwhile."""
        if self._feed.closed:
            raise RuntimeError("the watch has been closed")
        return await self._io.run(self._feed.next(deadline_after(timeout)))

    async def close(self) -> None:
        """Closes the connection and ends the iteration."""
        self._feed.close()
