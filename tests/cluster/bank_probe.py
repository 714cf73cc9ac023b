"""Commands of the transaction protocol (kv/api/transaction.h), sent as a native client would."""
import io
from typing import NamedTuple

from harness import wait_until
from peer import _REQUEST, Peer, _numbers

_WRITE = 1  # method
_STEP, _FENCE = 10, 11  # commands


class FenceState(NamedTuple):
    since: int
    intents: int
    decisions: int


def _sized(data):
    return _numbers(len(data)) + data


def _number(stream):
    number = shift = 0
    while True:
        byte = stream.read(1)[0]
        number |= (byte & 0x7F) << shift
        shift += 7
        if byte < 0x80:
            return number


def _fields(data, layout):
    """Decodes a number for each "n" and bytes for each "b"."""
    stream = io.BytesIO(data)
    return [_number(stream) if kind == "n" else stream.read(_number(stream)) for kind in layout]


class _Writer(Peer):
    def write(self, shard, command, depth):
        """The detail of the command's result, or None if it did not succeed here."""
        call, timeout_ms = 1, 5000
        self._send(_REQUEST, _numbers(call, _WRITE, shard, timeout_ms) + _sized(command) +
                   (_numbers(depth) if depth else b""))
        _, code, *_, body = _fields(self._receive(), "nnbnnnnb")
        if code != 0:
            return None
        code, *_, detail = _fields(body, "nnnnb")
        return detail if code == 0 else None


def _write(cluster, shard, kind, value, puts=(), depth=0):
    no_session, no_condition = _numbers(0, 0, 0, 0), _numbers(0, 0, 0)
    ops = [_numbers(0) + _sized(key) + _sized(text) + no_condition + _numbers(0)
           for key, text in puts]
    command = (_numbers(kind) + no_session + _sized(b"") + _sized(value) + no_condition +
               _numbers(0, len(ops)) + b"".join(ops) + _numbers(0))

    def at_the_leader():
        for node in cluster.live():
            with _Writer(node, 0, 0) as writer:
                if detail := writer.write(shard, command, depth):
                    return detail
        return None
    return wait_until(f"shard {shard} takes a command", at_the_leader, 30)


def fence_state(cluster, shard, depth=0):
    """By lifting a fence that is not set."""
    return FenceState(*_fields(_write(cluster, shard, _FENCE, _numbers(1, 0), depth=depth), "nnn"))


def prepare(cluster, shard, key, home, lifetime_ms):
    """Locks the key for a put, as a coordinator does that dies before it decides."""
    step, attempt, deadline_ms, age, positions, keep_ms = 0, (7, shard), 1, (0, 0), (1, 0), 1000
    value = _numbers(step, *attempt, home, deadline_ms, lifetime_ms, *age, *positions, keep_ms)
    _write(cluster, shard, _STEP, value, [(key.encode(), b"never committed")])


def expect_no_transaction_left(cluster, shards, seconds=30):
    """Decisions stay until the deadline of their attempt. `shards`: before any split."""
    for listed in cluster.shards():
        shard, depth = listed["id"], listed.get("depth", 0)
        depth = depth if 1 << depth > shards else 0
        wait_until(f"shard {shard} has no lock and no decision",
                   lambda: fence_state(cluster, shard, depth)[1:] == (0, 0), seconds)
