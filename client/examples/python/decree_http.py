"""HTTP requests with failover and safe retries, shared by the programs of docs/recipes.md.

The environment variable NODES lists the nodes' HTTP addresses, separated by commas. The programs
assume that keys and values are UTF-8 text.
"""
from __future__ import annotations

import http.client
import json
import os
import random
import time
import uuid
from typing import Any

Json = dict[str, Any]

NODES = os.environ.get("NODES", "127.0.0.1:4780").split(",")
RETRY_FOR_S = 60  # Far below the hour for which Decree remembers an idempotency key.
SOCKET_TIMEOUT_S = 15  # Above a request's timeout, and the 5 s between a watch's keep-alives.
TEMPORARY = (429, 502, 503, 504)
BROKEN = (OSError, http.client.HTTPException)


class Conflict(Exception):
    """A condition was false (412). Nothing was written."""


class Refused(Exception):
    """Decree refused the request for a reason that a retry does not change."""


class Unavailable(Exception):
    """No node gave a final answer in time. A write may or may not have been applied."""


def connect() -> http.client.HTTPConnection:
    return http.client.HTTPConnection(NODES[0], timeout=SOCKET_TIMEOUT_S)


def fail_over() -> None:
    """Moves on to the next node. The pause is random, so that clients do not retry in step."""
    NODES.append(NODES.pop(0))
    time.sleep(random.uniform(0.1, 1))


def request(method: str, target: str, body: bytes | None = None,
            headers: dict[str, str] | None = None, *, writes: bool = False) -> bytes:
    """Returns the response's body. A write takes effect once, however often it is sent."""
    headers = dict(headers or {})
    if writes:
        headers["Idempotency-Key"] = str(uuid.uuid4())  # The same for every attempt.
    deadline = time.monotonic() + RETRY_FOR_S
    while time.monotonic() < deadline:
        try:
            status, answer = _send(method, target, body, headers)
            if status not in TEMPORARY:
                return _checked(status, answer)
            failure = answer.decode(errors="replace")
        except BROKEN as error:
            failure = repr(error)
        fail_over()
    raise Unavailable(f"{method} {target}: {failure}")


def batch(*ops: Json) -> list[Json]:
    """Applies all operations or none, and returns one result for each."""
    writes = any(op["op"] not in ("get", "check") for op in ops)
    answer = request("POST", "/v1/batch", json.dumps({"ops": ops}).encode(),
                     {"Content-Type": "application/json"}, writes=writes)
    results: list[Json] = json.loads(answer)["results"]
    return results


def _send(method: str, target: str, body: bytes | None,
          headers: dict[str, str]) -> tuple[int, bytes]:
    connection = connect()
    try:
        connection.request(method, target, body, headers)
        response = connection.getresponse()
        return response.status, response.read()
    finally:
        connection.close()


def _checked(status: int, answer: bytes) -> bytes:
    if status >= 300:
        raise (Conflict if status == 412 else Refused)(answer.decode(errors="replace"))
    return answer
