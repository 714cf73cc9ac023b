"""OutcomeUnknown.idempotency_key for a write in a session (docs/internals/storage-formats.md)."""
import base64
import contextlib
import hashlib
import json
import re
import zlib
from collections.abc import Iterator
from typing import Any
from urllib.parse import unquote_to_bytes

from ._attempt import Request
from ._errors import Refused
from ._sessions import Ticket
from ._values import Json

_SEQUENCE, _SESSION, _DIGEST = r"(?P<sequence>\d+)", r"(?P<id>[\w.~%-]+)", r"(?P<digest>[0-9a-f]+)"
_KEY = re.compile(rf"decree-repeat\.\w+\.\w+\.{_SEQUENCE}\.{_SESSION}\.{_DIGEST}\.-*", re.ASCII)
_KEY_BYTES = 256  # Too long for an ordinary key, so no native client runs the write again.


def key_of(ticket: Ticket, request: Request[Any]) -> str:
    content = hashlib.sha256()
    with contextlib.suppress(ValueError, LookupError, TypeError):  # No node takes such a batch.
        for part in _content(request):
            content.update(b"%d:%s" % (len(part), part))
    return (f"decree-repeat.{request.method}.{content.hexdigest()}.{ticket.sequence}."
            f"{ticket.session}.{_digest(request)}.").ljust(_KEY_BYTES, "-")


def ticket_in_key(key: str, request: Request[Any]) -> Ticket | None:
    if not (parts := _KEY.fullmatch(key)):
        return None
    if parts["digest"] != _digest(request):  # A node would send the other request's response.
        raise Refused("the idempotency key belongs to a different request", "impossible")
    return Ticket(parts["id"], int(parts["sequence"]), 1)


def _digest(request: Request[Any]) -> str:
    head = f"{request.method} {request.path} {request.query.get('ttl')!r} {request.headers}"
    return f"{zlib.crc32(head.encode() + (request.body or b'')):x}"


def _content(request: Request[Any]) -> Iterator[bytes]:
    """What a node compares with a repeat from another client, which encodes it differently."""
    body = request.body or b""
    if request.method != "POST":
        yield from (unquote_to_bytes(request.path.removeprefix("/v1/kv/")), body)
        return
    for op in json.loads(body)["ops"]:
        yield _field(op, "op")
        if op["op"] != "check_range":
            yield from (_field(op, "key"), _field(op, "delta" if op["op"] == "add" else "value"))


def _field(op: Json, name: str) -> bytes:
    encoded = op.get(f"{name}_b64")
    return str(op.get(name, "")).encode() if encoded is None else base64.b64decode(encoded)
