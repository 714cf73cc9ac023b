"""The address of a node or proxy, and the idle connections to it."""
import base64
import contextlib
import ipaddress
import math
import re
import ssl
import time
from collections import deque
from urllib.parse import quote, unquote_to_bytes, urlsplit

from ._connect import connect
from ._fork import PerProcess
from ._http import Connection
from ._io import MAX_CALLS
from ._steps import Steps

DEFAULT_PORT = 4780
SCHEME_PORTS = {"http": 80, "https": 443}
_MAX_IDLE_S = 30  # A node closes a connection after 60 seconds.

Pool = PerProcess[deque[Connection]]  # Idle connections, the oldest first.


class Endpoint:
    """Threads share it without a lock, because each operation on a deque is atomic."""

    def __init__(self, text: str, tls: ssl.SSLContext | None, token: str | None,
                 client_pools: list[Pool]) -> None:
        if not isinstance(text, str):
            raise TypeError(f"an endpoint must be str, not {type(text).__name__}")
        text, schemes = text.strip(), ("https",) if tls else ("http", "https")
        invalid = f"invalid endpoint {text!r}; expected {schemes[0]}://HOST:PORT"
        try:
            url = urlsplit(text if "://" in text else f"{schemes[0]}://{text}")
            self._host, port = (url.hostname or "").encode("idna"), url.port
        except ValueError:
            raise ValueError(invalid) from None
        if url.scheme not in schemes or url.query or url.fragment or \
                not re.fullmatch(rb"[\w.:%-]+", self._host):
            raise ValueError(invalid)
        if re.search(r"/v1/kv(/|$)", url.path):
            raise ValueError(f"{invalid}, without /v1/kv")
        # A bare host has two, until _ports.py has found the one with Decree.
        self.ports = [SCHEME_PORTS[url.scheme] if port is None else port]
        if port is None and "://" not in text:
            self.ports.insert(0, DEFAULT_PORT)
        host = f"[{self._host.decode()}]" if b":" in self._host else self._host.decode()
        authority = host if port is None else f"{host}:{port}"
        self._prefix = quote(url.path.rstrip("/"), safe="/%:@!$&'()*+,;=")
        self.url = f"{url.scheme}://{authority}{self._prefix}"
        self._headers = f"Host: {authority}\r\nAccept-Encoding: identity\r\n"
        self._credentials = f"Authorization: Bearer {token}\r\n" if token else ""
        self.has_password = bool(url.username or url.password)
        if self.has_password:
            user = base64.b64encode(unquote_to_bytes(f"{url.username}:{url.password or ''}"))
            self._credentials = f"Authorization: Basic {user.decode()}\r\n"
        self._tls = tls or (ssl.create_default_context() if url.scheme == "https" else None)
        self._idle: Pool = PerProcess(deque)
        self._client_pools = client_pools
        client_pools.append(self._idle)
        self._max_idle = MAX_CALLS
        self._has_answered = False

    def exposes_credentials(self) -> bool:
        """No name is looked up, because its answer may change."""
        if not self._credentials or self._tls or self._host == b"localhost":
            return False
        try:
            return not ipaddress.ip_address(self._host.decode()).is_loopback
        except ValueError:
            return True

    def encode(self, method: str, target: str, headers: str = "", body: bytes | None = None,
               anonymous: bool = False) -> bytes:
        if not anonymous:
            headers = self._credentials + headers
        if body is not None:
            headers += f"Content-Length: {len(body)}\r\n"
        head = f"{method} {self._prefix}{target} HTTP/1.1\r\n{self._headers}{headers}\r\n"
        return head.encode() + (body or b"")

    def open(self, port: int, timeout_s: float, accept_s: float = math.inf) -> Steps[Connection]:
        """Replaces an idle connection, so a client has no more than it has used at one time."""
        for pool in self._client_pools:
            with contextlib.suppress(IndexError):
                pool.get().popleft().close()
                break
        sock = yield from connect(self._host, port, self._tls, timeout_s, accept_s)
        connection = Connection(sock, self.url)
        connection.silence_s = timeout_s
        return connection

    def take(self, timeout_s: float) -> Steps[Connection]:
        [port] = self.ports
        while connection := self._pop():
            if time.monotonic() - connection.idle_since < _MAX_IDLE_S and \
                    not connection.closed_by_peer():
                break
            connection.close()
        else:
            connection = yield from self.open(port, timeout_s)
        connection.silence_s = timeout_s
        return connection

    def give_back(self, connection: Connection) -> None:
        """Keeps the connection only if its response was read to the end."""
        if not connection.reusable:
            return connection.close()
        connection.idle_since = time.monotonic()
        idle = self._idle.get()
        idle.append(connection)
        if len(idle) > self._max_idle:
            with contextlib.suppress(IndexError):
                idle.popleft().close()

    def close(self) -> None:
        """Connections that are in use are closed when they come back."""
        self._max_idle = 0
        while connection := self._pop():
            connection.close()

    def on_answer(self) -> None:
        self._has_answered = True

    def advice(self) -> str:
        """For a port that accepts connections but does not respond."""
        return "" if self._has_answered else (
            "; check that this is a node's --http port, not its --listen port, and "
            + ("that it uses TLS" if self._tls else "whether it needs https"))

    def _pop(self) -> Connection | None:
        try:
            return self._idle.get().pop()
        except IndexError:
            return None
