"""Sends a request once, to one endpoint, and tells whether a failed one may have run."""
import ssl
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Generic, TypeVar
from urllib.parse import quote

from ._endpoint import Endpoint
from ._errors import ConditionFailed, Error, Refused, SnapshotExpired, Unavailable
from ._http import Response
from ._identity import Identity, Replacement, WrongCluster
from ._ports import choose_port
from ._steps import Steps
from ._values import Json, Query, format_duration, parse_version

T = TypeVar("T")

_TEMPORARY = (408, 429, 502, 503, 504)
_MAX_TARGET_BYTES = 65536
_GONE_S = 2.0  # A shorter silence may be that of a busy node.


@dataclass
class Request(Generic[T]):
    method: str
    path: str
    parse: Callable[[Response], T]
    query: Query = field(default_factory=dict)
    headers: str = ""  # Whole lines.
    body: bytes | None = None
    writes: bool = False
    stream: bool = False  # The caller reads a successful response, and closes its connection.
    recover: Callable[[Error], T] | None = None  # Turns a refusal into a result, or raises it.
    timed: bool = True  # The route takes a timeout.
    remembered: bool = True  # Nodes can recognize a repeat of this write, by one of the following.
    session: str = ""  # Query parameters.
    idempotency_key: str | None = None
    urgent: bool = False  # However short its timeout, a silent node may take only a part of it.
    precedes: str = ""  # The path of the write for which this opens a session.


@dataclass
class Failure:
    error: Error
    unknown: bool  # The attempt may have been executed.
    retry_after_s: float = 0
    unfit: bool = False  # The error concerns only this endpoint, and will not pass.
    new_session: str | None = None  # Replaces one that has expired.


def attempt(request: Request[T], endpoint: Endpoint, identity: Identity, cluster: str | None,
            timeout_s: float, connect_s: float, response_s: float) -> Steps[T | Failure]:
    """Only `cluster` may run it. `timeout_s` is the node's limit. The other two limit how long it
    may be silent."""
    target = f"{request.path}?{request.session}"
    for name, value in request.query.items():
        if value is not None:
            data = value if isinstance(value, bytes) else str(value).encode()
            target += f"{name}={quote(data, '')}&"
    target = f"{target}timeout={format_duration(timeout_s)}" if request.timed else target[:-1]
    if len(target) > _MAX_TARGET_BYTES:
        return Failure(Refused("the key or range is too long", "too_large"), False)
    connection, sent, began = None, False, time.monotonic()
    try:
        if len(endpoint.ports) > 1:
            yield from choose_port(endpoint, request.precedes or request.path, connect_s)
        connection = yield from endpoint.take(connect_s)
        connection.silence_s, sent, headers = response_s, True, request.headers
        if cluster := cluster or identity.cluster:
            headers += f"Decree-Cluster: {cluster}\r\n"
        if request.idempotency_key is not None:
            headers += f"Idempotency-Key: {quote(request.idempotency_key)}\r\n"
        response = yield from connection.exchange(
            endpoint.encode(request.method, target, headers, request.body))
        if response.is_success or response.is_from_node:
            endpoint.on_answer()
        sent = response.status != 421
        if not (request.stream and response.is_success):
            response.content = yield from connection.read()
            finished, connection = connection, None
            endpoint.give_back(finished)
        identity.check(endpoint.url, response, cluster)
        connection = None
    except Replacement as cause:
        ran = response.is_success or _failure(endpoint.url, response).unknown
        return Failure(Unavailable(str(cause), "unavailable"), ran)
    except WrongCluster as cause:
        return Failure(Refused(str(cause), "wrong_cluster"), sent, unfit=True)
    except ssl.SSLCertVerificationError as cause:
        return Failure(Refused(f"cannot trust {endpoint.url}: {cause}; check the tls argument",
                               "unauthorized"), False, unfit=True)
    except OSError as cause:
        waited_s = time.monotonic() - began
        if waited_s >= _GONE_S or (not sent and waited_s < connect_s / 2):
            identity.note_absence(endpoint.url, cluster)
        accepted = isinstance(cause, (ssl.SSLError, ConnectionError, TimeoutError)) or sent
        return Failure(Unavailable(f"no response from {endpoint.url}: {cause}"
                                   f"{endpoint.advice() if accepted else ''}", "unavailable"), sent)
    finally:
        if connection:
            connection.close()
    try:
        return request.parse(response) if response.is_success else _failure(endpoint.url, response)
    except (ValueError, LookupError, TypeError, AttributeError) as cause:
        return Failure(Unavailable(f"malformed response from {endpoint.url}: {cause!r}",
                                   "unavailable", response.status), True)


def _failure(url: str, response: Response) -> Failure:
    status = response.status
    try:
        problem: Json = dict(response.json())
    except (ValueError, TypeError):
        problem = {}  # A proxy wrote this response.
    kind = ConditionFailed if status == 412 else Unavailable if status in _TEMPORARY else Refused
    if problem.get("code") == "snapshot_expired":
        kind = SnapshotExpired
    error = kind(f"{problem.get('detail', response.reason)} (HTTP {status} from {url})",
                 problem.get("code", "unavailable"), status, problem.get("op"))
    if isinstance(error, ConditionFailed):
        error.version = parse_version(problem.get("version") or response.headers.get("etag"))
    unknown = problem["outcome"] != "not_applied" if "outcome" in problem else status >= 500
    retry_after = response.headers.get("retry-after", "")
    return Failure(error, unknown, int(retry_after) if retry_after.isdecimal() else 0,
                   status == 421, quote(problem["session"], "") if "session" in problem else None)
