"""What benchmarks add to a node of the harness: ports that outlive a run, and measurements."""
import contextlib
import functools
import http.client
import json
import shutil
import time
from pathlib import Path
from typing import Any, NamedTuple

from . import harness

# An OSError means that a server is not listening yet, or has no quorum yet.
wait_until = functools.partial(harness.wait_until, retry_on=[OSError])


class Response(NamedTuple):
    headers: http.client.HTTPMessage
    body: bytes


def process_cpu_seconds(pid: int) -> float:
    """From the process's CPU clock (clock_getcpuclockid). /proc counts only in 10 ms ticks."""
    return time.clock_gettime(~pid << 3 | 2)


def resident_mib(pid: int, field: str = "VmRSS") -> float:
    return int(Path(f"/proc/{pid}/status").read_text().split(f"{field}:")[1].split()[0]) / 1024


def allocated_mib(directory: Path) -> float:
    """A file with several hard links counts once."""
    blocks = {}
    for file in directory.rglob("*"):
        with contextlib.suppress(FileNotFoundError):  # compacted meanwhile
            status = file.stat()
            blocks[status.st_ino] = status.st_blocks
    return sum(blocks.values()) * 512 / 2**20


class Node:
    def __init__(self, harness_cluster: Any, number: int) -> None:
        self.number = number
        self._node = node = harness.Node(harness_cluster, number)
        harness_cluster.nodes.append(node)
        self.data = Path(node.folder)
        # A node keeps the ports of its first start, so that the others find it again. This file is
        # a copy, because the node's own is deleted at each start and stop.
        self.ports_file = self.data.with_name(f"ports{number}.json")
        ports = json.loads(self.ports_file.read_text()) if self.ports_file.exists() else {}
        node.rpc, node.http = (harness_cluster.free_port(ports.get(name, 0))
                               for name in ("rpc", "http"))
        self.rpc, self.http = f"{node.host}:{node.rpc}", f"{node.host}:{node.http}"

    @property
    def id(self) -> int:
        return int(json.loads(self.ports_file.read_text())["node"])

    @property
    def pid(self) -> int:
        """Raises unless the process is running."""
        if not self._node.alive():
            problems = [line for line in self._node.log().splitlines() if "level=info" not in line]
            raise RuntimeError(f"{self.data.name} exited with status "
                               f"{self._node.process.returncode}: {' '.join(problems[-2:])}")
        return int(self._node.process.pid)

    def port(self, http: bool = True) -> int:
        return int(self._node.http if http else self._node.rpc)

    def start(self, *flags: str) -> None:
        """Only the first start waits until the node is registered."""
        self._node.flags = flags
        self._node.spawn()
        if not self.ports_file.exists():
            shutil.copy(self._node.await_ports(300).ports_path, self.ports_file)

    def kill(self) -> None:
        self._node.kill()

    def terminate(self) -> None:
        """Waits for an orderly stop, which writes all rows to tables."""
        self._node.terminate(300)

    def call(self, method: str, target: str, body: bytes | None = None) -> Response:
        """Raises OSError unless the status is 2xx, and RuntimeError if the node has exited."""
        pid = self.pid
        try:
            answer = self._node.call(method, target, body, {"Content-Type": "application/json"}, 70)
        except http.client.HTTPException as error:
            raise OSError(f"{method} {target} at process {pid}: {error!r}") from error
        if answer.status >= 300:
            raise OSError(f"{method} {target}: {answer}")
        return Response(answer.headers, answer.body)

    def admin(self, path: str, method: str = "GET", body: object = None) -> Any:
        target = f"/v1/admin/{path}{'&' if '?' in path else '?'}timeout=30s"
        content = None if body is None else json.dumps(body).encode()
        return json.loads(self.call(method, target, content).body)

    def table_bytes(self) -> dict[str, int]:
        """The size of the table and blob files of each shard, without the placement group."""
        sizes: dict[str, int] = {}
        for file in self.data.glob("rows/*/*"):
            shard = file.parent.name.partition("-")[0]
            if file.suffix in (".sst", ".blob") and shard != str(2**32 - 1):
                try:
                    sizes[shard] = sizes.get(shard, 0) + file.stat().st_size
                except FileNotFoundError:  # compacted meanwhile
                    pass
        return sizes
