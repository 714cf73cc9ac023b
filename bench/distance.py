#!/usr/bin/env python3
"""Puts over slow links: with one distant node, and while shards move between distant nodes.

    bench/distance.py --build build [--rounds 3] [--row far|moves] [--flags=FLAGS]

Each node advertises a proxy that delays what passes through it. Clients are near nodes 1 and 2.
"""
import argparse
import asyncio
import collections
import contextlib
import glob
import os
import statistics
import threading
import time
from collections.abc import Callable, Iterator
from concurrent import futures
from typing import Any

import calm  # noqa: F401  puts the next one on the import path
from harness import Cluster, wait_until  # type: ignore[import]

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
def distant_cluster(build: str, round_trip_s: float, far_node: int | None = None) -> Iterator[Any]:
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

    with Cluster(build) as cluster:
        cluster.outfit = outfit
        yield cluster


class Puts:
    """Writers that each wait for their answer, while the `with` block runs."""

    def __init__(self, nodes: list[Any], writers: int, value_bytes: int) -> None:
        self._value = os.urandom(value_bytes)
        self.seconds: list[float] = []
        self.failures: collections.Counter[str] = collections.Counter()
        self._stop = threading.Event()
        self._pool = futures.ThreadPoolExecutor(writers)
        self._writers = [self._pool.submit(self._write, nodes[n % len(nodes)], n)
                         for n in range(writers)]

    def _write(self, node: Any, writer: int) -> None:
        while not self._stop.wait(0.02):
            began = time.monotonic()
            answer = node.call("PUT", f"/v1/kv/{writer}-{len(self.seconds)}", self._value)
            self.seconds.append(time.monotonic() - began)
            if answer.status >= 300:
                self.failures[f"{answer.status} {answer.json()['detail']}"] += 1

    def __enter__(self) -> "Puts":
        return self

    def __exit__(self, *_: object) -> None:
        self._stop.set()
        for writer in self._writers:
            writer.result()
        self._pool.shutdown()


def put_p90_ms(build: str, far_s: float) -> float:
    with distant_cluster(build, far_s, far_node=3) as cluster:
        nodes = cluster.of(3, SHARDS)
        time.sleep(32)  # Old round trips count for 12 s, and an idle planner looks every 10 s.
        with Puts(nodes[:2], FAR_WRITERS, 256) as puts:
            time.sleep(5)
    return 1000 * statistics.quantiles(puts.seconds, n=10)[-1]


def far_row(build: str, rounds: int) -> None:
    pairs = [(put_p90_ms(build, 0), put_p90_ms(build, FAR_ROUND_TRIP_S)) for _ in range(rounds)]
    near, far = (statistics.median(side) for side in zip(*pairs))
    print(f"put p90: {near:.1f} ms with no distant node, {far:.1f} ms with one; "
          f"ratio {statistics.median(b / a for a, b in pairs):.2f}")


def moves_round(build: str, flags: list[str]) -> str:
    """A fourth node joins, and the first is drained."""
    with distant_cluster(build, MOVES_ROUND_TRIP_S) as cluster:
        first, second, _ = cluster.of(3, SHARDS, *flags)

        def is_drained() -> bool:
            first.call("POST", "/v1/admin/nodes/1:drain")
            return bool(second.get_json("/v1/admin/nodes")["nodes"][0]["state"] == "drained")

        with Puts([first, second], MOVES_WRITERS, MOVES_VALUE_BYTES) as puts:
            time.sleep(5)
            cluster.join(*flags)
            time.sleep(5)
            wait_until("node 1 is drained", is_drained, 180, every=1)
        moves = second.get_json("/v1/admin/moves")["moves"]
    stages = collections.Counter(move["stage"] for move in moves)
    return (f"{len(puts.seconds)} puts, slowest {max(puts.seconds):.2f} s, "
            f"{puts.failures.total()} failed {dict(puts.failures)}; moves {dict(stages)}")


def main() -> None:
    parser = argparse.ArgumentParser(description=(__doc__ or "").splitlines()[0])
    parser.add_argument("--build", required=True, help="folder with decreed")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--row", choices=("far", "moves"), help="default: both")
    parser.add_argument("--flags", type=str.split, default=[], help="for decreed, in the row moves")
    options = parser.parse_args()
    build = os.path.abspath(options.build)
    if options.row != "moves":
        far_row(build, options.rounds)
    for _ in range(0 if options.row == "far" else options.rounds):
        print(moves_round(build, options.flags), flush=True)


if __name__ == "__main__":
    main()
