"""Work that waits, written once for threads and asyncio.

A generator of steps never blocks. It yields what it waits for, and may be resumed early. _io.py
runs it, and closes it if the caller is cancelled. Its cleanup cannot wait, so nothing can
interrupt that cleanup either.
"""
import random
import socket
import time
from collections.abc import Generator, Iterator
from typing import NamedTuple, TypeVar

T = TypeVar("T")


class Wait(NamedTuple):
    until: float  # Of time.monotonic().
    sock: socket.socket | None = None
    to_write: bool = False


Steps = Generator[Wait, None, T]


def sleep(seconds: float) -> Steps[None]:
    until = time.monotonic() + seconds
    while time.monotonic() < until:
        yield Wait(until)


def pauses(limit_s: float = 1) -> Iterator[float]:
    """Exponential backoff in seconds. It is random, so that clients do not retry in step."""
    longest = 0.02
    while True:
        yield random.uniform(0, longest)
        longest = min(2 * longest, limit_s)
