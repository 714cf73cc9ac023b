"""The requests that clients, transactions and locks share."""
import json
import os
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from urllib.parse import quote

from ._attempt import Request
from ._errors import ConditionFailed, Error
from ._http import Response
from ._values import (Data, Duration, Item, Query, Result, format_duration, parse_item,
                      parse_result, parse_time, parse_version, to_bytes, to_int, to_number)
from .op import Op

PAGE_ROWS = 1000


class Range:
    """The keys with a prefix, from `start` up to but excluding `end`. An empty bound is open."""

    def __init__(self, prefix: Data, start: Data, end: Data) -> None:
        self._prefix, self._start, self._end = to_bytes(prefix), to_bytes(start), to_bytes(end)

    def __contains__(self, key: bytes) -> bool:
        below_end = not self._end or key < self._end
        return key.startswith(self._prefix) and self._start <= key and below_end

    def query(self, *, stale: bool = False, per_shard: bool = False, **flags: bool) -> Query:
        query: Query = {name: "true" for name, is_set in flags.items() if is_set}
        query.update(prefix=self._prefix or None, start=self._start or None, end=self._end or None,
                     consistency="stale" if stale else "per_shard" if per_shard else None)
        return query

    def common_prefix(self) -> bytes:
        """The longest prefix that all its keys have."""
        of_bounds = os.path.commonprefix([self._start, self._end]) or b""
        return of_bounds if of_bounds.startswith(self._prefix) else self._prefix


@dataclass
class Page:
    items: list[Item]
    cursor: str | None  # None after the last page.
    range_token: str | None


def rows_wanted(limit: int | None) -> int:
    if limit is not None and to_number(limit, "limit") < 0:
        raise ValueError(f"limit must not be negative, but is {limit}")
    return 2**62 if limit is None else limit


def page_rows(page_size: int | None) -> int:
    return PAGE_ROWS if page_size is None else to_int(page_size, "page_size")


def key_path(key: Data) -> str:
    # A proxy would resolve the keys "." and ".." as relative paths.
    return "/v1/kv/" + quote(to_bytes(key), safe="").replace(".", "%2E")


def _condition(if_version: int | None) -> str:
    if if_version is None:
        return ""
    version = to_int(if_version, "if_version")
    return f'If-Match: "{version:d}"\r\n' if version else "If-None-Match: *\r\n"


def get(key: bytes, stale: bool = False) -> Request[Item | None]:
    def parse(response: Response) -> Item | None:
        return Item(key, response.content, parse_version(response.headers["etag"]),
                    parse_time(response.headers.get("decree-expires-at")))

    def recover(error: Error) -> None:
        if error.code != "not_found":
            raise error

    return Request("GET", key_path(key), parse, {"consistency": "stale" if stale else None},
                   recover=recover)


def get_with_shard(key: bytes) -> Request[tuple[Item | None, str | None]]:
    """An absent key has no shard."""
    plain = get(key)

    def parse(response: Response) -> tuple[Item | None, str | None]:
        return plain.parse(response), response.headers.get("decree-shard")

    def recover(error: Error) -> tuple[None, None]:
        if error.code != "not_found":
            raise error
        return None, None

    return Request("GET", key_path(key), parse, recover=recover)


def versions() -> Request[dict[str, int]]:
    """A version that each shard has reached. They only save work, so a refusal gives none."""
    def parse(response: Response) -> dict[str, int]:
        return {shard: int(version) for shard, version in response.json()["versions"].items()}

    return Request("GET", "/v1/versions", parse, recover=lambda _: {})


def put(key: Data, value: Data, ttl: Duration | None, if_version: int | None,
        if_present: bool = False, idempotency_key: str | None = None) -> Request[int]:
    return Request("PUT", key_path(key), lambda response: parse_version(response.headers["etag"]),
                   {"ttl": format_duration(ttl)},
                   "If-Match: *\r\n" if if_present else _condition(if_version), to_bytes(value),
                   writes=True, idempotency_key=idempotency_key)


def delete(key: Data, if_version: int | None,
           idempotency_key: str | None = None) -> Request[bool | None]:
    def parse(response: Response) -> bool | None:
        deleted = response.headers.get("decree-deleted")
        return None if deleted is None else deleted == "true"

    return Request("DELETE", key_path(key), parse, headers=_condition(if_version), writes=True,
                   idempotency_key=idempotency_key)


def delete_prefix(prefix: Data) -> Request[int]:
    return Request("DELETE", "/v1/kv", lambda response: int(response.json()["deleted"]),
                   {"prefix": to_bytes(prefix)}, writes=True, remembered=False)


def page(query: Query, cursor: str | None, rows: int) -> Request[Page]:
    def parse(response: Response) -> Page:
        body = response.json()
        return Page([parse_item(item) for item in body["items"]],
                    None if body["complete"] else body["cursor"], body.get("range_token"))

    return Request("GET", "/v1/kv", parse, {**query, "cursor": cursor, "limit": rows})


def count(query: Query) -> Request[tuple[int, str | None]]:
    """Gives the number of keys, and the range token if the query asks for one."""
    def parse(response: Response) -> tuple[int, str | None]:
        body = response.json()
        return body["count"], body.get("range_token")

    return Request("GET", "/v1/kv", parse, {**query, "count": "true"})


def flatten(arguments: Iterable[Op | Iterable[Op]]) -> list[Op]:
    ops = [op for given in arguments for op in (given if isinstance(given, Iterable) else [given])]
    for op in ops:
        if not isinstance(op, Op):
            raise TypeError(f"a batch takes operations of decree.op, not {type(op).__name__}")
    return ops


def batch(ops: Sequence[Op], idempotency_key: str | None = None) -> Request[list[Result]]:
    def parse(response: Response) -> list[Result]:
        return [parse_result(result) for result in response.json()["results"]]

    def recover(error: Error) -> list[Result]:
        if isinstance(error, ConditionFailed) and not error.version and \
                any(i == error.op and op.fields["op"] == "touch" for i, op in enumerate(ops)):
            error.args = (f"operation {error.op} cannot set a TTL: the key does not exist",)
        raise error

    writes = any(op.writes for op in ops)
    body = json.dumps({"ops": [op.fields for op in ops]}).encode()
    # With a key, a read-only batch would take locks and need the write role.
    return Request("POST", "/v1/batch", parse, {}, "Content-Type: application/json\r\n", body,
                   writes, recover=recover, idempotency_key=idempotency_key if writes else None)
