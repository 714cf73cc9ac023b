"""The events of a watch. It resumes on the next node when its stream of server-sent events ends."""
import contextlib
import json
import socket
import time
from collections import OrderedDict, deque
from collections.abc import Callable

from ._attempt import Request
from ._caller import Caller
from ._errors import Unavailable
from ._fork import process
from ._steps import Steps, Wait, pauses, sleep
from ._values import Event, Json, Query, parse_bytes, parse_time, parse_version

_SILENCE_S = 15.0  # A watch gets a keep-alive every 5 seconds.
_CONTACT_S = 10.0
_RECENT_KEYS = 10_000
_EXPIRED_CURSOR = "1"  # A stream that starts there begins with a reset.


class Feed:
    """A read advances the receiver, but does not own it. So a read that times out or is cancelled
    leaves the connection, or the attempt to make one, to the next read."""

    def __init__(self, caller: Caller, query: Query, cursor: str | None) -> None:
        self._caller, self._query, self._cursor = caller, query, cursor
        self._cluster: str | None = None  # Of the latest stream.
        self._events: deque[Event] = deque()
        self._delivered: OrderedDict[bytes, tuple[int, bool]] = OrderedDict()
        self._backoff = pauses()
        self._receiver: Steps[None] | None = None
        self._reading: Wait | None = None  # What the current read waits for.
        self._process = process()
        self._started = False  # With a position, a new stream misses no change.
        self._entering = False
        self._current_until = 0.0
        self._shards_respond = True  # As the node's last keep-alive said.
        self.closed = False

    @property
    def current(self) -> bool:
        return not self.closed and self._shards_respond and time.monotonic() < self._current_until

    def start(self) -> Steps[None]:
        self._entering = True
        try:
            yield from self._advance(lambda: self._started, float("inf"))
            self._current_until = time.monotonic() + _CONTACT_S
        except BaseException:  # A watch that could not be entered is never closed.
            self._disconnect()
            raise
        finally:
            self._entering = False

    def next(self, until: float) -> Steps[Event | None]:
        """Returns None at that time, or once the feed is closed."""
        while True:
            yield from self._advance(lambda: bool(self._events), until)
            if self.closed or not self._events:
                return None
            if not self._is_repeat(event := self._events.popleft()):
                return event

    def close(self) -> None:
        self._notice_fork()
        self.closed = True
        if not (reading := self._reading):
            self._disconnect()
        elif reading.sock:  # Wakes the task or thread that reads, which then disconnects.
            with contextlib.suppress(OSError):
                socket.socket.shutdown(reading.sock, socket.SHUT_RDWR)

    def _advance(self, done: Callable[[], bool], until: float) -> Steps[None]:
        self._notice_fork()
        if self._reading:
            raise RuntimeError("another task or thread is reading this watch")
        try:
            self._reading = Wait(0)
            while not (self.closed or done()):
                self._caller.delivery.require_open()
                receiver, self._receiver = self._receiver or self._receive(), None
                self._reading = wait = next(receiver)
                self._receiver = receiver  # After an exception, the next read makes a new one.
                if self.closed or done() or time.monotonic() >= until:
                    break
                yield wait._replace(until=min(wait.until, until))
        finally:
            self._reading = None
            if self.closed or self._caller.delivery.closed:
                self._disconnect()

    def _notice_fork(self) -> None:
        if self._process != process():
            self._process, self._reading = process(), None
            self._disconnect()

    def _disconnect(self) -> None:
        receiver, self._receiver = self._receiver, None
        if receiver:
            receiver.close()

    def _receive(self) -> Steps[None]:
        deadline = self._caller.deadline()
        while self._cursor is not None or time.monotonic() < deadline:
            try:
                yield from self._receive_stream()
            except Unavailable:
                if self._cursor is None or self._entering:
                    raise
            yield from sleep(next(self._backoff))
        raise Unavailable("no node started the watch before the timeout", "unavailable")

    def _receive_stream(self) -> Steps[None]:
        identity = self._caller.delivery.identity
        if self._cursor is not None and self._cluster not in (None, identity.cluster):
            self._cursor = _EXPIRED_CURSOR
        cluster = identity.cluster
        request = Request("GET", "/v1/watch", lambda response: response.connection,
                          {**self._query, "cursor": self._cursor}, stream=True)
        connection = yield from self._caller.delivery.send(request, self._caller.deadline())
        # If the client has followed a restore meanwhile, this stream is dropped for a new one.
        self._cluster = cluster or identity.cluster
        with contextlib.closing(connection), contextlib.suppress(OSError):
            connection.silence_s, partial = _SILENCE_S, b""
            self._started = self._cursor is not None
            while self._cluster == identity.cluster and \
                    (part := (yield from connection.read_part())):
                *blocks, partial = (partial + part).split(b"\n\n")
                for block in blocks:
                    self._parse(block)
        self._caller.delivery.fail_over(connection.url)
        yield Wait(0)  # The events so far are delivered even if no node resumes the watch.

    def _parse(self, block: bytes) -> None:
        # str.splitlines() would also split at characters that a value may contain, such as U+2028.
        lines = (line.partition(":") for line in block.decode().split("\n"))
        fields: Json = {name: value.removeprefix(" ") for name, _, value in lines}
        cursor = fields.get("id", self._cursor)  # Keep-alives have one too.
        if fields.get("event") in ("put", "delete", "synced", "reset"):
            data = json.loads(fields["data"])
            self._backoff = pauses()
            self._events.append(Event(
                fields["event"], parse_bytes(data, "key") or b"", parse_bytes(data, "value"),
                parse_version(data.get("version")), parse_time(data.get("expires_at")),
                data.get("expired", False), cursor))
        self._cursor, self._started = cursor, cursor is not None
        # A node that cannot serve the watch sends a position, and its problem as a comment.
        comment = fields.get("")
        if comment in ("watching", "out of contact"):
            self._shards_respond = comment == "watching"
        if comment == "watching" or fields.get("event"):
            self._current_until = time.monotonic() + _CONTACT_S

    def _is_repeat(self, event: Event) -> bool:
        """A resumed stream begins somewhat before the last event that was received."""
        if event.type == "reset":
            self._delivered.clear()
        if not event.key:
            return False
        position = event.version, event.type == "delete"
        if position <= self._delivered.get(event.key, (-1, False)):
            return True
        self._delivered[event.key] = position
        self._delivered.move_to_end(event.key)
        if len(self._delivered) > _RECENT_KEYS:
            self._delivered.popitem(last=False)
        return False
