"""Writes and deletes many keys: through `decree import`, or in batches of one shard."""
import base64
import contextlib
import itertools
import json
import math
import random
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor

from .node import Node

BATCH_KEYS = 512
_CHUNK_BYTES = 1 << 20
Batches = Sequence[Sequence[str]]


def random_text(size: int) -> bytes:
    """Random Base64, which LZ4 cannot compress."""
    return base64.b64encode(random.randbytes(size * 3 // 4 + 3))[:size]


def tsv(numbers: Iterable[int], value_bytes: int) -> Iterator[bytes]:
    """Chunks of records for the keys that load.lua uses."""
    remaining = iter(numbers)
    while chunk := list(itertools.islice(remaining, _CHUNK_BYTES // value_bytes + 1)):
        text = random_text(len(chunk) * value_bytes)
        yield b"".join([b"key%010d\t%s\n" % (number, text[at:at + value_bytes])
                        for number, at in zip(chunk, range(0, len(text), value_bytes))])


def run_import(command: Sequence[str], chunks: Iterable[bytes] = ()) -> float:
    """Streams the chunks to the command, and returns the seconds that it ran."""
    started = time.monotonic()
    with tempfile.TemporaryFile() as output:
        with contextlib.suppress(BrokenPipeError), subprocess.Popen(
                command, stdin=subprocess.PIPE, stdout=output, stderr=output) as process:
            assert process.stdin
            process.stdin.writelines(chunks)
        if process.wait() != 0:
            output.seek(0)
            raise RuntimeError(f"decree import failed: {output.read()[-300:].decode().strip()}")
    return time.monotonic() - started


def batches(prefix: str, keys: int, one_shard: bool) -> Batches:
    """Keys in ascending order. All keys of a batch have the same tag, and so the same shard."""
    return [[f"{{{prefix}{'' if one_shard else first}}}/{number:010d}"
             for number in range(first, min(keys, first + BATCH_KEYS))]
            for first in range(0, keys, BATCH_KEYS)]


def _send(node: Node, keys: Batches, fields: Callable[[], dict[str, str]]) -> None:
    def send(batch: Sequence[str]) -> None:
        body = json.dumps({"ops": [{"key": key} | fields() for key in batch]})
        node.call("POST", "/v1/batch?timeout=60s", body.encode())
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(send, keys))


def _put() -> dict[str, str]:
    return {"op": "put", "value": random_text(256).decode()}


def put(node: Node, keys: Batches) -> None:
    _send(node, keys, _put)


def delete(node: Node, keys: Batches) -> None:
    _send(node, keys, lambda: {"op": "delete"})


def put_expiring(node: Node, keys: Batches, spare_s: int) -> int:
    """Gives all keys one expiry time, at least `spare_s` after the last write, and returns it."""
    # A trial estimates how long the writes take. If they take longer, they are repeated.
    trial, started = keys[:8], time.time()
    put(node, trial)
    allowed_s = 1 + 2 * (time.time() - started) * len(keys) / len(trial)
    while True:
        started = time.time()
        expiry = math.ceil(started + allowed_s + spare_s)
        _send(node, keys,
              lambda: _put() | {"ttl": f"{max(1, round((expiry - time.time()) * 1000))}ms"})
        if time.time() + spare_s <= expiry:
            return expiry
        allowed_s = 2 * (time.time() - started)
