"""The server processes of another system, on loopback."""
import subprocess
from collections.abc import Callable
from pathlib import Path

from . import harness
from .node import process_cpu_seconds, wait_until


class Peer:
    def __init__(self, directory: Path) -> None:
        self._directory = directory
        self._processes: dict[str, subprocess.Popen[bytes]] = {}
        self._harness = harness.Cluster("", directory)  # holds the ports

    def reserve(self, port: int = 0) -> int:
        return int(self._harness.free_port(port))

    def spawn(self, name: str, *command: str) -> None:
        """The process runs in a subdirectory of that name."""
        directory = self._directory / name
        directory.mkdir(exist_ok=True)
        with (directory / "log").open("wb") as log:
            self._processes[name] = subprocess.Popen(command, cwd=directory, stdout=log, stderr=log,
                                                     stdin=subprocess.DEVNULL)

    def wait_until(self, what: str, condition: Callable[[], object], every: float = 0.1) -> None:
        """Fails at once if a process exits."""
        def holds() -> object:
            for name, process in self._processes.items():
                if process.poll() is not None:
                    log = (self._directory / name / "log").read_text(errors="replace")
                    raise RuntimeError(f"{name} exited with status {process.returncode}: "
                                       f"{log[-300:].strip()}")
            return condition()
        wait_until(what, holds, every=every)

    def pids(self) -> list[int]:
        return [process.pid for process in self._processes.values()]

    def cpu_seconds(self) -> float:
        return sum(map(process_cpu_seconds, self.pids()))

    def kill(self) -> None:
        for process in self._processes.values():
            process.kill()
        while self._processes:
            self._processes.popitem()[1].wait()

    def close(self) -> None:
        self.kill()
        self._harness.close()
