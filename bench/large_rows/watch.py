"""HTTP watchers, spread evenly over three nodes. One thread reads all their sockets.

Row watch-idle opens watchers of different prefixes, and reports what they add to the CPU and the
resident memory of all nodes. Row watch-fanout times each put until each watcher of its prefix has
read it. etcd serves both through its gateway. Row watch-shards times one watcher with more and more
shards. Row watch-stop stops a node in order under saturating puts, and counts the streams that end
on the other two.
"""
import base64
import contextlib
import json
import os
import resource
import select
import signal
import socket
import time
from collections.abc import Iterator, Sequence

from . import etcd, harness
from .cluster import Cluster
from .node import resident_mib
from .report import Figure, at_most
from .subject import Subject

Servers = Cluster | etcd.Etcd
_CONNECTS_AT_ONCE = 100


def _ports(servers: Servers) -> list[int]:
    if isinstance(servers, etcd.Etcd):
        return servers.ports
    return [node.port() for node in servers.nodes]


def _base64(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


def _post(path: str, body: object) -> bytes:
    text = json.dumps(body)
    return f"POST {path} HTTP/1.1\r\nHost: b\r\nContent-Length: {len(text)}\r\n\r\n{text}".encode()


def _watch_request(servers: Servers, prefix: str) -> bytes:
    if isinstance(servers, Cluster):
        return f"GET /v1/watch?prefix={prefix}/ HTTP/1.1\r\nHost: b\r\n\r\n".encode()
    return _post("/v3/watch", {"create_request": {"key": _base64(prefix + "/"),
                                                  "range_end": _base64(prefix + "0")}})


def _put_request(servers: Servers, key: str) -> bytes:
    if isinstance(servers, Cluster):
        return f"PUT /v1/kv/{key} HTTP/1.1\r\nHost: b\r\nContent-Length: 1\r\n\r\nv".encode()
    return _post("/v3/kv/put", {"key": _base64(key), "value": _base64("v")})


@contextlib.contextmanager
def _watching(servers: Servers, prefixes: Sequence[str]) -> Iterator[list[socket.socket]]:
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    ports = _ports(servers)
    streams: list[socket.socket] = []
    with contextlib.ExitStack() as stack:
        for first in range(0, len(prefixes), _CONNECTS_AT_ONCE):
            for prefix in prefixes[first:first + _CONNECTS_AT_ONCE]:
                address = ("127.0.0.1", ports[len(streams) % len(ports)])
                streams.append(stack.enter_context(socket.create_connection(address, 60)))
                streams[-1].sendall(_watch_request(servers, prefix))
            for stream in streams[first:]:
                if not (head := stream.recv(4096)).startswith(b"HTTP/1.1 200"):
                    raise RuntimeError(f"a watch was refused: {head!r}")
                stream.setblocking(False)
        yield streams


def _has_ended(stream: socket.socket) -> bool:
    try:
        while stream.recv(65536):
            pass
    except BlockingIOError:
        return False
    return True


def _delays_ms(servers: Servers, watchers: int, puts: int) -> list[float]:
    """Sorted, one for each put and watcher."""
    delays = []
    with _watching(servers, ["cfg"] * watchers) as streams, select.epoll() as poller, \
            socket.create_connection(("127.0.0.1", _ports(servers)[0]), 60) as writer:
        for stream in streams:
            poller.register(stream, select.EPOLLIN)
        time.sleep(1)
        for number in range(puts):
            time.sleep(0.1)
            waiting, sent = {stream.fileno() for stream in streams}, time.monotonic()
            writer.sendall(_put_request(servers, f"cfg/{number}"))
            while waiting:
                if time.monotonic() - sent > 30:
                    raise RuntimeError(f"{len(waiting)} watchers did not get a put")
                for descriptor, _ in poller.poll(1):
                    if b'"key"' in os.read(descriptor, 65536) and descriptor in waiting:
                        waiting.remove(descriptor)
                        delays.append((time.monotonic() - sent) * 1000)
            writer.recv(65536)
    return sorted(delays)


def _idle(subject: Subject, servers: Servers) -> tuple[float, float]:
    """Cores, and KiB per watcher."""
    def cores(seconds: float) -> float:
        before = servers.cpu_seconds()
        time.sleep(seconds)
        return (servers.cpu_seconds() - before) / seconds

    sizes, pids = subject.sizes, servers.pids()
    time.sleep(sizes.idle_s / 2)
    alone, mib = cores(sizes.idle_s / 2), sum(map(resident_mib, pids))
    with _watching(servers, [f"cfg{number}" for number in range(sizes.watchers)]) as streams:
        time.sleep(sizes.idle_s / 2)
        added = cores(2 * sizes.idle_s) - alone  # A shard renews its history every 20 s.
        harness.expect(not any(map(_has_ended, streams)), "an idle stream has ended")
        return added, (sum(map(resident_mib, pids)) - mib) * 1024 / sizes.watchers


@contextlib.contextmanager
def _three_members(subject: Subject) -> Iterator[etcd.Etcd]:
    with subject.scratch() as directory, contextlib.closing(etcd.Etcd(directory / "e")) as members:
        members.start()
        yield members


def idle_etcd(subject: Subject) -> Iterator[Figure]:
    with _three_members(subject) as members:
        cores, kib = _idle(subject, members)
    yield Figure("etcd idle watchers: cores", cores)
    yield Figure("etcd idle watchers: KiB each", kib)


def idle(subject: Subject) -> Iterator[Figure]:
    with subject.settled_cluster() as cluster:
        cores, kib = _idle(subject, cluster)
    yield Figure("idle watchers: cores", cores, at_most(0.1))
    yield Figure("idle watchers: KiB each", kib, at_most(64))


def _fanout_p99_ms(subject: Subject, servers: Servers) -> float:
    delays = _delays_ms(servers, subject.sizes.watchers // 10, 20 * subject.sizes.seconds)
    return delays[len(delays) * 99 // 100]


def fanout_etcd(subject: Subject) -> Iterator[Figure]:
    members = subject.keep("etcd", lambda: _three_members(subject))
    yield Figure("etcd fan-out: p99, ms", _fanout_p99_ms(subject, members))


def fanout(subject: Subject) -> Iterator[Figure]:
    p99_ms = _fanout_p99_ms(subject, subject.small_cluster())
    yield Figure("fan-out: p99, ms", p99_ms)
    if theirs := subject.shared.get("etcd fan-out: p99, ms"):
        yield Figure("fan-out: p99 / etcd's", p99_ms / theirs, at_most(1))


def many_shards(subject: Subject) -> Iterator[Figure]:
    sizes, p90_ms = subject.sizes, {}
    for shards in (sizes.shards, sizes.idle_shards // 4, sizes.idle_shards):
        with subject.settled_cluster(shards) as cluster:
            delays = _delays_ms(cluster, 1, 25 * sizes.idle_s)
        p90_ms[shards] = delays[len(delays) * 9 // 10]
        yield Figure(f"event delay, {shards} shards: p90, ms", p90_ms[shards])
    yield Figure("event delay: highest p90 / that of the fewest shards",
                 max(p90_ms.values()) / p90_ms[sizes.shards], at_most(3))


def orderly_stop(subject: Subject) -> Iterator[Figure]:
    sizes = subject.sizes
    with subject.settled_cluster() as cluster, \
            _watching(cluster, ["cfg"] * (sizes.watchers * 9 // 100)) as streams:
        load = subject.load("put", 2 * sizes.idle_s, 256, sizes.native_keys, cluster.entry.http)
        time.sleep(sizes.idle_s / 3)
        os.kill(cluster.nodes[2].pid, signal.SIGTERM)
        load.wait()
        ended = sum(map(_has_ended, streams[0::3] + streams[1::3]))
    yield Figure("streams that end when another node stops", ended, at_most(0))
