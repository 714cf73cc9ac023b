"""The only code that waits, once for asyncio and once for threads.

The protocol is written as coroutines on top of Io. Those of BlockingIo block instead of suspending,
so the blocking client runs the same protocol without an event loop.
"""
import asyncio
import socket
import ssl
import time
from collections.abc import AsyncIterator
from typing import Any, Protocol

import httpx

# Older versions of httpx let some errors of the TLS layer through as OSError.
BROKEN = (httpx.RequestError, httpx.StreamClosed, OSError)

# Each watch holds a connection, so a limit on connections would let watches block other calls.
_LIMITS = httpx.Limits(max_connections=None, max_keepalive_connections=64, keepalive_expiry=30)


class Io(Protocol):
    async def send(self, request: httpx.Request) -> httpx.Response:
        """Returns once the response's headers have arrived."""

    async def read(self, response: httpx.Response) -> None:
        """Receives the whole body."""

    def chunks(self, response: httpx.Response) -> AsyncIterator[bytes]:
        """Receives the body in parts."""

    async def release(self, response: httpx.Response) -> None:
        """Discards the rest of the body."""

    async def sleep(self, seconds: float) -> None:
        """Pauses the caller."""

    async def close(self) -> None:
        """Closes all connections."""


class AsyncIo:
    def __init__(self, tls: ssl.SSLContext) -> None:
        self._http = httpx.AsyncClient(verify=tls, limits=_LIMITS, trust_env=False)

    async def send(self, request: httpx.Request) -> httpx.Response:
        return await self._http.send(request, stream=True)

    async def read(self, response: httpx.Response) -> None:
        await response.aread()

    def chunks(self, response: httpx.Response) -> AsyncIterator[bytes]:
        return response.aiter_bytes()

    async def release(self, response: httpx.Response) -> None:
        await response.aclose()

    async def sleep(self, seconds: float) -> None:
        await asyncio.sleep(seconds)

    async def close(self) -> None:
        await self._http.aclose()


class BlockingIo:
    def __init__(self, tls: ssl.SSLContext) -> None:
        self._http = httpx.Client(verify=tls, limits=_LIMITS, trust_env=False)

    async def send(self, request: httpx.Request) -> httpx.Response:
        request.extensions = {**request.extensions, "trace": _disable_nagle}
        return self._http.send(request, stream=True)

    async def read(self, response: httpx.Response) -> None:
        response.read()

    async def chunks(self, response: httpx.Response) -> AsyncIterator[bytes]:
        for chunk in response.iter_bytes():
            yield chunk

    async def release(self, response: httpx.Response) -> None:
        response.close()

    async def sleep(self, seconds: float) -> None:
        time.sleep(seconds)

    async def close(self) -> None:
        self._http.close()


def _disable_nagle(event: str, details: dict[str, Any]) -> None:
    """With httpx 0.23, each body would wait 40 ms for the acknowledgment of its headers."""
    if event == "connection.connect_tcp.complete":
        connection = details["return_value"].get_extra_info("socket")
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
