"""Numbers the writes of one process, so that a shard recognizes a repeat (docs/http-api.md)."""
import dataclasses
import math
import threading
import time
from typing import NamedTuple

# After both together, a write can still be repeated for an hour.
_LIFETIME_S = 570.0
_LAST_WRITE_S = 30.0
_UNSUPPORTED_S = 60.0  # The cluster may be upgraded meanwhile.
_MAX_SPAN = 1024  # Bounds the responses that one stuck write makes the shards keep.


class Ticket(NamedTuple):
    session: str
    sequence: int
    oldest: int  # The shard may forget the responses below this.

    def query(self) -> str:
        return f"session={self.session}&sequence={self.sequence}&oldest={self.oldest}&"


@dataclasses.dataclass
class _Session:
    id: str | None = None  # None: the cluster has no sessions.
    use_until: float = -math.inf
    last: int = 0
    running: dict[int, None] = dataclasses.field(default_factory=dict)  # Sequences, in order.


class Sessions:
    """The session in which new writes begin."""

    def __init__(self) -> None:
        self._mutex = threading.RLock()  # A signal handler or finalizer may write too.
        self._current = self._previous = _Session()

    def begin(self) -> Ticket | None:
        """Returns None if the cluster has no sessions. Raises LookupError if one must be opened."""
        with self._mutex:
            session, ended, now = self._current, self._previous, time.monotonic()
            if now >= session.use_until:
                raise LookupError
            # Only a further write releases the responses of those that ran when a session ended.
            if ended.id and not ended.running and now < ended.use_until + _LAST_WRITE_S:
                session, self._previous = ended, _Session()
            if session.id is None:
                return None
            session.last = sequence = session.last + 1
            session.running[sequence] = None
            oldest = next(iter(session.running))
            if sequence - oldest >= _MAX_SPAN:
                session.use_until = -math.inf
            return Ticket(session.id, sequence, oldest)

    def offer(self, session: str | None) -> None:
        """Of several calls that opened a session together, the first decides."""
        with self._mutex:
            if (now := time.monotonic()) >= self._current.use_until:
                until = now + (_LIFETIME_S if session else _UNSUPPORTED_S)
                self._previous, self._current = self._current, _Session(session, until)

    def finish(self, ticket: Ticket) -> None:
        with self._mutex:
            for session in (self._current, self._previous):
                if ticket.session == session.id:
                    session.running.pop(ticket.sequence, None)

    def retire(self, ticket: Ticket) -> None:
        """No further write begins in the ticket's session, so none releases its response."""
        with self._mutex:
            for session in (self._current, self._previous):
                if ticket.session == session.id:
                    session.use_until = -math.inf
