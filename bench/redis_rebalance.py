#!/usr/bin/env python3
"""Measure Redis Cluster under the open-loop load of `decree bench rebalance` while slots move.
View or compare the result with `decree bench report`: bench/redis_rebalance.py --json FILE
[--rate 3000] [--keys 60000] [--shards 16] [--moves 4] [--phase-seconds 10]"""
import argparse
import binascii
import bisect
import collections
import json
import os
import random
import select
import socket
import sys
import time

from peer_loads import resp
from reshard import SLOTS, VALUE_BYTES, RedisCluster
from load import Threads

_PHASES = ("warm_up", "baseline", "moves", "after")
_PATIENCE_S = 5  # for the last answers
_Request = collections.namedtuple("_Request", "due slot bytes")
_Done = collections.namedtuple("_Done", "due ended failed")


class _Link:
    """Requests on their way to one master, in order; None stands for an ASKING."""

    def __init__(self, port):
        self.socket = socket.create_connection(("127.0.0.1", port), timeout=30)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.open = collections.deque()
        self._held = b""

    def fileno(self):
        return self.socket.fileno()

    def send(self, request, asking=False):
        self.open += [None, request] if asking else [request]
        self.socket.sendall((resp(b"ASKING") if asking else b"") + request.bytes)

    def answers(self):
        """(request, last line of its answer). No value has a line's end in it."""
        *lines, self._held = (self._held + self.socket.recv(1 << 20)).split(b"\r\n")
        ends = [line for line in lines if not line.startswith(b"$") or line == b"$-1"]
        return [(request, line) for line in ends if (request := self.open.popleft())]


