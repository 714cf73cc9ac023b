"""Puts over slow links: with one distant node, and while shards move between distant nodes.

Each node advertises a proxy that delays what passes through it. Clients are near nodes 1 and 2.

The cluster has 16 shards and default timeouts. Row far: the third node is 120 ms away, and 8
writers use the other two once its leaders have left. Row far-moves: every round trip takes 80 ms,
and a node joins and another is drained while 96 writers put values of 4 KiB.
"""
import asyncio
import collections
import contextlib
import glob
import os
import statistics
import threading
import time
from collections.abc import Iterator
from typing import Any

from .intervals import repeating
from .node import wait_until
from .report import Figure, at_most
from .subject import Subject

SHARDS = 16
FAR_WRITERS = 8
MOVES_WRITERS = 96
MOVES_VALUE_BYTES = 4096  # so that the shards have something to copy
FAR_ROUND_TRIP_S = 0.120
MOVES_ROUND_TRIP_S = 0.080


async def _forward(source: asyncio.StreamReader, target: asyncio.StreamWriter,
                   delay_s: float) -> None:
    loop = asyncio.get_running_loop()

    def deliver(data: bytes) -> None:
        if not target.is_closing():
            target.write(data)

    with contextlib.suppress(OSError):
        while data := await source.read(1 << 18):
            loop.call_later(delay_s, deliver, data)
    loop.call_later(delay_s, target.close)


def _dialler(cluster: Any, port: int) -> int:
    """The number of the node whose connection has this local port; 0 for a client."""
    with open("/proc/net/tcp", encoding="ascii") as table:
        sockets = {f"socket:[{row[9]}]" for row in map(str.split, table)
                   if row[1].endswith(f":{port:04X}")}
    for node in cluster.live():
        for link in glob.glob(f"/proc/{node.process.pid}/fd/*"):
            with contextlib.suppress(OSError):
                if os.readlink(link) in sockets:
                    return int(node.number)
    return 0


@contextlib.contextmanager
def distant_cluster(subject: Subject, round_trip_s: float,
                    far_node: int | None = None) -> Iterator[Any]:
    """Delays the links of `far_node`, or all links."""
    loop = asyncio.new_event_loop()
    threading.Thread(target=loop.run_forever, daemon=True).start()

    def outfit(node: Any) -> None:
        async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            # Looking up the dialler stalls all links, which under load would fail requests.
            port = writer.get_extra_info("peername")[1]
            is_far = far_node in (None, node.number) or _dialler(cluster, port) == far_node
            delay_s = round_trip_s / 2 if is_far else 0
            with contextlib.closing(writer), contextlib.suppress(OSError):
                back, onward = await asyncio.open_connection(node.host, node.rpc)
                await asyncio.gather(_forward(reader, onward, delay_s),
                                     _forward(back, writer, delay_s))

        server = asyncio.run_coroutine_threadsafe(asyncio.start_server(serve, node.host, 0), loop)
        node.flags += ["--advertise", f"{node.host}:{server.result().sockets[0].getsockname()[1]}"]

    with subject.harness_cluster() as cluster:
        cluster.outfit = outfit
        yield cluster


class Puts:
    """Writers that each wait for their answer, while `running` is entered."""

    def __init__(self, nodes: list[Any], writers: int, value_bytes: int) -> None:
        self._nodes, self._value = nodes, os.urandom(value_bytes)
        self.seconds: list[float] = []
        self.failures: collections.Counter[str] = collections.Counter()
        self.running = repeating(self._write, 0.02, writers)

    def _write(self, writer: int) -> None:
        node, began = self._nodes[writer % len(self._nodes)], time.monotonic()
        answer = node.call("PUT", f"/v1/kv/{writer}-{len(self.seconds)}", self._value)
        self.seconds.append(time.monotonic() - began)
        if answer.status >= 300:
            self.failures[f"{answer.status} {answer.json()['detail']}"] += 1


def _put_p90_ms(subject: Subject, far_s: float) -> float:
    with distant_cluster(subject, far_s, far_node=3) as cluster:
        puts = Puts(cluster.of(3, SHARDS)[:2], FAR_WRITERS, 256)
        time.sleep(subject.sizes.far_settle_s)
        with puts.running:
            time.sleep(subject.sizes.far_phase_s)
    return 1000 * statistics.quantiles(puts.seconds, n=10)[-1]


def far(subject: Subject) -> Iterator[Figure]:
    near_ms, far_ms = _put_p90_ms(subject, 0), _put_p90_ms(subject, FAR_ROUND_TRIP_S)
    yield Figure("no distant node: put p90, ms", near_ms)
    yield Figure("one distant node: put p90, ms", far_ms)
    yield Figure("one distant node: put p90 / with none", far_ms / near_ms, at_most(2))


def join_and_drain(subject: Subject) -> tuple[Puts, collections.Counter[str]]:
    """A fourth node joins, and the first is drained. Also counts the moves by their last stage."""
    with distant_cluster(subject, MOVES_ROUND_TRIP_S) as cluster:
        first, second, _ = cluster.of(3, SHARDS)

        def is_drained() -> bool:
            first.call("POST", "/v1/admin/nodes/1:drain")
            return bool(second.get_json("/v1/admin/nodes")["nodes"][0]["state"] == "drained")

        puts = Puts([first, second], MOVES_WRITERS, MOVES_VALUE_BYTES)
        with puts.running:
            time.sleep(subject.sizes.far_phase_s)
            cluster.join()
            time.sleep(subject.sizes.far_phase_s)
            wait_until("node 1 is drained", is_drained, 180, every=1)
        moves = second.get_json("/v1/admin/moves")["moves"]
    return puts, collections.Counter(move["stage"] for move in moves)


def moves(subject: Subject) -> Iterator[Figure]:
    puts, _ = join_and_drain(subject)
    yield Figure("distant moves: slowest put, s", max(puts.seconds))
    yield Figure("distant moves: failed puts", puts.failures.total(), at_most(0))
