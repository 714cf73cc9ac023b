"""Delivers one request: chooses a node, retries, and tracks whether a write may have applied."""
import asyncio
import random
import re
import ssl
import time
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, field
from typing import Generic, TypeVar
from urllib.parse import quote, unquote, urlencode

import httpx

from ._errors import ConditionFailed, Error, OutcomeUnknown, Refused, Unavailable
from ._io import BROKEN, Io
from ._values import Json, Query, format_duration, parse_version

T = TypeVar("T")

_MAX_TIMEOUT_S = 1800  # Retries must end well within the hour that an idempotency key lasts.
_FIRST_ATTEMPT_S = 2.0
_SLOW_S = 0.05  # A call that is cancelled sooner says nothing about its node.
_RESPONSE_MARGIN_S = 1.0  # Lets a node report its own timeout, which tells the outcome.
_STREAM_SILENCE_S = 15.0  # A watch gets a keep-alive every 5 seconds.
_TEMPORARY = (408, 429, 502, 503, 504)
_NOT_SENT = (httpx.ConnectError, httpx.ConnectTimeout, httpx.PoolTimeout)


@dataclass
class Request(Generic[T]):
    method: str
    path: str
    parse: Callable[[httpx.Response], T]
    query: Query = field(default_factory=dict)
    headers: dict[str, str] = field(default_factory=dict)
    body: bytes | None = None
    writes: bool = False
    stream: bool = False  # The caller reads and releases a successful response.


@dataclass
class _Failure:
    """How one attempt failed."""

    error: Error
    unknown: bool  # The attempt may have been executed.
    retry_after_s: float = 0
    untrusted: bool = False  # The node's certificate failed verification.


def pauses() -> Iterator[float]:
    """Exponential backoff in seconds. It is random, so that clients do not retry in step."""
    longest = 0.02
    while True:
        yield random.uniform(0, longest)
        longest = min(2 * longest, 1)


class Session:
    def __init__(self, make_io: Callable[[ssl.SSLContext], Io], endpoints: str | Iterable[str],
                 token: str | None, tls: ssl.SSLContext | None, timeout_s: float) -> None:
        if not 0 < timeout_s <= _MAX_TIMEOUT_S:
            raise ValueError(f"timeout must be above 0 and at most {_MAX_TIMEOUT_S} seconds, "
                             f"not {timeout_s}")
        if token is not None and not re.fullmatch(r"[ -~]+", token.strip()):
            raise ValueError("the token must be one line of ASCII text")
        listed = endpoints.split(",") if isinstance(endpoints, str) else endpoints
        self._endpoints = list(dict.fromkeys(_base_url(text, tls is not None) for text in listed))
        if not self._endpoints:
            raise ValueError("no endpoints; name at least one, such as http://127.0.0.1:4780")
        if tls is None and any(url.startswith("https:") for url in self._endpoints):
            tls = ssl.create_default_context()
        self._headers = {"Authorization": "Bearer " + token.strip()} if token else {}
        self.endpoint = self._endpoints[0]
        self.timeout_s = timeout_s
        self.io = make_io(tls or ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT))

    def fail_over(self, failed: str) -> str:
        """Returns the next endpoint. Calls that fail together move the client on only once."""
        following = self._endpoints[(self._endpoints.index(failed) + 1) % len(self._endpoints)]
        if self.endpoint == failed:
            self.endpoint = following
        return following

    async def call(self, request: Request[T]) -> T:
        deadline = time.monotonic() + self.timeout_s
        endpoint, attempt_s, backoff = self.endpoint, _FIRST_ATTEMPT_S, pauses()
        unknown, sent_key = False, request.headers.get("Idempotency-Key")
        untried, trusted = set(self._endpoints), set(self._endpoints)
        while True:
            began = time.monotonic()
            timeout_s = max(min(attempt_s, deadline - began), 0.001)
            # Without a key, an abandoned attempt could still run after its retry has returned.
            response_s = deadline - began if request.writes and not sent_key else timeout_s
            try:
                ended = await self._attempt(request, endpoint, timeout_s, response_s)
            except asyncio.CancelledError:
                # Callers with short timeouts of their own would never leave a silent node.
                if time.monotonic() - began > _SLOW_S:
                    self.fail_over(endpoint)
                raise
            if not isinstance(ended, _Failure):
                return ended
            error, unknown = ended.error, unknown or ended.unknown
            untried.discard(endpoint)
            if ended.untrusted:
                trusted.discard(endpoint)
            if not isinstance(error, Unavailable) or not trusted:
                break
            endpoint = self.fail_over(endpoint)
            if time.monotonic() - began > attempt_s / 2:
                attempt_s *= 2  # The request may need longer on any node.
            pause_s = next(backoff) + (0 if untried else ended.retry_after_s)
            await self.io.sleep(max(0, min(pause_s, deadline - time.monotonic())))
            if time.monotonic() >= deadline:
                break
        if request.writes and unknown and not _is_remembered(error):
            doubt = OutcomeUnknown(f"the write may have been applied; last attempt: {error}",
                                   "outcome_unknown", error.status)
            doubt.idempotency_key = sent_key and unquote(sent_key)  # A repeat quotes it again.
            raise doubt from error
        raise error if trusted else Refused(f"{error}; check the tls argument", "unauthorized")

    async def _attempt(self, request: Request[T], endpoint: str, timeout_s: float,
                       response_s: float) -> T | _Failure:
        try:
            response = await self.io.send(self._encode(request, endpoint, timeout_s, response_s))
            if not (request.stream and response.is_success):
                try:
                    await self.io.read(response)
                finally:
                    await self.io.release(response)
        except httpx.InvalidURL as cause:
            return _Failure(Refused(f"the key or range is too long: {cause}", "too_large"), False)
        except BROKEN as cause:
            error = Unavailable(f"no response from {endpoint}: {cause!r}", "unavailable")
            untrusted = _is_untrusted(cause)
            sent = not (untrusted or isinstance(cause, _NOT_SENT))
            return _Failure(error, sent, untrusted=untrusted)
        try:
            return request.parse(response) if response.is_success else _failure(endpoint, response)
        except (ValueError, LookupError, TypeError, AttributeError) as cause:
            return _Failure(Unavailable(f"malformed response from {endpoint}: {cause!r}",
                                        "unavailable", response.status_code), True)

    def _encode(self, request: Request[T], endpoint: str, timeout_s: float,
                response_s: float) -> httpx.Request:
        query = {name: value for name, value in request.query.items() if value is not None}
        query["timeout"] = str(format_duration(timeout_s))
        read_s = _STREAM_SILENCE_S if request.stream else response_s + _RESPONSE_MARGIN_S
        timeout = httpx.Timeout(timeout_s + _RESPONSE_MARGIN_S, read=read_s)
        return httpx.Request(
            request.method, f"{endpoint}{request.path}?{urlencode(query, quote_via=quote)}",
            headers=self._headers | request.headers, content=request.body,
            extensions={"timeout": timeout.as_dict()})


