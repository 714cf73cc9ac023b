"""The loads of peers.py: wrk with peers.lua over HTTP, and a small loader for Redis. Each returns
{"ops", "seconds", "p50_ms", "p99_ms", "failed"}."""
import csv
import http.client
import json
import os
import random
import select
import socket
import subprocess
import time
from concurrent import futures

_HERE = os.path.dirname(os.path.abspath(__file__))


class Requests:
    """HTTP requests for one address, in a file that wrk reads."""

    def __init__(self, port, path, lines):
        self.port, self.path, self.lines = port, path, lines
        with open(path, "w", encoding="ascii") as file:
            file.writelines("\t".join(line) + "\n" for line in lines)

    def send_each(self):
        """Once, one after the other, so that what is read is there."""
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=10)
        for method, target, body in self.lines:
            connection.request(method, target, body=body or None)
            answer = connection.getresponse()
            answer.read()
            if answer.status >= 300:
                raise RuntimeError(f"{method} {target}: {answer.status}")
        connection.close()


def send_all(places):
    """Each once, at all places at the same time."""
    with futures.ThreadPoolExecutor(len(places)) as pool:
        list(pool.map(Requests.send_each, places))


def wrk(places, connections, seconds):
    """`places` are Requests. Each gets a thread, as long as there are connections for it."""
    threads = min(len(places), connections)
    told = ";".join(f"127.0.0.1 {place.port} {place.path}" for place in places)
    done = subprocess.run(
        ["wrk", "-t", str(threads), "-c", str(connections), "-d", f"{max(1, round(seconds))}s",
         "--timeout", "10s", "-s", os.path.join(_HERE, "peers.lua"),
         f"http://127.0.0.1:{places[0].port}"],
        env={**os.environ, "PEERS_PLACES": told}, timeout=seconds + 60, check=True,
        stdout=subprocess.PIPE, text=True)
    return json.loads(done.stdout.rstrip().rsplit("\n", 1)[-1])


def resp(*words):
    return b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(w), w) for w in words)


def redis_set_and_wait(port, connections, seconds, keys, value):
    """SET, then WAIT until a replica has it: both sent at once, answered by +OK and :1."""
    requests = [resp(b"SET", key, value) + resp(b"WAIT", b"1", b"0") for key in keys]
    poll = select.epoll()
    sockets, began, latencies, failed = {}, {}, [], 0
    for _ in range(connections):
        one = socket.create_connection(("127.0.0.1", port), timeout=10)
        one.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        sockets[one.fileno()] = [one, b""]
        poll.register(one, select.EPOLLIN)
    start = time.perf_counter()
    for number, (one, _) in sockets.items():
        began[number] = time.perf_counter()
        one.sendall(random.choice(requests))
    now = start
    while now < start + seconds:
        for number, _ in poll.poll(1):
            one, answer = sockets[number]
            answer += one.recv(4096)
            sockets[number][1] = answer
            if answer.count(b"\r\n") < 2:
                continue
            now = time.perf_counter()
            latencies.append(now - began[number])
            failed += answer != b"+OK\r\n:1\r\n"
            sockets[number][1] = b""
            began[number] = now
            one.sendall(random.choice(requests))
        now = time.perf_counter()
    for one, _ in sockets.values():
        one.close()
    latencies.sort()
    return {"ops": len(latencies), "seconds": now - start, "failed": failed,
            "p50_ms": 1e3 * latencies[len(latencies) // 2],
            "p99_ms": 1e3 * latencies[len(latencies) * 99 // 100]}


def redis_get(port, connections, count, keys):
    """redis-benchmark counts requests, not seconds."""
    done = subprocess.run(
        ["redis-benchmark", "-p", str(port), "-t", "get", "-c", str(connections), "-n", str(count),
         "-r", str(keys), "--csv"], timeout=120, check=True, stdout=subprocess.PIPE, text=True)
    told = list(csv.DictReader(done.stdout.splitlines()))[-1]
    return {"ops": count, "seconds": count / float(told["rps"]), "failed": 0,
            "p50_ms": float(told["p50_latency_ms"]), "p99_ms": float(told["p99_latency_ms"])}
