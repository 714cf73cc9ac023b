"""Valkey 9: a primary with a replica, or a cluster that migrates slots atomically."""
import binascii
import contextlib
import csv
import json
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from . import records
from .peer import Peer

SLOTS = 16384
_PRIMARIES = 3
_FLAGS = ("--bind", "127.0.0.1", "--save", "", "--appendonly", "yes", "--appendfsync", "always",
          "--auto-aof-rewrite-percentage", "0", "--repl-diskless-sync-delay", "0")


def owned_slots(primary: int) -> range:
    return range(primary * SLOTS // _PRIMARIES, (primary + 1) * SLOTS // _PRIMARIES)


def migrated_slots(primary: int, spares: int = 1) -> range:
    """What it gives to a spare primary, so that all have equal shares."""
    return owned_slots(primary)[SLOTS // (_PRIMARIES + spares):]


def put_rate(output: str) -> float:
    """From the CSV of valkey-benchmark, which counts SET and WAIT as two requests."""
    return float(list(csv.DictReader(output.splitlines()))[-1]["rps"]) / 2


def _cli(port: int, *words: object, stdin: bytes = b"") -> str:
    done = subprocess.run(["valkey-cli", "-e", "-h", "127.0.0.1", "-p", str(port),
                           *map(str, words)], input=stdin, capture_output=True, timeout=120)
    if done.returncode != 0:
        raise OSError(f"valkey-cli {words}: {(done.stdout + done.stderr)[-300:].decode().strip()}")
    return done.stdout.decode().strip()


class _Servers(Peer):
    def start_server(self, *flags: str) -> int:
        port = self.reserve()
        self.spawn(f"valkey{port}", "valkey-server", "--port", str(port), *_FLAGS, *flags)
        self.wait_until("Valkey answers", lambda: _cli(port, "PING"), every=0.02)
        return port

    def wait_for_replica(self, primary: int) -> None:
        self.wait_until("a Valkey replica is online",
                        lambda: "state=online" in _cli(primary, "INFO", "replication"))


class Pair(_Servers):
    def start(self) -> None:
        self._port = self.start_server()
        self.start_server("--replicaof", "127.0.0.1", str(self._port))
        self.wait_for_replica(self._port)
        # After the initial copy, the primary sends nothing until the replica's next periodic ACK.
        _cli(self._port, stdin=b"SET ready 1\nWAIT 1 0\n")

    def measure_puts(self, connections: int, seconds: int, keys: int, value_bytes: int) -> float:
        """Each connection sends SET and WAIT together, and the next pair after both replies."""
        return put_rate(subprocess.check_output(
            ["valkey-benchmark", "-h", "127.0.0.1", "-p", str(self._port), "-c", str(connections),
             "--duration", str(seconds), "-r", str(keys), "-d", str(value_bytes), "--csv", "--",
             "SET", "key__rand_int__", "__data__", ";", "WAIT", "1", "0"],
            text=True, timeout=seconds + 60))


class Cluster(_Servers):
    """Three primaries with all slots and one or three spare ones without, each with a replica."""

    def start(self, spares: int) -> None:
        buses = [self.reserve() for _ in range(2 * (_PRIMARIES + spares))]
        # By default, a primary that loses its last slot becomes a replica.
        ports = [self.start_server("--cluster-enabled", "yes", "--cluster-port", str(bus),
                                   "--cluster-allow-replica-migration", "no") for bus in buses]
        self._ids = {port: _cli(port, "CLUSTER", "MYID") for port in ports}
        self.primaries, self.spares = ports[:_PRIMARIES], ports[_PRIMARIES:][:spares]
        for number, port in enumerate(ports):
            _cli(port, "CLUSTER", "SET-CONFIG-EPOCH", number + 1)
        for number, port in enumerate(self.primaries):
            slots = owned_slots(number)
            _cli(port, "CLUSTER", "ADDSLOTSRANGE", slots[0], slots[-1])
        for number, port in enumerate(ports):  # Meeting every node is quicker than gossip.
            for other, bus in zip(ports[:number], buses):
                _cli(port, "CLUSTER", "MEET", "127.0.0.1", other, bus)
        for primary, replica in zip(ports, ports[_PRIMARIES + spares:]):
            self.wait_until("a Valkey replica knows its primary",
                            lambda: _cli(replica, "CLUSTER", "REPLICATE", self._ids[primary]))
        for primary in ports[:_PRIMARIES + spares]:
            self.wait_for_replica(primary)
        self.wait_until("the Valkey cluster is ready", lambda: all(
            "cluster_state:ok" in _cli(port, "CLUSTER", "INFO") for port in ports))

    def fill(self, keys: int, value_bytes: int) -> None:
        names = [b"key%010d" % number for number in range(keys)]
        for number, port in enumerate(self.primaries):
            slots = owned_slots(number)
            _cli(port, "--pipe", stdin=b"".join(
                b"SET %s %s\r\n" % (name, records.random_text(value_bytes))
                for name in names if binascii.crc_hqx(name, 0) % SLOTS in slots))

    def fill_spare(self) -> None:
        self._migrate({port: self._clause(number, self.spares[number % len(self.spares)])
                       for number, port in enumerate(self.primaries)})

    def drain_spare(self) -> None:
        spare, = self.spares
        self._migrate({spare: [word for number, port in enumerate(self.primaries)
                               for word in self._clause(number, port)]})

    def _clause(self, primary: int, target: int) -> list[object]:
        slots = migrated_slots(primary, len(self.spares))
        return ["SLOTSRANGE", slots[0], slots[-1], "NODE", self._ids[target]]

    def _migrate(self, clauses_by_source: dict[int, list[object]]) -> None:
        for source, clauses in clauses_by_source.items():
            _cli(source, "CLUSTER", "MIGRATESLOTS", *clauses)
        for source in clauses_by_source:
            self.wait_until("Valkey has migrated its slots", lambda: migrations_succeeded(
                json.loads(_cli(source, "--json", "CLUSTER", "GETSLOTMIGRATIONS"))))


def migrations_succeeded(jobs: list[dict[str, Any]]) -> bool:
    """False while one is running."""
    for job in jobs:
        if job["state"] in ("failed", "cancelled"):
            raise RuntimeError(f"Valkey failed to migrate {job['slot_ranges']}: {job['message']}")
    return all(job["state"] == "success" for job in jobs)


@contextlib.contextmanager
def pair(directory: Path) -> Iterator[Pair]:
    with contextlib.closing(Pair(directory)) as servers:
        servers.start()
        yield servers


@contextlib.contextmanager
def cluster(directory: Path, keys: int, value_bytes: int, spares: int = 1) -> Iterator[Cluster]:
    with contextlib.closing(Cluster(directory)) as servers:
        servers.start(spares)
        servers.fill(keys, value_bytes)
        yield servers
