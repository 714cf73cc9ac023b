"""Who stands beside the load of tenfold.py: connections that ask for little or nothing, and a
visitor, who asks for something on a connection of his own again and again."""
import collections
import http.client
import itertools
import math
import socket
import time

from harness import http_call
from load import Threads

HTTP_FIRST = b"GET /livez HTTP/1.1\r\nHost: crowd\r\n\r\n"
# A client's Hello (kv/api/hello.h) in its frame (kv/base/frame.h): it knows no cluster yet.
NATIVE_FIRST = bytes.fromhex("44435231010000000400000024d27f3e1737e31d08070000")
_IN_A_ROW = 20
_SLOW_FIRST = (b"PUT /v1/kv/slow HTTP/1.1\r\nX-Slow: ",  # which has no end,
               b"PUT /v1/kv/slow HTTP/1.1\r\nHost: crowd\r\nContent-Length: 1000\r\n\r\n")


def _is_open(connection):
    """Reads what has come, as a client does."""
    try:
        while connection.recv(65536):
            pass
        return False
    except BlockingIOError:
        return True
    except OSError:
        return False


def _connect(port, first):
    """None if it is closed at once."""
    connection = socket.create_connection(("127.0.0.1", port), timeout=10)
    try:
        connection.sendall(first)
    except OSError:
        connection.close()
        return None
    connection.setblocking(False)
    return connection


class Idle:
    """Connections, in turn to each port, that ask once and are silent then."""

    def __init__(self, ports, count, first):
        made = [_connect(port, first) for port in itertools.islice(itertools.cycle(ports), count)]
        self._connections = [one for one in made if one]

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for one in self._connections:
            one.close()

    def held(self):
        return sum(map(_is_open, self._connections))


class Slow(Threads):
    """Requests that get a byte now and then, half of them in the header, half in the body. Who is
    hung up on comes again."""

    def __init__(self, ports, count):
        super().__init__(1)
        self._places = [(ports[i % len(ports)], _SLOW_FIRST[i % 2]) for i in range(count)]
        self._connections = [_connect(*place) for place in self._places]

    def _run(self, _):
        while not self._stop.wait(0.5):
            for i, one in enumerate(self._connections):
                try:
                    if one is None or not _is_open(one):
                        raise ConnectionResetError
                    one.send(b"x")
                except OSError:
                    if one:
                        one.close()
                    self._connections[i] = _connect(*self._places[i])
        for one in filter(None, self._connections):
            one.close()

    def held(self):
        return sum(one is not None for one in self._connections)


class Visitor(Threads):
    """Writes a key through each port in turn; notes when, how long it took, and the status."""

    def __init__(self, ports):
        super().__init__(1)
        self._ports = itertools.cycle(ports)
        self.visits = []

    def _run(self, _):
        while not self._stop.wait(0.02):
            begun = time.monotonic()
            try:
                status = http_call(next(self._ports), "PUT", "/v1/kv/visitor", b"v").status
                status = "served" if status in (200, 201) else str(status)
            except (OSError, http.client.HTTPException):
                status = "hung up"
            self.visits.append((begun, time.monotonic() - begun, status))

    def statuses(self, since=0, until=math.inf):
        """How often each was the answer."""
        return dict(collections.Counter(status for begun, _, status in self.visits
                                        if since <= begun < until))

    def usual_s(self):
        """What all but one of twenty took at most."""
        took = sorted(took for _, took, _ in self.visits)
        return took[len(took) * 95 // 100]

    def served_within(self, most, since):
        """When the first of so many visits in a row ended that all were; None: not yet."""
        after = [visit for visit in self.visits if visit[0] >= since]
        for i in range(len(after) - _IN_A_ROW):
            if all(took <= most and status == "served"
                   for _, took, status in after[i:i + _IN_A_ROW]):
                return sum(after[i][:2])
        return None
