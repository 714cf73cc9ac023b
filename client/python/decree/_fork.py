"""Keeps what belongs to one process, such as connections and identities, out of its children."""
import os
import socket
import weakref
from collections.abc import Callable
from typing import Generic, TypeVar

T = TypeVar("T")
S = TypeVar("S", bound=socket.socket)

_forks = 0
_sockets: weakref.WeakSet[socket.socket] = weakref.WeakSet()


def process() -> tuple[int, int]:
    """An ID alone can be reused, and a count alone misses forks by C code, which run no hooks."""
    return os.getpid(), _forks


def closed_in_children(sock: S) -> S:
    _sockets.add(sock)
    return sock


class PerProcess(Generic[T]):
    """A value that each process makes for itself. It takes no lock that a fork could leave held."""

    def __init__(self, make: Callable[[], T]) -> None:
        self._make = make
        self._values: dict[tuple[int, int], T] = {}

    def get(self) -> T:
        try:
            return self._values[process()]
        except KeyError:
            return self._values.setdefault(process(), self._make())


def _enter_child() -> None:
    global _forks
    _forks += 1
    for sock in list(_sockets):
        sock.close()  # This sends nothing, also with TLS, so the parent's connection stays intact.


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_enter_child)
