"""A build under measurement, with its filled cluster and its temporary ones."""
import contextlib
import subprocess
import tempfile
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

from . import records, wrk
from .cluster import Cluster
from .report import Figure


@dataclass(frozen=True)
class Sizes:
    keys: int = 5_000_000
    value_bytes: int = 256
    rounds: int = 3
    seconds: int = 3  # of a load whose rate is measured
    overload_s: int = 20
    imported_keys: int = 200_000
    memory_phase_s: int = 8
    large_values: int = 1024
    removed_keys: int = 150_000
    space_keys: int = 150_000
    space_shards: int = 4  # so few that each flushes its keys to tables
    space_wait_s: int = 30
    shards: int = 64
    idle_shards: int = 1024
    idle_s: int = 10
    many_shards: int = 4096


TINY = Sizes(keys=20_000, rounds=1, seconds=1, overload_s=1, imported_keys=2000, memory_phase_s=1,
             large_values=16, removed_keys=2000, space_keys=20_000, space_shards=1, space_wait_s=2,
             shards=8, idle_shards=128, idle_s=1, many_shards=128)


class Subject:
    def __init__(self, name: str, build: Path, directory: Path, sizes: Sizes,
                 slow_reads_library: Path, memory: str | None) -> None:
        self.name = name
        self.build = build
        self.sizes = sizes
        self.latest: dict[str, float] = {}  # the last value of each figure
        self.has_memory_flag = b"--memory" in subprocess.check_output([build / "decreed", "--help"])
        self.memory = memory if self.has_memory_flag else None
        self._directory = directory
        self._library = slow_reads_library
        self._filled: Cluster | None = None

    @property
    def is_running(self) -> bool:
        return self._filled is not None

    @property
    def cluster(self) -> Cluster:
        """The filled cluster."""
        assert self._filled
        return self._filled

    def _decreed(self, memory: str | None) -> list[str]:
        return [str(self.build / "decreed"), *(["--memory", memory] if memory else [])]

    def start(self, memory: str | None = None) -> Iterator[Figure]:
        """Starts the filled cluster. The first run creates and fills it."""
        self.stop()
        keys, value_bytes = self.sizes.keys, self.sizes.value_bytes
        directory = self._directory / self.name
        marker = directory / f"filled-{keys}{'' if value_bytes == 256 else f'x{value_bytes}'}"
        if directory.exists() and not (marker.exists() and
                                       len(list(directory.glob("ports*.json"))) == 3):
            raise RuntimeError(f"{directory} is not a three-node cluster with {keys} values of "
                               f"{value_bytes} bytes; remove it")
        directory.mkdir(exist_ok=True)
        self._filled = Cluster(directory, self._decreed(memory or self.memory), self._library)
        if marker.exists():
            self.cluster.start_existing()
        else:
            self.cluster.add_node("--shards", str(self.sizes.shards))
            self.cluster.grow_to_three()
            seconds = self.fill(self.cluster, records.tsv(range(keys), value_bytes))
            marker.touch()
            yield Figure("fill: records/s", keys / seconds)
            yield Figure("fill: peak RSS, MiB", self.cluster.peak_rss_mib())
        self.cluster.wait_until_settled()

    def stop(self) -> None:
        if self._filled:
            self._filled.close()
        self._filled = None

    def cli(self, cluster: Cluster, *arguments: str) -> list[str]:
        return [str(self.build / "decree"), "--endpoints", cluster.entry.rpc, *arguments]

    def fill(self, cluster: Cluster, chunks: Iterable[bytes], in_flight: int = 2048) -> float:
        """Imports as fast as possible, and returns the seconds that it took."""
        return records.run_import(self.cli(cluster, "--timeout", "60s", "import", "--in-flight",
                                           str(in_flight), "-"), chunks)

    def load(self, kind: str, seconds: int, connections: int = 64,
             keys: int | None = None) -> wrk.Load:
        """Starts a load on the filled cluster, by default over all its keys."""
        return wrk.Load(self.cluster.entry.http, kind, connections, seconds,
                        keys or self.sizes.keys, self.sizes.value_bytes)

    @contextlib.contextmanager
    def scratch(self) -> Iterator[Path]:
        """A temporary directory on the disk that is being measured."""
        with tempfile.TemporaryDirectory(prefix="scratch-", dir=self._directory) as directory:
            yield Path(directory)

    @contextlib.contextmanager
    def temporary_cluster(self, shards: int, wrapper: Sequence[str] = ()) -> Iterator[Cluster]:
        """One node at first. `wrapper` is a command that executes decreed."""
        with self.scratch() as directory, contextlib.closing(
                Cluster(directory, [*wrapper, *self._decreed(self.memory)])) as cluster:
            cluster.add_node("--shards", str(shards))
            yield cluster


Step = Callable[[Subject], Iterator[Figure]]
