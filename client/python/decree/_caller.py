"""Sends requests with one timeout, from a thread or from a task."""
import time
from collections.abc import AsyncIterator, Awaitable
from typing import NamedTuple, TypeVar

from ._attempt import Request
from ._delivery import Delivery
from ._io import Io
from ._requests import page, page_rows, rows_wanted
from ._values import Item, Query, timeout_seconds

T = TypeVar("T")

_MAX_TIMEOUT_S = 1800  # Retries must end well within the hour that an idempotency key lasts.
_FIRST_PAGE_ROWS = 16  # A loop that ends early has then fetched little in vain.
_PAGE_GROWTH = 8


def _may_need_one_instant(query: Query) -> bool:
    """A page of one shard shows one instant. A caller may rely on that for a bounded range."""
    first, last = ("end", "start") if query.get("reverse") else ("start", "end")
    is_seek = query.get(first) and not query.get(last) and not query.get("prefix")
    return "snapshot" not in query and not is_seek


def checked_timeout(timeout: float) -> float:
    if not 0 < (seconds := timeout_seconds(timeout)) <= _MAX_TIMEOUT_S:
        raise ValueError(f"timeout must be above 0 and at most {_MAX_TIMEOUT_S} seconds, "
                         f"not {timeout}")
    return seconds


class Caller(NamedTuple):
    io: Io
    delivery: Delivery
    timeout_s: float

    def within(self, timeout: float | None) -> "Caller":
        return self if timeout is None else self._replace(timeout_s=checked_timeout(timeout))

    def deadline(self) -> float:
        return time.monotonic() + self.timeout_s

    def call(self, request: Request[T]) -> Awaitable[T]:
        self.delivery.require_open()
        return self.io.call(self.delivery.send(request, self.deadline()), self.timeout_s)

    async def scan(self, query: Query, limit: int | None,
                   page_size: int | None) -> AsyncIterator[Item]:
        wanted, cursor = rows_wanted(limit), None
        largest = page_rows(page_size)
        grows = limit is None and page_size is None and not _may_need_one_instant(query)
        size = _FIRST_PAGE_ROWS if grows else largest
        while wanted:
            rows = await self.call(page(query, cursor, min(wanted, size)))
            for item in rows.items:
                yield item
            if rows.cursor is None:
                return
            wanted, cursor = wanted - len(rows.items), rows.cursor
            size = min(size * _PAGE_GROWTH, largest)
