"""The only code that waits, once for asyncio and once for threads.

The coroutines of BlockingIo block instead of suspending, so the blocking client runs the same
calls without an event loop.
"""
import asyncio
import select
import time
from collections import OrderedDict
from typing import Protocol, TypeVar, cast

from ._errors import Unavailable
from ._steps import Steps, Wait

T = TypeVar("T")

MAX_CALLS = 128  # That an asyncio client starts together. Each needs a connection.
_STALLED_S = 1.0  # After this, a call no longer counts, so others start beside a failed shard.
_MAX_CONNECTIONS = 256  # Of all its calls, also the stalled ones.
_POLL_S = 0.05


class Io(Protocol):
    async def run(self, steps: Steps[T]) -> T:
        """Runs the steps to their end, or closes them."""

    async def call(self, steps: Steps[T], timeout_s: float) -> T:
        """Like run(), for a request. It may first wait for its turn, within the timeout."""


def block(wait: Wait) -> bool:
    """Returns whether the socket is ready."""
    seconds = max(0, wait.until - time.monotonic())
    if wait.sock is None:
        time.sleep(seconds)
        return False
    if not hasattr(select, "poll"):
        one = [wait.sock]
        return any(select.select([] if wait.to_write else one, one if wait.to_write else [], one,
                                 seconds))
    poll = select.poll()  # Unlike select(), it takes descriptors above 1,023.
    poll.register(wait.sock, select.POLLOUT if wait.to_write else select.POLLIN)
    return bool(poll.poll(seconds * 1000))


def run_blocking(steps: Steps[T]) -> T:
    try:
        while True:
            block(next(steps))
    except StopIteration as returned:
        return cast(T, returned.value)
    finally:
        steps.close()


class BlockingIo:
    async def run(self, steps: Steps[T]) -> T:
        return run_blocking(steps)

    async def call(self, steps: Steps[T], timeout_s: float) -> T:
        return run_blocking(steps)


class AsyncIo:
    """A socket is known to the event loop only during a wait, so a client can outlive its loop."""

    def __init__(self) -> None:
        self._turns: tuple[_Turns, _Turns] | None = None

    async def run(self, steps: Steps[T]) -> T:
        try:
            while True:
                await _suspend(next(steps))
        except StopIteration as returned:
            return cast(T, returned.value)
        finally:
            steps.close()

    async def call(self, steps: Steps[T], timeout_s: float) -> T:
        loop, deadline = asyncio.get_running_loop(), time.monotonic() + timeout_s
        if self._turns is None or self._turns[0].loop is not loop:
            self._turns = _Turns(loop, MAX_CALLS), _Turns(loop, _MAX_CONNECTIONS)
        starts, connections = self._turns
        start, connection, stalled = starts.join(), None, None
        try:
            if not start.done():
                await _woken(start, timeout_s / 2)
            if not (connection := connections.join()).done():
                await _woken(connection, deadline - time.monotonic())
                if not connections.runs(connection) or time.monotonic() >= deadline:
                    raise Unavailable(f"all {_MAX_CONNECTIONS} connections of the client stayed "
                                      "busy until the timeout; nothing was sent", "unavailable")
            stalled = loop.call_later(_STALLED_S, starts.leave, start)
            while True:
                if (wait := next(steps)).sock:
                    await _suspend(wait)
                    continue
                # Between its attempts, a stalled call leaves its connection to the waiting ones.
                connections.leave(connection)
                await _suspend(wait)
                connection = connections.join()
                await _woken(connection, deadline - time.monotonic())
        except StopIteration as returned:
            return cast(T, returned.value)
        finally:
            steps.close()
            if connection:
                connections.leave(connection)
            starts.leave(start)
            if stalled:
                stalled.cancel()


class _Turns:
    """Starts calls in their order, so that a large gather() does not run out of descriptors."""

    def __init__(self, loop: asyncio.AbstractEventLoop, limit: int) -> None:
        self.loop, self._limit = loop, limit
        self._running: set[asyncio.Future[None]] = set()
        self._waiting: OrderedDict[asyncio.Future[None], None] = OrderedDict()

    def join(self) -> asyncio.Future[None]:
        turn = self.loop.create_future()
        self._waiting[turn] = None
        self._start_next()
        return turn

    def runs(self, turn: asyncio.Future[None]) -> bool:
        return turn in self._running

    def leave(self, turn: asyncio.Future[None]) -> None:
        self._running.discard(turn)
        self._waiting.pop(turn, None)
        self._start_next()

    def _start_next(self) -> None:
        if self._waiting and len(self._running) < self._limit:
            turn, _ = self._waiting.popitem(last=False)
            self._running.add(turn)
            _wake(turn)


def _wake(future: asyncio.Future[None]) -> None:
    if not future.done():
        future.set_result(None)


async def _woken(future: asyncio.Future[None], timeout_s: float) -> None:
    timer = future.get_loop().call_later(timeout_s, _wake, future)
    try:
        await future
    finally:
        timer.cancel()


async def _suspend(wait: Wait) -> None:
    loop, began = asyncio.get_running_loop(), time.monotonic()
    if wait.sock is None:
        return await asyncio.sleep(wait.until - began)
    ready, descriptor = loop.create_future(), wait.sock.fileno()
    try:
        (loop.add_writer if wait.to_write else loop.add_reader)(descriptor, _wake, ready)
    except NotImplementedError:  # The default loop of Windows cannot wait for readiness.
        while (now := time.monotonic()) < wait.until and not block(wait._replace(until=0)):
            await asyncio.sleep(min((now - began) / 4, _POLL_S))
        return
    try:
        await _woken(ready, wait.until - began)
    finally:
        if wait.sock.fileno() == descriptor:  # If not, this is a child, and the loop its parent's.
            (loop.remove_writer if wait.to_write else loop.remove_reader)(descriptor)
