"""Imports the package from this checkout, and connects it to a test's nodes and proxies."""
import contextlib
import os
import sys
from pathlib import Path

from harness import Failure, expect

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "client/python"))
sys.path.append(str(ROOT / "tests/recipes"))  # For mock_proxy.
import decree  # noqa: E402  (it needs the path above)


def connect(*servers, kind=decree.Client, timeout=120, **options):
    return kind([f"127.0.0.1:{server.http}" for server in servers], timeout=timeout, **options)


def equal(found, wanted):
    expect(found == wanted, f"line {sys._getframe(1).f_lineno}: {found!r:.500} != {wanted!r:.500}")


@contextlib.contextmanager
def raises(kind, **attributes):
    caught = []
    try:
        yield caught
    except kind as error:
        caught.append(error)
        equal({name: getattr(error, name) for name in attributes}, attributes)
    else:
        raise Failure(f"line {sys._getframe(2).f_lineno}: no {kind.__name__}")


def keys(items):
    return [item.key.decode() for item in items]


def open_sockets():
    found = set()
    for name in os.listdir("/proc/self/fd"):
        with contextlib.suppress(FileNotFoundError):
            found.add(os.readlink(f"/proc/self/fd/{name}"))
    return {target for target in found if target.startswith("socket:")}


@contextlib.contextmanager
def says(kind, words, **attributes):
    with raises(kind, **attributes) as caught:
        yield
    expect(words in str(caught[0]), f"{words!r} is not in {caught[0]!r}")


def fill(db, *names):
    db.batch(*(decree.op.put(name, "stored") for name in names))