class _Load(Threads):
    """Half reads, half writes, each begun when it is due; it follows MOVED and ASK."""

    def __init__(self, ports, keys, rate):
        super().__init__(1)
        self._links = {port: _Link(port) for port in ports}
        self._owner = [ports[0]] * SLOTS
        self._keys, self._rate = keys, rate
        self._value = os.urandom(VALUE_BYTES // 2).hex().encode()
        self.done = []
        for number in range(keys):
            self._begin(number, True, 0)
            if number % 256 == 0:
                self._finish()
        self._finish()
        self.done = []
        self.began = time.monotonic()

    def _begin(self, number, write, due):
        key = b"bench/%d" % number
        slot = binascii.crc_hqx(key, 0) % SLOTS
        words = (b"SET", key, self._value) if write else (b"GET", key)
        self._links[self._owner[slot]].send(_Request(due, slot, resp(*words)))

    def _hear(self, seconds):
        for link in select.select(self._links.values(), [], [], max(0, seconds))[0]:
            for request, line in link.answers():
                if not line.startswith((b"-MOVED ", b"-ASK ")):
                    self._end(request, failed=line.startswith((b"-", b"$-1")))
                    continue
                port, asking = int(line.rpartition(b":")[2]), line.startswith(b"-ASK")
                if not asking:
                    self._owner[request.slot] = port
                self._links[port].send(request, asking)

    def _end(self, request, failed):
        self.done.append(_Done(request.due, time.monotonic(), failed))

    def _finish(self):
        deadline = time.monotonic() + _PATIENCE_S
        while any(link.open for link in self._links.values()) and time.monotonic() < deadline:
            self._hear(0.1)

    def _run(self, _):
        due = self.began
        while not self._stop.is_set():
            while due <= time.monotonic():
                self._begin(random.randrange(self._keys), random.random() < 0.5, due)
                due += 1 / self._rate
            self._hear(due - time.monotonic())
        self._finish()
        for link in self._links.values():
            for request in filter(None, link.open):
                self._end(request, failed=True)


def _figures(done, begin, end):
    """Of the requests that were due meanwhile; `done` is in that order."""
    part = done[bisect.bisect(done, (begin,)):bisect.bisect(done, (end,))]
    took = sorted(1e3 * (one.ended - one.due) for one in part if not one.failed)
    told = {"ops": len(took), "failed": len(part) - len(took)}
    for name, share in (("p50_ms", 0.5), ("p99_ms", 0.99), ("p999_ms", 0.999)):
        told[name] = took[int(share * len(took))] if took else 0
    return told


def _course(done, marks):
    phases = []
    for name, begin, end in zip(_PHASES, marks, marks[1:]):
        told = _figures(done, begin, end)
        phases.append({"phase": name, "seconds": end - begin, "failed": told["failed"],
                       "ops_per_s": told["ops"] / (end - begin), "all": told})
    base = phases[1]
    seconds = [_figures(done, marks[0] + at, marks[0] + at + 1)
               for at in range(int(marks[-1] - marks[0]))]
    return {"phases": phases,
            "each_second": {name: [one[name] for one in seconds] for name in seconds[0]},
            "ratios_to_baseline": {
                one["phase"]: {"throughput": one["ops_per_s"] / base["ops_per_s"],
                               "p99": one["all"]["p99_ms"] / base["all"]["p99_ms"]}
                for one in phases[2:]}}


def _move(redis, number, slots, began):
    """Between the first two masters, there and back."""
    source, target = number % 2, 1 - number % 2
    seconds, mib = redis.reshard(redis.ports[source], redis.ports[target], slots=slots)
    ended = time.monotonic() - began
    return {"shard": number, "from": source + 1, "to": target + 1, "done": True, "to_s": ended,
            "from_s": ended - seconds, "bytes": mib * 2**20, "switch_pause_ms": None}


def measure(options):
    with RedisCluster("") as redis, _Load(redis.ports, options.keys, options.rate) as load:
        began_ms, marks, moved = time.time() * 1e3, [load.began], []
        for phase in _PHASES:
            if phase == "moves":
                moved = [_move(redis, number, SLOTS // options.shards, load.began)
                         for number in range(options.moves)]
            else:
                time.sleep(options.phase_seconds)
            marks.append(time.monotonic())
        version = redis.ask(redis.ports[0], "INFO", "server").split("redis_version:")[1].split()[0]
    settings = {name: value for name, value in vars(options).items() if name != "json"}
    return {"benchmark": "rebalance", "system": "Redis Cluster", "version": version,
            "began_ms": began_ms, "machine": {"cores": os.cpu_count()},
            "settings": {**settings, "nodes": len(redis.ports), "value_bytes": VALUE_BYTES},
            "about": "Three masters with a replica each; no write waits for a disk or a replica. "
                     f"A move is a reshard of {SLOTS // options.shards} slots.",
            "offered_ops_per_s": options.rate, "moved": moved, **_course(sorted(load.done), marks)}


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--json", required=True, help="Write the report to this file.")
    parser.add_argument("--rate", type=float, default=3000, help="Operations per second.")
    parser.add_argument("--keys", type=int, default=60_000, help="Number of keys (1 KiB values).")
    parser.add_argument("--shards", type=int, default=16, help="A move is 1/SHARDS of the slots.")
    parser.add_argument("--moves", type=int, default=4, help="Number of moves.")
    parser.add_argument("--phase-seconds", type=float, default=10,
                        help="Duration of each phase without moves.")
    options = parser.parse_args()
    if missing := RedisCluster.missing():
        sys.exit(f"cannot measure Redis Cluster: install {' and '.join(missing)}")
    report = measure(options)
    with open(options.json, "w", encoding="utf-8") as file:
        json.dump(report, file)
    print("| phase | seconds | operations/s | p50 ms | p99 ms | failed |\n| --- |" + " --: |" * 5)
    for one in report["phases"]:
        print(f"| {one['phase']} | {one['seconds']:.1f} | {one['ops_per_s']:,.0f} "
              f"| {one['all']['p50_ms']:.2f} | {one['all']['p99_ms']:.2f} | {one['failed']} |")


if __name__ == "__main__":
    main()
