"""A build under measurement, with its filled cluster and its temporary ones."""
import contextlib
import json
import os
import shlex
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any, NamedTuple, TypeVar, cast

from . import harness, intervals, records, wrk
from .cluster import Cluster
from .peer import Peer
from .report import CURRENT, Figure

Servers = TypeVar("Servers", bound=Cluster | Peer)


@dataclass(frozen=True)
class Sizes:
    keys: int = 5_000_000
    value_bytes: int = 256
    rounds: int = 3
    seconds: int = 3  # of a load whose rate is measured
    warm_up_s: float = 1
    control_s: int = 3  # of each control interval of a rebalance
    rate: int | None = None  # offered during a rebalance; by default half of the peak
    sustained_s: int = 600
    rebalance_keys: int = 60_000
    native_keys: int = 50_000
    shard_counts: tuple[int, int, int, int] = (1, 16, 64, 256)
    move_mib: int = 256
    large_shard_mib: int = 2048
    large_import_keys: int = 4_000_000
    restarts: int = 3
    queue_jobs: int = 80_000
    overload_s: int = 20
    imported_keys: int = 200_000
    memory_phase_s: int = 8
    range_mb: int = 100
    large_values: int = 1024
    removed_keys: int = 150_000
    bulk_keys: int = 400_000
    overwritten_mib: int = 190
    overwrite_wait_s: int = 60
    space_keys: int = 150_000
    space_shards: int = 4  # so few that each flushes its keys to tables
    space_wait_s: int = 30
    shards: int = 64
    idle_shards: int = 1024
    idle_s: int = 10
    many_shards: int = 4096
    calm_s: int = 30  # until leaders are spread and shards sleep
    kills: int = 10
    tenfold_s: float = 60
    idle_connections: tuple[int, ...] = (5000, 10_000)
    far_settle_s: int = 32  # Old round trips count for 12 s, and an idle planner looks every 10 s.
    far_phase_s: int = 5
    watchers: int = 10_000
    capacity_period_s: float = 5


TINY = Sizes(keys=20_000, rounds=1, seconds=1, overload_s=1, imported_keys=2000, memory_phase_s=1,
             large_values=16, removed_keys=2000, space_keys=20_000, space_shards=1, space_wait_s=2,
             shards=8, idle_shards=128, idle_s=1, many_shards=128, warm_up_s=0.2, control_s=1,
             rebalance_keys=2000, native_keys=500, shard_counts=(1, 2, 4, 8), move_mib=4,
             sustained_s=2, bulk_keys=4000, overwritten_mib=1, overwrite_wait_s=1, calm_s=1,
             kills=1, tenfold_s=2, idle_connections=(50,), far_settle_s=1, far_phase_s=1,
             large_shard_mib=4, large_import_keys=5000, restarts=1, queue_jobs=2000, watchers=100,
             range_mb=1, capacity_period_s=0.2)


class Build(NamedTuple):
    directory: Path
    environment: Sequence[str] = ()  # NAME=VALUE, for decreed
    flags: Sequence[str] = ()


class Tools(NamedTuple):
    """The same for all builds."""
    slow_reads_library: Path
    load: Path
    quota: Path


