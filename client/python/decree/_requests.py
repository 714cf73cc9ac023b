"""The requests that clients and transactions share."""
import json
import uuid
from collections.abc import Sequence
from dataclasses import dataclass
from urllib.parse import quote

import httpx

from ._errors import Refused
from ._session import Request, Session
from ._values import (Data, Item, Query, Result, parse_item, parse_result, parse_time,
                      parse_version, to_bytes)
from .op import Op

PAGE_ROWS = 1000


class Range:
    """The keys with a prefix, from `start` up to but excluding `end`. An empty bound is open."""

    def __init__(self, prefix: Data, start: Data, end: Data) -> None:
        self._prefix, self._start, self._end = to_bytes(prefix), to_bytes(start), to_bytes(end)

    def __contains__(self, key: bytes) -> bool:
        below_end = not self._end or key < self._end
        return key.startswith(self._prefix) and self._start <= key and below_end

    def query(self, *, stale: bool = False, **flags: bool) -> Query:
        query: Query = {name: "true" for name, is_set in flags.items() if is_set}
        query.update(prefix=self._prefix or None, start=self._start or None, end=self._end or None,
                     consistency="stale" if stale else None)
        return query


@dataclass
class Page:
    items: list[Item]
    cursor: str | None  # None after the last page.
    range_token: str | None


def rows_wanted(limit: int | None) -> int:
    if limit is not None and limit < 0:
        raise ValueError(f"limit must not be negative, but is {limit}")
    return 2**62 if limit is None else limit


def key_path(key: Data) -> str:
    # httpx would resolve the keys "." and ".." as relative paths.
    return "/v1/kv/" + quote(to_bytes(key), safe="").replace(".", "%2E")


def idempotency_header(key: str | None) -> dict[str, str]:
    return {"Idempotency-Key": str(uuid.uuid4()) if key is None else quote(key)}


async def get(session: Session, key: bytes, stale: bool = False) -> Item | None:
    def parse(response: httpx.Response) -> Item | None:
        return Item(key, response.content, parse_version(response.headers["ETag"]),
                    parse_time(response.headers.get("Decree-Expires-At")))

    request = Request("GET", key_path(key), parse, {"consistency": "stale" if stale else None})
    try:
        return await session.call(request)
    except Refused as error:
        if error.code != "not_found":
            raise
    return None


async def page(session: Session, query: Query, cursor: str | None, rows: int) -> Page:
    def parse(response: httpx.Response) -> Page:
        body = response.json()
        return Page([parse_item(item) for item in body["items"]],
                    None if body["complete"] else body["cursor"], body.get("range_token"))

    return await session.call(Request("GET", "/v1/kv", parse,
                                      {**query, "cursor": cursor, "limit": rows}))


async def count(session: Session, query: Query) -> tuple[int, str | None]:
    """Returns the number of keys, and the range token if the query asks for one."""
    def parse(response: httpx.Response) -> tuple[int, str | None]:
        body = response.json()
        return body["count"], body.get("range_token")

    return await session.call(Request("GET", "/v1/kv", parse, {**query, "count": "true"}))


async def batch(session: Session, ops: Sequence[Op],
                idempotency_key: str | None = None) -> list[Result]:
    def parse(response: httpx.Response) -> list[Result]:
        return [parse_result(result) for result in response.json()["results"]]

    if not ops:
        return []
    writes = any(op.writes for op in ops)
    headers = {"Content-Type": "application/json"}
    if writes:  # With a key, a read-only batch would take locks and need the write role.
        headers |= idempotency_header(idempotency_key)
    body = json.dumps({"ops": [op.fields for op in ops]}).encode()
    return await session.call(Request("POST", "/v1/batch", parse, {}, headers, body, writes))
