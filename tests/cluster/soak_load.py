"""The clients of soak.py: a large table whose every value is known, and a ledger."""
import array
import base64
import collections
import hashlib
import http.client
import json
import random
import subprocess
import time

from bank import Bank
from cycles import REFUSED, UNKNOWN
from harness import die_with_parent, expect
from load import Load, kv

VALUE_BYTES = 8000
REQUESTS_PER_S = 300
_THREADS = 4
_PREFIX = "table/"
_TSV_ESCAPES = ((b"\\", rb"\\"), (b"\t", rb"\t"), (b"\n", rb"\n"), (b"\r", rb"\r"))


def value_of(index, write):
    """Incompressible, and it begins with the number of its write."""
    noise = hashlib.shake_128(b"%d %d" % (index, write)).digest(VALUE_BYTES - 4)
    return write.to_bytes(4, "big") + noise


class Table(Load):
    """Overwrites and reads random keys. It remembers write numbers, because values would not fit
    in memory. Each key belongs to one thread."""

    def __init__(self, cluster, keys):
        super().__init__(cluster, _THREADS, keys)
        self.last_acknowledged = array.array("I", [0]) * keys
        self.counts = [collections.Counter() for _ in range(_THREADS)]

    def _cli(self, *arguments, **pipes):
        endpoints = ",".join(f"{n.host}:{n.rpc}" for n in self.cluster.live())
        return subprocess.Popen([self.cluster.program("decree"), "--endpoints", endpoints,
                                 "--timeout", "60s", *arguments],
                                preexec_fn=die_with_parent, **pipes)

    def fill(self):
        with self._cli("import", "--format", "tsv", "--no-header", "-",
                       stdin=subprocess.PIPE) as process:
            for index in range(self.keys):
                value = value_of(index, 0)
                for byte, escape in _TSV_ESCAPES:
                    value = value.replace(byte, escape)
                process.stdin.write(b"%s%d\t%s\n" % (_PREFIX.encode(), index, value))
        expect(process.returncode == 0, f"the import ended with {process.returncode}")

    def verify(self):
        """After the threads have stopped. Returns the number of keys found."""
        seen = bytearray(self.keys)
        with self._cli("export", "--format", "jsonl", "--prefix", _PREFIX, "-",
                       stdout=subprocess.PIPE, bufsize=1 << 20) as process:
            for line in process.stdout:
                record = json.loads(line)
                decode = base64.b64decode if "enc" in record else str.encode
                index = int(decode(record["key"]).removeprefix(_PREFIX.encode()))
                if seen[index]:
                    self.failures.append(f"key {index} was exported twice")
                seen[index] = 1
                self._judge(index, decode(record["value"]))
        expect(process.returncode == 0, f"the export ended with {process.returncode}")
        expect(all(seen), f"{seen.count(0)} keys are missing, such as key {seen.find(0)}")
        return sum(seen)

    def _judge(self, index, value):
        write = int.from_bytes(value[:4], "big")
        possible = {self.last_acknowledged[index], *self.open_outcomes.get(index, ())}
        if write not in possible:
            self.failures.append(f"key {index} holds write {write}, not one of {possible}")
        elif value != value_of(index, write):
            self.failures.append(f"key {index} holds a damaged value of {len(value)} bytes")

    def _run(self, number):
        rng, connections = random.Random(number), {}
        write, due = 0, time.monotonic()
        while not self._stop.wait(max(0, due - time.monotonic())):
            # After a stall it catches up on one second at most.
            due = max(due, time.monotonic() - 1) + _THREADS / REQUESTS_PER_S
            index, write = rng.randrange(number, self.keys, _THREADS), write + 1
            method = "PUT" if write % 3 else "GET"
            try:
                status = self._request(connections, rng, method, index, write)
            except Exception as error:  # a thread must not end in silence
                self.failures.append(repr(error))
                break
            kind = "ok" if status == 200 else f"{method} {status or 'cut off'}"
            self.counts[number][kind] += 1
        for connection in connections.values():
            connection.close()

    def _request(self, connections, rng, method, index, write):
        status, body = self._call(connections, rng, method, kv(f"{_PREFIX}{index}"),
                                  value_of(index, write) if method == "PUT" else None)
        if status not in (200, 429, 503, 504, None):  # 201 and 404 mean that the key was lost
            self.failures.append(f"{method} of key {index}: {status} {body[:200]!r}")
        elif (method, status) == ("GET", 200):
            self._judge(index, body)
        elif (method, status) == ("PUT", 200):
            self.last_acknowledged[index] = write
        elif method == "PUT" and status in (504, None):
            self.open_outcomes.setdefault(index, set()).add(write)
        return status

    def tally(self):
        return sum((collections.Counter(dict(counts)) for counts in self.counts),
                   collections.Counter())


class Ledger(Bank):
    """A slow bank. One thread audits it account by account, in snapshots of the whole store."""

    def __init__(self, cluster):
        super().__init__([], threads=3)
        self.cluster = cluster
        self.snapshot_audits = 0
        self.snapshot_failures = collections.Counter()

    def _step(self, number, rng):
        nodes = [node for node in self.cluster.live() if node.serving]
        self.addresses = [(node.host, node.http) for node in nodes]
        if number:
            super()._step(number, rng)
            self._stop.wait(0.1)
            return
        try:
            self._audit_a_snapshot(nodes, rng)
        except (OSError, http.client.HTTPException):
            self._failed("cut off")
        self._stop.wait(5)

    def _audit_a_snapshot(self, nodes, rng):
        taken = nodes[0].call("POST", "/v1/snapshots", b"", timeout=30)
        if taken.status != 201:
            self._failed(taken.status)
            return
        snapshot, balances = taken.json()["id"], []
        try:
            for key in self.accounts:
                self._stop.wait(0.2)  # so that transfers happen between the reads
                answer = rng.choice(nodes).call("GET", f"{kv(key)}?snapshot={snapshot}")
                if answer.status != 200:
                    self._failed(answer.status)
                    return
                balances.append(int(answer.body))
            self.audit(balances)
            self.snapshot_audits += 1
        finally:
            nodes[0].call("DELETE", f"/v1/snapshots/{snapshot}")

    def _failed(self, status):
        with self.lock:
            self.snapshot_failures[f"snapshot {status}"] += 1
        if status not in (410, 429, 503, 504, "cut off"):
            self.complaints.append(f"a snapshot request got {status}")

    def tally(self):
        with self.lock:
            return self.snapshot_failures + collections.Counter({
                "ok": self.committed() + self.audits, "batch refused": self.outcomes[REFUSED],
                "batch unknown": self.outcomes[UNKNOWN]})
