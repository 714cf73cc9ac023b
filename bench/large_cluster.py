"""Three nodes on directories that outlive the run, with table reads that can be slowed down."""
import json
import os
import re
import struct
import subprocess
import time
import urllib.request
from collections.abc import Callable
from pathlib import Path
from typing import Any

NODES = range(3)
_HTTP = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def wait_until(what: str, condition: Callable[[], bool], seconds: float = 300) -> None:
    deadline = time.monotonic() + seconds
    while True:
        try:
            if condition():
                return
        except OSError:  # not listening yet, or no quorum yet
            pass
        if time.monotonic() > deadline:
            raise TimeoutError(f"timed out after {seconds} s waiting until {what}")
        time.sleep(0.05)


class Cluster:
    def __init__(self, directory: Path, build: Path, slow_reads_library: Path) -> None:
        self._directory = directory
        self._build = build
        self._control = directory / "slow-reads"
        self._environment = os.environ | {"LD_PRELOAD": str(slow_reads_library),
                                          "DECREE_SLOW_READS": str(self._control)}
        self._processes: dict[int, subprocess.Popen[bytes]] = {}

    def __enter__(self) -> "Cluster":
        self._control.write_bytes(bytes(16))
        try:
            for node in NODES:
                self.start(node)
            self.wait_until_caught_up()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        for process in self._processes.values():
            process.terminate()
        for process in self._processes.values():
            process.wait()

    def _ports_file(self, node: int) -> Path:
        return self._directory / f"ports{node}.json"

    def address(self, node: int, port: str) -> str:
        """A node keeps the ports of its first start, so that the others find it again."""
        path = self._ports_file(node)
        return f"127.0.0.1:{json.loads(path.read_text())[port] if path.exists() else 0}"

    def start(self, node: int) -> None:
        command = [str(self._build / "decreed"), "--data", str(self._directory / f"node{node}"),
                   "--listen", self.address(node, "rpc"), "--http", self.address(node, "http")]
        if not self._ports_file(node).exists():
            command += ["--ports-file", str(self._ports_file(node))]
            command += ["--join", self.address(0, "rpc")] if node > 0 else []
        with (self._directory / f"node{node}.log").open("ab") as log:
            self._processes[node] = subprocess.Popen(command, stdout=log, stderr=log,
                                                     env=self._environment)
        wait_until(f"node {node} has its ports", self._ports_file(node).exists)

    def get(self, node: int, target: str) -> bytes:
        with _HTTP.open(f"http://{self.address(node, 'http')}{target}", timeout=30) as response:
            return bytes(response.read())

    def shards(self) -> list[dict[str, Any]]:
        return list(json.loads(self.get(0, "/v1/admin/shards"))["shards"])

    def wait_until_caught_up(self) -> None:
        """Also until leaders are spread evenly."""
        def settled() -> bool:
            shards = self.shards()
            leaders = [shard["leader"] for shard in shards]
            return (all(len(shard["replicas"]) == len(NODES) and
                        len({(r["role"], r["applied"]) for r in shard["replicas"]}) == 1
                        for shard in shards) and
                    all(leaders.count(node + 1) >= len(shards) // 4 for node in NODES))
        wait_until("all replicas have caught up", settled)

    def metric(self, name: str) -> float:
        """The sum over all nodes and labels."""
        pages = b"".join(self.get(node, "/metrics") for node in NODES).decode()
        samples = re.findall(rf"(?m)^{name}(?:{{.*}})? (\S+)$", pages)
        if not samples:
            raise LookupError(f"no node reports the metric {name}")
        return sum(map(float, samples))

    def set_read_delay(self, microseconds: int) -> None:
        with self._control.open("r+b") as file:
            file.write(struct.pack("q", microseconds))

    def delayed_reads(self) -> int:
        return int(struct.unpack("qq", self._control.read_bytes())[1])

    def peak_rss_mib(self) -> float:
        """Of the node that used the most."""
        statuses = (Path(f"/proc/{p.pid}/status").read_text() for p in self._processes.values())
        return max(int(status.split("VmHWM:")[1].split()[0]) for status in statuses) / 1024
