"""One HTTP/1.1 connection on a non-blocking socket. Every failure is an OSError."""
import re
import socket
import ssl
import time
from dataclasses import dataclass
from json import loads
from typing import Any

from ._io import block
from ._steps import Steps, Wait

WOULD_BLOCK = (BlockingIOError, ssl.SSLWantReadError, ssl.SSLWantWriteError)

_MAX_HEAD_BYTES = 65536
_RECEIVE_BYTES = 65536  # More than a TLS record, so that no decrypted bytes stay behind.
_STATUS_LINE = re.compile(r"HTTP/1\.([01]) ([0-9]{3}) ?(.*)")
_CHUNK_LINE = re.compile(rb"([0-9a-fA-F]{1,16})[ \t]*(;.*)?")
_LENGTH = re.compile(r"[0-9]{1,18}")


@dataclass
class Response:
    connection: "Connection"
    status: int
    reason: str
    headers: dict[str, str]  # The names are in lower case.
    content: bytes = b""

    @property
    def is_success(self) -> bool:
        return 200 <= self.status < 300

    @property
    def is_from_node(self) -> bool:
        """True for data and errors, unless a proxy wrote them."""
        return ("decree-node" in self.headers or
                self.headers.get("content-type") == "application/problem+json")

    def json(self) -> Any:
        return loads(self.content.decode())


def wait_for(sock: socket.socket, until: float, to_write: bool) -> Wait:
    if time.monotonic() >= until:
        raise TimeoutError("timed out")
    return Wait(until, sock, to_write)


class Connection:
    """Has one user at a time, who must close it or return it to its endpoint."""

    def __init__(self, sock: socket.socket, url: str) -> None:
        self._sock, self.url = sock, url
        self.silence_s = 0.0  # How long the peer may neither send nor receive.
        self.idle_since = 0.0
        self._buffer = b""
        self._keep_alive = True
        self._more_chunks = False
        self._left: int | None = 0  # Of the body or chunk. None: all until the connection ends.

    def close(self) -> None:
        self._sock.close()

    __del__ = close

    @property
    def reusable(self) -> bool:
        """Whether the next bytes to arrive will answer the next request."""
        return self._keep_alive and self._left == 0 and not (self._more_chunks or self._buffer)

    def closed_by_peer(self) -> bool:
        return block(Wait(0, self._sock))

    def exchange(self, request: bytes) -> Steps[Response]:
        """Returns once the response's headers have arrived."""
        assert self.reusable
        self._keep_alive, sent = False, True
        try:
            yield from self._send(memoryview(request))
        except (ConnectionError, ssl.SSLError):
            sent = False  # A server may refuse a request without reading all of it.
        while True:
            while len(self._buffer) < len(b"HTTP/"):
                yield from self._receive_more()
            if not self._buffer.startswith(b"HTTP/"):
                raise OSError(f"received {self._buffer[:16]!r} instead of HTTP")
            response = self._parse_head((yield from self._read_until(b"\r\n\r\n")), sent)
            if response.status >= 200:
                return response

    def read(self) -> Steps[bytes]:
        parts = []
        while self._left != 0 or self._more_chunks:
            parts.append((yield from self.read_part()))
        return b"".join(parts)

    def read_part(self) -> Steps[bytes]:
        """Returns the next bytes of the body, or none at its end."""
        if self._left == 0 and self._more_chunks:
            yield from self._begin_chunk()
        if self._left is None:
            part = self._buffer or (yield from self._receive())
            self._buffer, self._left = b"", None if part else 0
            return part
        if self._left and not self._buffer:
            yield from self._receive_more()
        part, self._buffer = self._buffer[:self._left], self._buffer[self._left:]
        self._left -= len(part)
        return part

    def _parse_head(self, head: bytes, sent: bool) -> Response:
        first, *lines = head.decode("latin-1").split("\r\n")
        if not (start := _STATUS_LINE.fullmatch(first)):
            raise OSError(f"malformed status line {first[:80]!r}")
        status = int(start[2])
        headers: dict[str, str] = {}
        for line in lines:
            name, _, value = line.partition(":")
            name = name.lower()
            headers[name] = f"{headers[name]},{value}" if name in headers else value.strip()
        length, transfer = headers.get("content-length"), headers.get("transfer-encoding")
        if (transfer or "chunked").lower() != "chunked" or \
                headers.get("content-encoding", "identity") != "identity":
            raise OSError("the response has an encoding that was not requested")
        if status < 200 or status in (204, 304):
            self._left = 0
        elif transfer:
            self._more_chunks = True
        elif length is None or _LENGTH.fullmatch(length):
            self._left = None if length is None else int(length)
        else:
            raise OSError(f"malformed Content-Length {length[:80]!r}")
        self._keep_alive = (sent and status >= 200 and start[1] == "1" and self._left is not None
                            and "close" not in headers.get("connection", "").lower())
        return Response(self, status, start[3], headers)

    def _begin_chunk(self) -> Steps[None]:
        # An empty line ends the previous chunk.
        line = (yield from self._read_until(b"\r\n")) or (yield from self._read_until(b"\r\n"))
        if not (size := _CHUNK_LINE.fullmatch(line)):
            raise OSError(f"malformed chunk size {line[:80]!r}")
        self._left = int(size[1], 16)
        while self._left == 0 and self._more_chunks:  # Skips the trailers.
            self._more_chunks = bool((yield from self._read_until(b"\r\n")))

    def _read_until(self, separator: bytes) -> Steps[bytes]:
        while separator not in self._buffer:
            if len(self._buffer) > _MAX_HEAD_BYTES:
                raise OSError(f"the response's headers exceed {_MAX_HEAD_BYTES} bytes")
            yield from self._receive_more()
        found, _, self._buffer = self._buffer.partition(separator)
        return found

    def _receive_more(self) -> Steps[None]:
        if not (data := (yield from self._receive())):
            raise ConnectionResetError("the peer closed the connection")
        self._buffer += data

    def _receive(self) -> Steps[bytes]:
        # Waiting first saves a system call, and lets other tasks run beside an endless stream.
        until = time.monotonic() + self.silence_s
        wait = Wait(until, self._sock)
        while True:
            yield wait
            try:
                return self._sock.recv(_RECEIVE_BYTES)
            except WOULD_BLOCK as blocked:
                wait = wait_for(self._sock, until, isinstance(blocked, ssl.SSLWantWriteError))

    def _send(self, data: memoryview) -> Steps[None]:
        while data:
            until, size = time.monotonic() + self.silence_s, 0
            while not size:
                try:
                    size = self._sock.send(data)
                except WOULD_BLOCK as blocked:
                    yield wait_for(self._sock, until, not isinstance(blocked, ssl.SSLWantReadError))
            data = data[size:]