class Subject:
    def __init__(self, name: str, build: Build, directory: Path, sizes: Sizes, tools: Tools,
                 memory: str | None) -> None:
        self.name = name
        self.build = build.directory
        self.directory = directory
        self.tools = tools
        self.sizes = sizes
        self.latest: dict[str, float] = {}  # the last value of each figure
        self.history: dict[str, list[float]] = {}  # all its values
        self.shared: dict[str, float] = {}  # between the builds, until the row ends
        usage = subprocess.check_output([self.build / "decreed", "--help"])
        self.has_memory_flag = b"--memory" in usage
        self.memory = memory if self.has_memory_flag else None
        self._build = build
        self._row = contextlib.ExitStack()
        self._kept: dict[str, Cluster | Peer] = {}
        self._filled: Cluster | None = None

    @property
    def is_running(self) -> bool:
        return self._filled is not None

    @property
    def cluster(self) -> Cluster:
        """The filled cluster."""
        assert self._filled
        return self._filled

    def decreed(self, memory: str | None = None) -> list[str]:
        memory = memory or self.memory
        return ["env", *self._build.environment, str(self.build / "decreed"), *self._build.flags,
                *(["--memory", memory] if memory else [])]

    def cpu_seconds(self) -> float:
        """Of all servers that are running."""
        return sum(one.cpu_seconds() for one in (self._filled, *self._kept.values()) if one)

    def start(self, memory: str | None = None) -> Iterator[Figure]:
        """Starts the filled cluster. The first run creates and fills it."""
        self.stop()
        keys, value_bytes = self.sizes.keys, self.sizes.value_bytes
        usual = self.sizes.shards == (TINY if keys == TINY.keys else Sizes()).shards
        directory = self.directory / (self.name if usual else f"{self.name}-{self.sizes.shards}")
        marker = directory / f"filled-{keys}{'' if value_bytes == 256 else f'x{value_bytes}'}"
        if directory.exists() and not (marker.exists() and
                                       len(list(directory.glob("ports*.json"))) >= 3):
            raise RuntimeError(f"{directory} is not a three-node cluster with {keys} values of "
                               f"{value_bytes} bytes; remove it")
        directory.mkdir(exist_ok=True)
        # The daily comparison of replicas waits for moves, so it would slow only calm intervals.
        command = ["env", "DECREE_COMPARE_EVERY_S=0", *self.decreed(memory)]
        self._filled = Cluster(directory, command, self.tools.slow_reads_library)
        if marker.exists():
            self.cluster.start_existing()
        else:
            self.cluster.add_node("--shards", str(self.sizes.shards))
            # Copying the tables afterwards is much cheaper than replicating each record.
            seconds = self.fill_keys(self.cluster, keys, value_bytes)
            yield Figure("fill: records/s into one node", keys / seconds)
            started = time.monotonic()
            self.cluster.grow_to(3, timeout_s=3600)
            marker.touch()
            yield Figure("fill: s to replicate", time.monotonic() - started)
            yield Figure("fill: peak RSS, MiB", self.cluster.peak_rss_mib())
        self.cluster.wait_until_settled()

    def stop(self) -> None:
        if self._filled:
            self._filled.close()
        self._filled = None

    def cli(self, cluster: Cluster, *arguments: str) -> list[str]:
        return [str(self.build / "decree"), "--endpoints", cluster.entry.rpc, *arguments]

    def command(self, cluster: Cluster, *arguments: str) -> str:
        """Runs `decree` against the cluster, and returns its output."""
        done = subprocess.run(self.cli(cluster, *arguments), capture_output=True, text=True)
        if done.returncode != 0:
            raise RuntimeError(f"decree {shlex.join(arguments)} failed: "
                               f"{done.stderr[-300:].strip()}")
        return done.stdout

    def run(self, program: str, *arguments: str, timeout_s: int = 1200) -> str:
        """The output of a program of the build that brings its own store or cluster."""
        if not (self.build / program).exists():
            raise RuntimeError(f"this build has no {program}")
        environment = {k: v for k, v in os.environ.items() if k != "DECREE_ENDPOINTS"}
        with self.scratch() as directory:
            done = subprocess.run([self.build / program, *arguments], capture_output=True,
                                  text=True, env=environment | {"TMPDIR": str(directory)},
                                  timeout=timeout_s)
        if done.returncode != 0:
            raise RuntimeError(f"{program} exited with status {done.returncode}: "
                               f"{done.stderr[-300:].strip()}")
        return done.stdout

    def bench(self, *arguments: str) -> Any:
        """The report of `decree bench` on a cluster of its own."""
        with self.scratch() as directory:
            decreed = directory / "decreed"
            decreed.write_text(f'#!/bin/sh\nexec {shlex.join(self.decreed())} "$@"\n')
            decreed.chmod(0o755)
            return json.loads(self.run("decree", "-o", "json", "bench", *arguments,
                                       "--decreed", str(decreed)))

    def fill(self, cluster: Cluster, chunks: Iterable[bytes], in_flight: int = 2048) -> float:
        """Imports as fast as possible, and returns the seconds that it took."""
        return records.run_import(self.cli(cluster, "--timeout", "60s", "import", "--in-flight",
                                           str(in_flight), "-"), chunks)

    def fill_keys(self, cluster: Cluster, keys: int, value_bytes: int = 256,
                  in_flight: int = 2048) -> float:
        """Imports the keys that the loads use."""
        return self.fill(cluster, records.tsv(range(keys), value_bytes), in_flight)

    def load(self, kind: str, seconds: int, connections: int = 64, keys: int | None = None,
             address: str | None = None) -> wrk.Load:
        """Starts a load, by default on the filled cluster and over all its keys."""
        return wrk.Load(address or self.cluster.entry.http, kind, connections, seconds,
                        keys or self.sizes.keys, self.sizes.value_bytes)

    def start_load(self, cluster: Cluster, keys: int, value_bytes: int, put_percent: int, *,
                   rate: int | None = None, in_flight: int = 64,
                   http: bool = False) -> intervals.Load:
        """Through the native client, or over HTTP at the nodes that exist now."""
        ports = ",".join(str(node.port(http)) for node in cluster.nodes)
        workload = intervals.Workload("http" if http else "decree", ports, keys, value_bytes,
                                      put_percent)
        return intervals.Load(self.tools.load, workload, rate=rate, in_flight=in_flight)

    def keep(self, name: str,
             start: Callable[[], contextlib.AbstractContextManager[Servers]]) -> Servers:
        """Servers that start at their first use and run until the row ends."""
        if name not in self._kept:
            self._kept[name] = self._row.enter_context(start())
        return cast(Servers, self._kept[name])

    def row_directory(self) -> Path:
        """A new directory that is deleted when the row ends."""
        return self._row.enter_context(self.scratch())

    def end_row(self) -> None:
        self._kept.clear()
        self._row.close()

    def small_cluster(self, keys: int = 0, value_bytes: int = 1, shards: int | None = None,
                      flags: Sequence[str] = ()) -> Cluster:
        """Three nodes with the balancer off, for all rounds of the row."""
        cluster: Cluster = self.keep(
            f"{keys} keys, {value_bytes} bytes, {shards} shards",
            lambda: self.settled_cluster(shards, balancer=False, flags=flags, keys=keys,
                                         value_bytes=value_bytes, in_flight=256))
        return cluster

    @contextlib.contextmanager
    def scratch(self) -> Iterator[Path]:
        """A temporary directory on the disk that is being measured."""
        with tempfile.TemporaryDirectory(prefix="scratch-", dir=self.directory) as directory:
            yield Path(directory)

    @contextlib.contextmanager
    def temporary_cluster(self, shards: int | str, wrapper: Sequence[str] = (),
                          flags: Sequence[str] = ()) -> Iterator[Cluster]:
        """One node at first. `wrapper` is a command that executes decreed."""
        with self.scratch() as directory, contextlib.closing(
                Cluster(directory, [*wrapper, *self.decreed(), *flags])) as cluster:
            cluster.add_node("--shards", str(shards))
            yield cluster

    @contextlib.contextmanager
    def settled_cluster(self, shards: int | str | None = None, nodes: int = 3, *,
                        balancer: bool = True, flags: Sequence[str] = (), keys: int = 0,
                        value_bytes: int = 256, in_flight: int = 2048) -> Iterator[Cluster]:
        """A temporary cluster, by default with --shards. Its keys are imported last."""
        with self.temporary_cluster(shards or self.sizes.shards, flags=flags) as cluster:
            cluster.grow_to(nodes)
            if not balancer:
                cluster.set_balancer(False)
            if keys:
                self.fill_keys(cluster, keys, value_bytes, in_flight)
            yield cluster

    def harness_cluster(self) -> Any:
        """No nodes yet. For rows that count failed requests, at which a `Node` would raise."""
        folder = tempfile.mkdtemp(prefix="scratch-", dir=self.directory)
        return harness.Cluster(self.build, folder, self.decreed())


def standalone(build: str, flags: Sequence[str] = ()) -> Subject:
    """For the commands that run a few rows outside large.py, in the temporary directory."""
    return Subject(CURRENT, Build(Path(build).absolute(), flags=flags), Path(tempfile.gettempdir()),
                   Sizes(), Tools(Path(), Path(), Path()), None)


Step = Callable[[Subject], Iterator[Figure]]
