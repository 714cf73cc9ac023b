"""Opens a non-blocking socket: name lookup, TCP and TLS. Every failure is an OSError."""
import contextlib
import math
import os
import socket
import ssl
import threading
import time
from collections.abc import Sequence
from typing import Any

from ._fork import PerProcess, closed_in_children
from ._http import WOULD_BLOCK, wait_for
from ._io import block
from ._steps import Steps, Wait, pauses, sleep

_LOOKUP_POLL_S = 0.02
_Outcome = list[Sequence[Any] | OSError]  # Empty until the lookup has ended.

# A lookup cannot be cancelled, and holds a thread and descriptors. So calls share a running one.
_lookups: PerProcess[dict[bytes, _Outcome]] = PerProcess(dict)


def connect(host: bytes, port: int, tls: ssl.SSLContext | None, timeout_s: float,
            accept_s: float = math.inf) -> Steps[socket.socket]:
    """Returns a socket to the first address that accepts. Each has at most `accept_s` for that."""
    until = time.monotonic() + timeout_s
    found = yield from _resolve(host, until)
    errors = []
    for tried, (family, *_, address) in enumerate(found):
        now = time.monotonic()
        share = now + min((until - now) / (len(found) - tried), accept_s)
        try:
            sock = yield from _open(family, (address[0], port, *address[2:]), share)
        except OSError as error:
            errors.append(str(error))
            continue
        return (yield from _secure(sock, host, tls, until)) if tls else sock
    raise OSError("; ".join(dict.fromkeys(errors)))


def _resolve(host: bytes, until: float) -> Steps[Sequence[Any]]:
    with contextlib.suppress(socket.gaierror):
        return socket.getaddrinfo(host, 0, type=socket.SOCK_STREAM, flags=socket.AI_NUMERICHOST)
    if (outcome := _lookups.get().get(host)) is None:
        outcome = []
        yield from _look_up(host, outcome, until)
    backoff = pauses(_LOOKUP_POLL_S)
    while not outcome:
        if time.monotonic() >= until:
            raise TimeoutError("the name lookup timed out")
        yield from sleep(next(backoff))
    if isinstance(outcome[0], OSError):
        raise outcome[0]
    return outcome[0]


def _look_up(host: bytes, outcome: _Outcome, until: float) -> Steps[None]:
    lookups = _lookups.get()
    done, signal = (closed_in_children(end) for end in socket.socketpair())

    def look_up() -> None:
        with signal:
            try:
                outcome.append(socket.getaddrinfo(host, 0, type=socket.SOCK_STREAM))
            except OSError as error:
                outcome.append(error)
            finally:
                lookups.pop(host, None)

    with done:
        lookups[host] = outcome
        try:
            threading.Thread(target=look_up, name="decree-lookup", daemon=True).start()
        except RuntimeError:  # An exit handler cannot start threads.
            look_up()
        while not outcome:
            yield wait_for(done, until, False)


def _open(family: int, address: Any, until: float) -> Steps[socket.socket]:
    sock = closed_in_children(socket.socket(family))
    try:
        sock.setblocking(False)
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        with contextlib.suppress(BlockingIOError, InterruptedError):
            sock.connect(address)
        while not block(Wait(0, sock, True)):
            yield wait_for(sock, until, True)
        if code := sock.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR):
            raise OSError(code, os.strerror(code))
        return sock
    except BaseException:
        sock.close()
        raise


def _secure(plain: socket.socket, host: bytes, tls: ssl.SSLContext,
            until: float) -> Steps[socket.socket]:
    with plain:  # The wrapper takes its descriptor over.
        sock = closed_in_children(
            tls.wrap_socket(plain, server_hostname=host.decode(), do_handshake_on_connect=False))
    try:
        while True:
            try:
                sock.do_handshake()
                return sock
            except WOULD_BLOCK as blocked:
                yield wait_for(sock, until, isinstance(blocked, ssl.SSLWantWriteError))
    except BaseException:
        sock.close()
        raise
