"""Collects the events of an HTTP watch."""
import http.client
import json
import threading
import urllib.parse

from harness import wait_until


class Watcher:
    """Reads events as a browser's EventSource does: when a connection ends it goes on at the next
    node with the last id it saw."""

    def __init__(self, nodes, prefix, last_id=None, query=""):
        self.nodes, self.prefix, self.last_id, self.query = nodes, prefix, last_id, query
        self.events = []  # (event, data)
        self.connections = 0
        self._ended = threading.Event()
        self._thread = threading.Thread(target=self._run, daemon=True)

    def __enter__(self):
        self._thread.start()
        wait_until("the watch begins", lambda: self.last_id is not None, 30)
        return self

    def __exit__(self, *_):
        self._ended.set()
        self._thread.join()

    def _run(self):
        while not self._ended.is_set():
            node = self.nodes[self.connections % len(self.nodes)]
            self.connections += 1
            try:
                self._read(node)
            except (OSError, http.client.HTTPException):
                self._ended.wait(0.1)

    def _read(self, node):
        # The node says something every 5 seconds.
        connection = http.client.HTTPConnection(node.host, node.http, timeout=12)
        try:
            headers = {} if self.last_id is None else {"Last-Event-ID": self.last_id}
            connection.request("GET", "/v1/watch?timeout=5s&prefix=" +
                               urllib.parse.quote(self.prefix) + self.query, headers=headers)
            response = connection.getresponse()
            if response.status != 200:
                return
            event = {}
            while not self._ended.is_set():
                line = response.readline()
                if not line:
                    return
                name, _, value = line.decode().rstrip("\n").partition(": ")
                if name:
                    event[name] = value
                    continue
                if "data" in event:
                    self.events.append((event["event"], json.loads(event["data"])))
                self.last_id = event.get("id", self.last_id)
                event = {}
        finally:
            connection.close()

    def values(self):
        return {data["value"] for event, data in self.events if event == "put"}
