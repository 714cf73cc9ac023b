"""What calls take and return, and its encoding in the HTTP API."""
import base64
import math
import operator
import re
import time
from dataclasses import dataclass, field
from datetime import datetime, timedelta, timezone
from typing import Any, Literal, Union

Data = Union[str, bytes, bytearray, memoryview]  # Text is stored as UTF-8.
Duration = Union[float, timedelta, str]  # A number counts seconds. A string has units: "1h30m".
Json = dict[str, Any]
Query = dict[str, Union[str, bytes, int, None]]

_EPOCH = datetime.fromtimestamp(0, timezone.utc)
_UNIT_S = {"ms": 0.001, "s": 1, "m": 60, "h": 3600, "d": 86400}
_DURATION_PART = r"([0-9]+(?:\.[0-9]*)?|\.[0-9]+)(ms|s|m|h|d)"


@dataclass(frozen=True)
class Item:
    """A key and its value. A transaction's own write has version 0 and no expiry."""

    key: bytes
    value: bytes
    version: int
    expires_at: datetime | None = None

    @property
    def text(self) -> str:
        """The value, decoded as UTF-8."""
        return self.value.decode()


@dataclass(frozen=True)
class Result:
    """The result of one operation of a batch. An absent key has version 0."""

    version: int
    value: bytes | None  # What a get found, or the decimal sum of an add.
    created: bool
    expires_at: datetime | None
    # A delete found its key.
    deleted: bool = field(default=False, compare=False)

    @property
    def text(self) -> str | None:
        """The value, decoded as UTF-8, or None if there is none."""
        return None if self.value is None else self.value.decode()


@dataclass(frozen=True)
class Event:
    """An event of a watch.

    "synced" follows the initial values. "reset" means that changes were missed, so discard your
    copy. These two have an empty key. A new watch with this `cursor` continues after this event.
    """

    type: Literal["put", "delete", "synced", "reset"]
    key: bytes
    value: bytes | None
    version: int
    expires_at: datetime | None
    expired: bool  # Whether the end of a TTL caused this delete.
    cursor: str | None

    @property
    def text(self) -> str | None:
        """The value, decoded as UTF-8, or None if there is none."""
        return None if self.value is None else self.value.decode()


def to_bytes(data: Data) -> bytes:
    if isinstance(data, str):
        return data.encode()
    if isinstance(data, (bytes, bytearray, memoryview)):
        return bytes(data)
    raise TypeError(f"a key or value must be str or bytes, not {type(data).__name__}")


def to_base64(data: Data) -> str:
    return base64.b64encode(to_bytes(data)).decode()


def to_int(value: int, name: str) -> int:
    try:
        return operator.index(value)
    except TypeError:
        raise TypeError(f"{name} must be an int, not {value!r}") from None


def to_number(value: float, name: str, expected: str = "a number") -> float:
    if not hasattr(value, "__float__"):
        raise TypeError(f"{name} must be {expected}, not {value!r}")
    return float(value)


def timeout_seconds(timeout: float) -> float:
    return to_number(timeout, "timeout", "a number of seconds")


def deadline_after(timeout: float | None) -> float:
    seconds = math.inf if timeout is None else timeout_seconds(timeout)
    if not seconds >= 0:
        raise ValueError(f"timeout must be at least 0 seconds, not {timeout}")
    return time.monotonic() + seconds


def ttl_seconds(ttl: Duration) -> float:
    if isinstance(ttl, timedelta):
        return ttl.total_seconds()
    if not isinstance(ttl, str):
        return to_number(ttl, "ttl", "a number of seconds, a timedelta or a string")
    if not re.fullmatch(f"(?:{_DURATION_PART})+", ttl):
        raise ValueError(f'ttl must be a duration such as "1m30s", not {ttl!r}')
    return sum(float(count) * _UNIT_S[unit] for count, unit in re.findall(_DURATION_PART, ttl))


def format_duration(duration: Duration | None) -> str | None:
    if duration is None or isinstance(duration, str):
        return duration
    seconds = ttl_seconds(duration)
    if not 0 < seconds < math.inf:
        raise ValueError(f"a duration must be positive and finite, not {duration!r}")
    return f"{max(1, round(seconds * 1000))}ms"


def parse_bytes(fields: Json, name: str) -> bytes | None:
    if (encoded := fields.get(name + "_b64")) is not None:
        return base64.b64decode(encoded)
    return None if fields.get(name) is None else to_bytes(fields[name])


def parse_time(unix_ms: int | str | None) -> datetime | None:
    return _EPOCH + timedelta(milliseconds=int(unix_ms)) if unix_ms else None


def parse_version(text: str | None) -> int:
    """Also reads an ETag, which a compressing proxy may have marked as weak."""
    return int(text.removeprefix("W/").strip('"')) if text else 0


def parse_item(fields: Json) -> Item:
    return Item(parse_bytes(fields, "key") or b"", parse_bytes(fields, "value") or b"",
                parse_version(fields["version"]), parse_time(fields.get("expires_at")))


def parse_result(fields: Json) -> Result:
    return Result(parse_version(fields["version"]), parse_bytes(fields, "value"),
                  fields.get("created", False), parse_time(fields.get("expires_at")),
                  fields.get("deleted", False))
