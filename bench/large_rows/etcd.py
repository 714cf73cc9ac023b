"""Three etcd members that hold the same keys as a Decree cluster."""
import contextlib
import json
import os
import shutil
import struct
import subprocess
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from . import harness, records
from .peer import Peer

_TRANSACTION_PUTS = 500
_QUOTA_BYTES = 64 << 30
# Frequent snapshots keep the large Raft entries of the fill from accumulating in memory.
_FILL_FLAGS = ("--max-txn-ops", str(_TRANSACTION_PUTS), "--max-request-bytes", str(1 << 29),
               "--snapshot-count", "500", "--election-timeout", "3000")


def _header(field: int, length: int) -> bytes:
    """Of a length-delimited Protocol Buffers field."""
    header = [field << 3 | 2]
    while length >= 0x80:
        header.append(length & 0x7F | 0x80)
        length >>= 7
    return bytes([*header, length])


def transaction(numbers: range, value_bytes: int) -> bytes:
    """A TxnRequest of etcd's rpc.proto that writes the keys of load.lua."""
    key_header, value_header = _header(1, len("key") + 10), _header(2, value_bytes)
    put_bytes = len(key_header) + len("key") + 10 + len(value_header) + value_bytes
    request_put = _header(2, put_bytes)
    prefix = _header(2, len(request_put) + put_bytes) + request_put + key_header  # success
    text = records.random_text(len(numbers) * value_bytes)
    return b"".join([b"%skey%010d%s%s" % (prefix, number, value_header, text[at:at + value_bytes])
                     for number, at in zip(numbers, range(0, len(text), value_bytes))])


def _commit(port: int, request: bytes) -> bool:
    """Over gRPC, because the JSON gateway doubles the CPU time of a fill."""
    done = subprocess.run(
        ["curl", "-q", "--silent", "--noproxy", "*", "--max-time", "120", "--http2-prior-knowledge",
         "--header", "Content-Type: application/grpc", "--data-binary", "@-", "--dump-header", "-",
         "--output", os.devnull, f"http://127.0.0.1:{port}/etcdserverpb.KV/Txn"],
        input=struct.pack(">BI", 0, len(request)) + request, stdout=subprocess.PIPE)
    return b"grpc-status: 0" in done.stdout


def _post(port: int, path: str, body: bytes) -> Any:
    answer = harness.http_call(port, "POST", f"/v3/{path}", body, timeout=120)
    if answer.status != 200:
        raise OSError(f"etcd {path}: {answer}")
    return answer.json()


class Etcd(Peer):
    def __init__(self, directory: Path) -> None:
        super().__init__(directory)
        # The members' data contains their peer ports. Only a completed fill writes this file.
        self._marker = directory / "filled.json"
        self.is_filled = self._marker.exists()
        if not self.is_filled and directory.exists():
            shutil.rmtree(directory)
        directory.mkdir(exist_ok=True)
        known = json.loads(self._marker.read_text()) if self.is_filled else [0, 0, 0]
        self._peer_ports = [self.reserve(port) for port in known]
        self.ports = [self.reserve() for _ in known]

    def start(self, *flags: str) -> None:
        urls = {f"etcd{i}": f"http://127.0.0.1:{port}" for i, port in enumerate(self._peer_ports)}
        for (name, url), port in zip(urls.items(), self.ports):
            client_url = f"http://127.0.0.1:{port}"
            self.spawn(name, "etcd", "--name", name, "--data-dir", "data",
                       "--listen-peer-urls", url, "--initial-advertise-peer-urls", url,
                       "--listen-client-urls", client_url, "--advertise-client-urls", client_url,
                       "--initial-cluster", ",".join(map("=".join, urls.items())),
                       "--quota-backend-bytes", str(_QUOTA_BYTES), "--logger", "zap",
                       "--log-level", "error", *flags)
        self._wait_until_caught_up()

    def _wait_until_caught_up(self) -> None:
        """A member answers a linearizable read only when it has applied all earlier writes."""
        self.wait_until("all etcd members serve reads", lambda: all(
            _post(port, "kv/range", b'{"key":"AA=="}') for port in self.ports))

    def leader_port(self) -> int:
        for port in self.ports:
            status = _post(port, "maintenance/status", b"{}")
            if status.get("leader") == status["header"]["member_id"]:
                return port
        raise RuntimeError("etcd has no leader")

    def release_read_buffer(self) -> None:
        """etcd 3.4 copies the leader's buffer of recent writes for every get. That buffer keeps the
        size of the largest burst, such as a fill, until two commits follow without a write between
        them. A hash forces a commit."""
        for _ in range(2):
            _post(self.leader_port(), "maintenance/hash", b"{}")

    def key_count(self) -> int:
        everything = b'{"key":"AA==","range_end":"AA==","count_only":true}'
        return int(_post(self.leader_port(), "kv/range", everything).get("count", 0))

    def fill(self, keys: int, value_bytes: int) -> None:
        """Leaves the members stopped, so that they are measured with default settings."""
        self.start(*_FILL_FLAGS)
        leader = self.leader_port()

        def write(first: int) -> None:
            body = transaction(range(first, min(keys, first + _TRANSACTION_PUTS)), value_bytes)
            self.wait_until("etcd accepts a transaction", lambda: _commit(leader, body))
        with ThreadPoolExecutor(8) as pool:
            list(pool.map(write, range(0, keys, _TRANSACTION_PUTS)))
        self._wait_until_caught_up()
        if (count := self.key_count()) != keys:
            raise RuntimeError(f"etcd holds {count} keys after {keys} were written")
        self.kill()
        self._marker.write_text(json.dumps(self._peer_ports))


@contextlib.contextmanager
def filled(parent: Path, keys: int, value_bytes: int) -> Iterator[Etcd]:
    """The first use fills a directory in `parent`, and later ones reuse it."""
    with contextlib.closing(Etcd(parent / f"etcd-{keys}x{value_bytes}")) as etcd:
        if not etcd.is_filled:
            etcd.fill(keys, value_bytes)
        etcd.start()
        yield etcd
