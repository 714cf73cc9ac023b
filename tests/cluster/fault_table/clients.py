"""HTTP clients that each use one node, and never retry.

They send at a fixed rate without waiting for answers, so a stall cannot hide slow requests.
A request fails with an error status, a wrong value, or no answer within Decree's default timeout.
"""
import asyncio
import contextlib
import math
import random
import threading
import time
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

from harness import Node

from .figures import Sample
from .stores import KEYS, LISTED_PREFIX, Request, Store

_TIMEOUT_S = 2.1  # lets the node's own answer to a timeout arrive
_Connection = tuple[asyncio.StreamReader, asyncio.StreamWriter]


class Stream(NamedTuple):
    """Requests for random keys, which every node receives."""
    kind: str
    per_second: float
    keys: Sequence[str]
    from_s: float = -math.inf  # since the fault began
    until_s: float = math.inf


GETS = Stream("get", 30, KEYS)
# A list reads every shard, which makes the followers ask for read leases.
USUAL_LOAD = (Stream("put", 15, KEYS), GETS, Stream("list", 8, [LISTED_PREFIX]))


async def _exchange(node: Node, idle: list[_Connection],
                    request: Request) -> tuple[int, dict[str, str], bytes]:
    while idle and idle[-1][0].at_eof():
        idle.pop()[1].close()
    reader, writer = idle.pop() if idle else await asyncio.open_connection(node.host, node.http)
    try:
        method, target, body = request
        writer.write(f"{method} {target} HTTP/1.1\r\nHost: {node.host}\r\n"
                     f"Content-Length: {len(body)}\r\n\r\n".encode() + body)
        status, *lines = (await reader.readuntil(b"\r\n\r\n")).decode().lower().splitlines()
        headers = dict(line.partition(": ")[::2] for line in lines)
        body = await reader.readexactly(int(headers.get("content-length", 0)))
        if headers.get("transfer-encoding") == "chunked":
            while size := int(await reader.readuntil(b"\r\n"), 16):
                body += (await reader.readexactly(size + 2))[:-2]
            while await reader.readuntil(b"\r\n") != b"\r\n":
                pass  # trailers
    except BaseException:
        writer.close()
        raise
    idle.append((reader, writer))
    return int(status.split()[1]), headers, body


class Clients:
    def __init__(self, store: Store, streams: Sequence[Stream]) -> None:
        self._store, self._streams = store, streams
        self._samples: list[Sample] = []
        self._stop = threading.Event()
        self._fault_began = math.inf

    def start_clock(self) -> None:
        self._fault_began = time.monotonic()

    def elapsed_s(self) -> float:
        return time.monotonic() - self._fault_began

    def samples(self, from_s: float, until_s: float) -> list[Sample]:
        shifted = (s._replace(began_s=s.began_s - self._fault_began) for s in self._samples)
        return [sample for sample in shifted if from_s <= sample.began_s < until_s]

    @contextlib.contextmanager
    def running(self) -> Iterator[None]:
        """Waits for the open requests at the end."""
        with ThreadPoolExecutor(1) as pool:
            run = pool.submit(lambda: asyncio.run(self._run()))
            try:
                yield
            finally:
                self._stop.set()
            run.result()

    async def _run(self) -> None:
        await asyncio.gather(*(self._send(node, stream) for node in self._store.nodes
                               for stream in self._streams))

    async def _send(self, node: Node, stream: Stream) -> None:
        idle: list[_Connection] = []
        requests = []
        due = time.monotonic()
        while not self._stop.is_set():
            due += random.uniform(0.5, 1.5) / stream.per_second
            await asyncio.sleep(due - time.monotonic())
            if stream.from_s <= self.elapsed_s() < stream.until_s:
                requests.append(asyncio.create_task(
                    self._request(node, idle, stream.kind, random.choice(stream.keys))))
        for request in requests:
            await request
        for _, writer in idle:
            writer.close()

    async def _request(self, node: Node, idle: list[_Connection], kind: str, key: str) -> None:
        request = self._store.request(kind, key)
        began, error, is_local = time.monotonic(), "", False
        try:
            status, headers, body = await asyncio.wait_for(_exchange(node, idle, request),
                                                           _TIMEOUT_S)
            is_local = headers.get("decree-node") == str(node.id)
            if status >= 300:
                error = str(status)
            elif kind == "get" and not self._store.is_value(body, key):
                error = "wrong value"
        except asyncio.TimeoutError:
            error = "timeout"
        except (OSError, EOFError):
            error = "no connection"
        self._samples.append(
            Sample(node.number, kind, began, time.monotonic() - began, error, is_local))
