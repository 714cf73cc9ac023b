"""Clients that share keys, and the judge of what they were told.

Versions put the writes of a key in order. So a history is linearizable if that order agrees with
real time: no operation shows or makes a version below one that had ended before it began.
"""
import contextlib
import http.client
import random
import threading
import time

from load import Threads, kv


class Judge:
    def __init__(self):
        self.lock = threading.Lock()
        self.known = {}  # key -> the highest version of an operation that has ended
        self.values = {}  # key -> {version: value}, from the lowest floor on
        self.floors = {}  # key -> those of the operations under way
        self.sent = {}  # key -> values whose version nobody knows yet
        self.complaints = []
        self.operations = 0
        self.unknown = 0

    @contextlib.contextmanager
    def operation(self, key):
        """Gives its floor: the version that was known as it began."""
        with self.lock:
            floor = self.known.get(key, 0)
            self.floors.setdefault(key, []).append(floor)
        yield floor
        with self.lock:
            self.floors[key].remove(floor)
            lowest = min(self.floors[key], default=self.known.get(key, 0))
            for old in [v for v in self.values.get(key, ()) if v < lowest]:
                del self.values[key][old]

    def send(self, key, value):
        with self.lock:
            self.sent.setdefault(key, set()).add(value)

    def refuse(self, key, value):
        with self.lock:
            if value not in self.sent[key]:
                self.complaints.append(f"{key}: {value} was refused, and somebody has read it")
            self.sent[key].discard(value)

    def see(self, key, floor, version, value, wrote):
        """An operation that began when `floor` was known has ended with this version."""
        with self.lock:
            self.operations += 1
            if version < floor or (wrote and version == floor):
                self.complaints.append(f"{key}: version {version} after {floor} was known")
            versions = self.values.setdefault(key, {})
            if versions.get(version, value) != value:
                self.complaints.append(
                    f"{key}: version {version} is {value} and {versions[version]}")
            if version not in versions and version > 0 and version >= floor:
                if value not in self.sent.setdefault(key, set()):
                    self.complaints.append(f"{key}: version {version}: {value} was never sent")
                self.sent[key].discard(value)
                versions[version] = value
            if version > self.known.get(key, 0):
                self.known[key] = version


class Clients(Threads):
    """Threads that write and read all keys, and measure how long a key was out. Each asks one node:
    those that wait for a dead one do not keep the others from their work."""

    def __init__(self, addresses, threads=10, keys=48):
        super().__init__(threads)
        self.judge = Judge()
        self.addresses = addresses  # (host, port)
        self.keys = [f"chaos/{i}" for i in range(keys)]
        self.served = {}  # key -> when it was last
        self.longest = (0.0, "")  # outage, and what was broken then
        self.long_outages = {}  # what was broken -> its longest outage, if over 3 s
        self.breaks = ""  # told by whoever breaks things

    def _run(self, number):
        rng = random.Random(number)
        connections = {}
        step = 0
        while not self._stop.is_set():
            step += 1
            key = rng.choice(self.keys)
            at = self.addresses[number % len(self.addresses)]
            try:
                answered = self._ask(connections, at, key, f"{number}.{step}" if step % 2 else None)
            except Exception as error:  # a thread must not end in silence
                self.judge.complaints.append(repr(error))
                return
            self._note(key, answered)

    def all_served_since(self, moment):
        return all(self.served.get(key, 0) > moment for key in self.keys)

    def _note(self, key, answered):
        now = time.monotonic()
        if not answered:
            time.sleep(0.02)
            return
        outage, broken = now - self.served.get(key, now), self.breaks
        self.longest = max(self.longest, (outage, broken))
        if outage > self.long_outages.get(broken, 3):
            self.long_outages[broken] = outage
        self.served[key] = now

    def _ask(self, connections, at, key, value):
        """Writes the value, or reads. True: it was done."""
        with self.judge.operation(key) as floor:
            if value:
                self.judge.send(key, value)
            status, version, body = _call(connections, at, "PUT" if value else "GET", key, value)
            if status in (200, 201):
                self.judge.see(key, floor, version, value or body, bool(value))
            elif status == 404:
                self.judge.see(key, floor, 0, None, False)
            elif value and status in (None, 504):
                self.judge.unknown += 1
            elif value:
                self.judge.refuse(key, value)
        return status in (200, 201, 404)


def _call(connections, at, method, key, value):
    connection = connections.get(at) or http.client.HTTPConnection(*at, timeout=6)
    connections[at] = connection
    try:
        connection.request(method, kv(key) + "?timeout=3s", body=value)
        answer = connection.getresponse()
        body = answer.read().decode()
        return answer.status, int((answer.getheader("ETag") or "0").strip('"')), body
    except (OSError, http.client.HTTPException) as error:
        connections.pop(at).close()
        refused = isinstance(error, ConnectionRefusedError)
        return 503 if refused else None, 0, ""
