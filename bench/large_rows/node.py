"""One decreed process, whose directory and ports outlive it."""
import http.client
import json
import socket
import subprocess
import time
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any, NamedTuple


def wait_until(what: str, condition: Callable[[], object], seconds: float = 300,
               every: float = 0.1) -> None:
    deadline = time.monotonic() + seconds
    while True:
        try:
            if condition():
                return
        except OSError:  # not listening yet, or no quorum yet
            pass
        if time.monotonic() > deadline:
            raise RuntimeError(f"timed out after {seconds} s waiting until {what}")
        time.sleep(every)


class Response(NamedTuple):
    headers: http.client.HTTPMessage
    body: bytes


def reserve_port(port: int) -> socket.socket:
    """The node can listen on a bound port, but the kernel gives it to no other socket."""
    reservation = socket.socket()
    reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    reservation.bind(("127.0.0.1", port))
    return reservation


def process_cpu_seconds(pid: int) -> float:
    """From the process's CPU clock (clock_getcpuclockid). /proc counts only in 10 ms ticks."""
    return time.clock_gettime(~pid << 3 | 2)


class Node:
    def __init__(self, directory: Path, number: int) -> None:
        self.number = number
        self.data = directory / f"node{number}"
        self.ports_file = directory / f"ports{number}.json"
        self._log = directory / f"node{number}.log"
        self._process: subprocess.Popen[bytes] | None = None
        # A node keeps the ports of its first start, so that the others find it again.
        ports = json.loads(self.ports_file.read_text()) if self.ports_file.exists() else {}
        self._reservations = [reserve_port(ports.get(name, 0)) for name in ("rpc", "http")]
        self.rpc, self.http = (f"127.0.0.1:{s.getsockname()[1]}" for s in self._reservations)

    @property
    def id(self) -> int:
        return int(json.loads(self.ports_file.read_text())["node"])

    @property
    def pid(self) -> int:
        """Raises unless the process is running."""
        if self._process is None:
            raise RuntimeError(f"{self.data.name} is not running")
        if self._process.poll() is not None:
            lines = self._log.read_text(errors="replace").splitlines()[-10:]
            problems = [line for line in lines if "level=info" not in line]
            raise RuntimeError(f"{self.data.name} exited with status {self._process.returncode}: "
                               f"{' '.join(problems[-2:])}")
        return self._process.pid

    def start(self, command: Sequence[str], environment: dict[str, str]) -> None:
        arguments = ["--data", str(self.data), "--listen", self.rpc, "--http", self.http]
        if not self.ports_file.exists():
            arguments += ["--ports-file", str(self.ports_file)]
        with self._log.open("ab") as log:
            self._process = subprocess.Popen([*command, *arguments], stdout=log, stderr=log,
                                             env=environment)
        wait_until(f"{self.data.name} is registered",
                   lambda: self.pid and self.ports_file.exists(), every=0.02)

    def kill(self) -> None:
        if self._process is not None:
            self._process.kill()
            self._process.wait()
            self._process = None

    def close(self) -> None:
        self.kill()
        for reservation in self._reservations:
            reservation.close()

    def call(self, method: str, target: str, body: bytes | None = None) -> Response:
        """Raises OSError unless the status is 2xx, and RuntimeError if the node has exited."""
        pid = self.pid
        connection = http.client.HTTPConnection(self.http, timeout=70)
        try:
            connection.request(method, target, body, {"Content-Type": "application/json"})
            response = connection.getresponse()
            content = response.read()
        except http.client.HTTPException as error:
            raise OSError(f"{method} {target} at process {pid}: {error!r}") from error
        finally:
            connection.close()
        if response.status >= 300:
            raise OSError(f"{method} {target}: {response.status} {content[:300]!r}")
        return Response(response.headers, content)

    def admin(self, path: str, method: str = "GET", body: object = None) -> Any:
        target = f"/v1/admin/{path}{'&' if '?' in path else '?'}timeout=30s"
        content = None if body is None else json.dumps(body).encode()
        return json.loads(self.call(method, target, content).body)

    def cpu_seconds(self) -> float:
        return process_cpu_seconds(self.pid)

    def peak_rss_mib(self) -> float:
        status = Path(f"/proc/{self.pid}/status").read_text()
        return int(status.split("VmHWM:")[1].split()[0]) / 1024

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
