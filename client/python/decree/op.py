"""The operations of Client.batch().

Conditions and gets see the state before the batch. Version 0 means that the key is absent.
Unconditional puts and deletes of one key act in order. No other write may repeat a key.
"""
from dataclasses import dataclass

from ._values import Data, Duration, Json, format_duration, to_base64

__all__ = ["Op", "add", "check", "delete", "get", "put", "touch"]


@dataclass(frozen=True)
class Op:
    """One operation, with the JSON fields of the HTTP API."""

    fields: Json

    @property
    def writes(self) -> bool:
        return self.fields["op"] not in ("get", "check", "check_range")


def get(key: Data) -> Op:
    """Reads a key. A batch can get 2 MiB of values, or 64 KiB under an idempotency key."""
    return _op("get", key)


def put(key: Data, value: Data, *, ttl: Duration | None = None, if_version: int | None = None,
        if_absent: bool = False) -> Op:
    """Writes a value. This removes the key's expiry unless `ttl` is a duration or "keep"."""
    return _op("put", key, value_b64=to_base64(value), ttl=format_duration(ttl),
               if_version=if_version, if_absent=if_absent or None)


def delete(key: Data, *, if_version: int | None = None) -> Op:
    """Deletes a key, which need not exist."""
    return check(key, 0) if if_version == 0 else _op("delete", key, if_version=if_version)


def check(key: Data, version: int) -> Op:
    """Requires that the key has this version."""
    return _op("check", key, if_version=version)


def add(key: Data, delta: int = 1, *, ttl: Duration | None = None,
        ttl_if_new: Duration | None = None, if_version: int | None = None) -> Op:
    """Adds to a signed 64-bit decimal counter. Without a `ttl`, the key keeps its expiry.

    `ttl_if_new` is a TTL for a key that was absent.
    """
    return _op("add", key, delta=delta, ttl=format_duration(ttl),
               ttl_if_new=format_duration(ttl_if_new), if_version=if_version)


def touch(key: Data, ttl: Duration, *, if_version: int | None = None) -> Op:
    """Sets a new TTL, or "never", and keeps the value. The key must exist."""
    return _op("touch", key, ttl=format_duration(ttl), if_version=if_version)


def _op(name: str, key: Data, **options: object) -> Op:
    # In base64, the largest batch fits into a request. With JSON's escapes it might not.
    given = {option: value for option, value in options.items() if value is not None}
    return Op({"op": name, "key_b64": to_base64(key), **given})
