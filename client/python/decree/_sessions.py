"""Numbers the writes of one process, so that a shard recognizes a repeat (docs/http-api.md)."""
import re
import threading
import time
import zlib
from typing import Any, NamedTuple

from ._attempt import Request
from ._errors import Refused

_LIFETIME_S = 600.0  # Each write can then be repeated for an hour.
_UNSUPPORTED_S = 60.0  # The cluster may be upgraded meanwhile.
_MAX_SPAN = 1024  # Bounds the responses that one stuck write makes the shards keep.
_KEY = re.compile(r"decree-session\.([0-9]+)\.([0-9a-f]+)\.([\w.~%-]+)=*", re.ASCII)
_KEY_BYTES = 256  # Too long for a node, so an older client cannot apply the write again.


class Ticket(NamedTuple):
    session: str
    sequence: int
    oldest: int  # The shard may forget the responses below this.

    def query(self) -> str:
        return f"session={self.session}&sequence={self.sequence}&oldest={self.oldest}&"

    def as_key(self, request: Request[Any]) -> str:
        """For OutcomeUnknown.idempotency_key."""
        key = f"decree-session.{self.sequence}.{_digest(request)}.{self.session}"
        return key.ljust(_KEY_BYTES, "=")


def ticket_in_key(key: str, request: Request[Any]) -> Ticket | None:
    if not (parts := _KEY.fullmatch(key)):
        return None
    if parts[2] != _digest(request):  # A node would answer with the other request's response.
        raise Refused("the idempotency key belongs to a different request", "impossible")
    return Ticket(parts[3], int(parts[1]), 1)


def _digest(request: Request[Any]) -> str:
    head = f"{request.method} {request.path} {request.query.get('ttl')!r} {request.headers}"
    return f"{zlib.crc32(head.encode() + (request.body or b'')):x}"


class Sessions:
    """The session in which new writes begin."""

    def __init__(self) -> None:
        self._mutex = threading.RLock()  # A signal handler or finalizer may write too.
        self._id: str | None = None  # None: the cluster has no sessions.
        self._use_until = 0.0
        self._last = 0
        self._running: dict[int, None] = {}  # The sequence numbers, in order.

    def begin(self) -> Ticket | None:
        """Returns None if the cluster has no sessions. Raises LookupError if one must be opened."""
        with self._mutex:
            if time.monotonic() >= self._use_until:
                raise LookupError
            if self._id is None:
                return None
            self._last = sequence = self._last + 1
            self._running[sequence] = None
            oldest = next(iter(self._running))
            if sequence - oldest >= _MAX_SPAN:
                self._use_until = 0
            return Ticket(self._id, sequence, oldest)

    def offer(self, session: str | None) -> None:
        """Of several calls that opened a session together, the first decides."""
        with self._mutex:
            if (now := time.monotonic()) >= self._use_until:
                self._id, self._last, self._running = session, 0, {}
                self._use_until = now + (_LIFETIME_S if session else _UNSUPPORTED_S)

    def finish(self, ticket: Ticket) -> None:
        with self._mutex:
            if ticket.session == self._id:
                self._running.pop(ticket.sequence, None)

    def retire(self, ticket: Ticket) -> None:
        """No further write begins in the ticket's session, so none releases its response."""
        with self._mutex:
            if ticket.session == self._id:
                self._use_until = 0