def _base_url(endpoint: str, has_tls: bool) -> str:
    schemes = ("https",) if has_tls else ("http", "https")
    text = endpoint.strip()
    try:
        url = httpx.URL(text if "://" in text else f"{schemes[0]}://{text}")
        if url.scheme in schemes and url.host and not (url.query or url.fragment):
            return str(url).rstrip("/")
    except httpx.InvalidURL:
        pass
    raise ValueError(f"invalid endpoint {endpoint!r}; expected {schemes[0]}://HOST:PORT")


def _is_untrusted(cause: BaseException | None) -> bool:
    while cause and not isinstance(cause, ssl.SSLCertVerificationError):
        # Stop at the socket's own error, whose context may be an exception of the application.
        cause = None if isinstance(cause, OSError) else cause.__cause__ or cause.__context__
    return cause is not None


def _is_remembered(error: Error) -> bool:
    """Whether this is the response stored under the idempotency key, which every attempt gets.

    Any other refusal, such as that of a revoked token, says nothing about earlier attempts.
    """
    return isinstance(error, ConditionFailed) or (error.status == 422 and error.op is not None)


def _failure(endpoint: str, response: httpx.Response) -> _Failure:
    status = response.status_code
    try:
        problem: Json = dict(response.json())
    except (ValueError, TypeError):
        problem = {}  # A proxy wrote this response.
    kind = ConditionFailed if status == 412 else Unavailable if status in _TEMPORARY else Refused
    error = kind(f"{problem.get('detail', response.reason_phrase)} (HTTP {status} from {endpoint})",
                 problem.get("code", "unavailable"), status, problem.get("op"))
    if isinstance(error, ConditionFailed):
        error.version = parse_version(problem.get("version") or response.headers.get("ETag"))
    unknown = problem["outcome"] != "not_applied" if "outcome" in problem else status >= 500
    retry_after = response.headers.get("Retry-After", "")
    return _Failure(error, unknown, int(retry_after) if retry_after.isdecimal() else 0)
