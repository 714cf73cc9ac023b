"""Delivers one request: chooses a node, retries, and applies a write at most once."""
import dataclasses
import re
import ssl
import time
import uuid
from collections.abc import Iterable
from typing import TypeVar
from urllib.parse import quote

from ._attempt import Failure, Request, attempt
from ._endpoint import Endpoint, Pool
from ._errors import ConditionFailed, Error, OutcomeUnknown, Refused, SnapshotExpired, Unavailable
from ._fork import PerProcess
from ._identity import Identity
from ._repeat_key import key_of, ticket_in_key
from ._sessions import Sessions, Ticket
from ._steps import Steps, pauses, sleep

T = TypeVar("T")

_FIRST_ATTEMPT_S = 2.0
_SLOW_S = 0.05  # A call that is cancelled sooner says nothing about its node.
_MARGIN_S = 1.0  # Lets a node report its own timeout, which tells the outcome.
_READ_MARGIN_S = 0.1  # A read has no outcome that is worth waiting for after the deadline.
_OPEN_SESSION = Request("POST", "/v1/sessions", body=b"", timed=False,
                        parse=lambda response: quote(response.json()["session"], ""))


class _SessionExpired(Exception):
    """No attempt of the write has run. The arguments are the error and a new session."""


class Delivery:
    """Shared by all threads of a client, and by the children that it forks."""

    def __init__(self, endpoints: str | Iterable[str], token: str | None,
                 tls: ssl.SSLContext | None, insecure: bool) -> None:
        if token is not None and not isinstance(token, str):
            raise TypeError(f"token must be str, not {type(token).__name__}")
        if token is not None and not re.fullmatch(r"[ -~]+", token := token.strip()):
            raise ValueError("the token must be one line of ASCII text")
        if tls is not None and not hasattr(tls, "wrap_socket"):
            raise TypeError(f"tls must be an ssl.SSLContext, not {type(tls).__name__}")
        listed = endpoints.split(",") if isinstance(endpoints, str) else endpoints
        pools: list[Pool] = []
        parsed = (Endpoint(text, tls, token, pools) for text in listed)
        self._endpoints = {one.url: one for one in parsed}
        if not self._endpoints:
            raise ValueError("no endpoints; name at least one, such as http://127.0.0.1:4780")
        if not isinstance(insecure, bool):  # The text "false" is true.
            raise TypeError(f"insecure must be bool, not {type(insecure).__name__}")
        for url, endpoint in self._endpoints.items():
            if endpoint.exposes_credentials() and not insecure:
                raise ValueError(f"the credentials would travel to {url} in clear text; use https, "
                                 "or pass insecure=True on a trusted network")
        self._url = next(iter(self._endpoints))
        self.identity = Identity(self._endpoints)
        self._sessions = PerProcess(Sessions)
        self.closed = False

    def close(self) -> None:
        self.closed = True
        for endpoint in self._endpoints.values():
            endpoint.close()

    def require_open(self) -> None:
        if self.closed:
            raise RuntimeError("the client has been closed")

    def fail_over(self, failed: str) -> str:
        """Returns the next endpoint. Calls that fail together move the client on only once."""
        urls = list(self._endpoints)
        following = urls[(urls.index(failed) + 1) % len(urls)]
        if self._url == failed:
            self._url = following
        return following

    def send(self, request: Request[T], deadline: float) -> Steps[T]:
        return self._write(request, deadline) if request.writes else self._retry(request, deadline)

    def _write(self, request: Request[T], deadline: float) -> Steps[T]:
        sessions, key, backoff = self._sessions.get(), request.idempotency_key, pauses()
        if key is not None and not isinstance(key, (str, bytes)):
            raise TypeError(f"idempotency_key must be str, not {type(key).__name__}")
        if isinstance(key, str) and (repeated := ticket_in_key(key, request)):
            return (yield from self._repeat(request, repeated, deadline))
        while True:
            # Also for a write that uses no session, this first learns which cluster may run it.
            ticket = yield from self._begin(sessions, deadline, request)
            if key is not None or not request.remembered or not ticket:
                break
            request.session = ticket.query()
            try:
                return (yield from self._retry(request, deadline))
            except OutcomeUnknown as doubt:
                sessions.retire(ticket)
                doubt.idempotency_key = key_of(ticket, request)
                raise
            except _SessionExpired as expired:
                sessions.retire(ticket)
                sessions.offer(expired.args[1])
                if time.monotonic() >= deadline:
                    raise Unavailable(str(expired.args[0]), "session_expired", 409) from None
            finally:
                request.session = ""
                sessions.finish(ticket)
            yield from sleep(next(backoff))
        if ticket:
            sessions.finish(ticket)
        elif key is None and request.remembered:
            request.idempotency_key = str(uuid.uuid4())
        return (yield from self._retry(request, deadline))

    def _begin(self, sessions: Sessions, deadline: float,
               write: Request[T]) -> Steps[Ticket | None]:
        while True:
            try:
                return sessions.begin()
            except LookupError:
                pass
            try:
                request = dataclasses.replace(_OPEN_SESSION, urgent=write.urgent,
                                              precedes=write.path)
                sessions.offer((yield from self._retry(request, deadline)))
            except Refused as error:
                if error.status in (None, 401, 421):
                    raise
                sessions.offer(None)  # A proxy that passes only some routes.

    def _repeat(self, request: Request[T], ticket: Ticket, deadline: float) -> Steps[T]:
        request.session, request.idempotency_key = ticket.query(), None
        try:
            return (yield from self._retry(request, deadline))
        except OutcomeUnknown as error:
            doubt = error
        except _SessionExpired as expired:
            doubt = _doubt(expired.args[0], None)
        doubt.idempotency_key = key_of(ticket, request)
        raise doubt

    def _retry(self, request: Request[T], deadline: float) -> Steps[T]:
        url, attempt_s, backoff = self._url, _FIRST_ATTEMPT_S, pauses()
        if request.urgent:
            attempt_s = min(attempt_s, max(deadline - time.monotonic(), _SLOW_S) / 6)
        unknown, untried, fit = False, set(self._endpoints), set(self._endpoints)
        cluster = self.identity.cluster
        while True:
            began = time.monotonic()
            left_s = max(deadline - began, 0.001)
            timeout_s = min(attempt_s, left_s)
            last_s = left_s + (_MARGIN_S if request.writes else _READ_MARGIN_S)
            silence_s = min(timeout_s + min(_MARGIN_S, attempt_s / 2), last_s)
            try:
                # An abandoned attempt that is not remembered could run after its retry returned.
                ended = yield from attempt(request, self._endpoints[url], self.identity, cluster,
                                           timeout_s, silence_s,
                                           silence_s if request.remembered else last_s)
            except GeneratorExit:
                # Callers with short timeouts of their own would never leave a silent node.
                if time.monotonic() - began > _SLOW_S:
                    self.fail_over(url)
                raise
            if not isinstance(ended, Failure):
                return ended
            error, unknown = ended.error, unknown or ended.unknown
            untried.discard(url)
            if ended.new_session and request.session and not unknown:
                raise _SessionExpired(error, ended.new_session)
            if ended.unfit:
                fit.discard(url)
                if fit or cluster not in (None, self.identity.cluster):
                    error = Unavailable(str(error), "unavailable")
            # A node gives a snapshot up when it cannot reach a holder within the attempt's time.
            stalled = time.monotonic() - began > timeout_s / 2
            if not isinstance(error, (Unavailable, SnapshotExpired) if stalled else Unavailable):
                break
            url = self.fail_over(url)
            if time.monotonic() - began > attempt_s / 2:
                attempt_s *= 2  # The request may need longer on any node.
            pause_s = next(backoff) + (0 if untried else ended.retry_after_s)
            yield from sleep(min(pause_s, deadline - time.monotonic()))
            if time.monotonic() >= deadline:
                break
            if cluster != (followed := self.identity.cluster):
                if cluster and request.writes and unknown:
                    break  # The backup may hold the write, but not the means to recognize it.
                cluster, fit = followed, set(self._endpoints)
        if request.writes and unknown and not _is_remembered(error):
            raise _doubt(error, request.idempotency_key) from error
        if request.recover:
            return request.recover(error)
        raise error


def _doubt(error: Error, key: str | None) -> OutcomeUnknown:
    doubt = OutcomeUnknown(f"the write may have been applied; last attempt: {error}",
                           "outcome_unknown", error.status)
    doubt.idempotency_key = key
    return doubt


def _is_remembered(error: Error) -> bool:
    """Whether this is the write's stored response, which every attempt gets.

    Any other refusal, such as that of a revoked token, says nothing about earlier attempts.
    """
    return isinstance(error, ConditionFailed) or (error.status == 422 and error.op is not None)
