"""The list of rows, and the order in which builds take turns with them."""
import functools
import time
from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

from . import (auto_shards, bulk, bulk_options, busy_watch, capacity, contention, defaults, dips,
               distance, embedded, expiry, failover, floor, harness, http_rates, idle, large_shard,
               memory, move, native, overload, peers, placement, python_writes, range_commit,
               ranges, rates, read_cost, read_leases, rebalance, reclaim, request_cpu, restart,
               restore, scale_out, small, snapshots, space, split, tail, tenfold, tombstones, watch,
               weak_node)
from .rebalance import Scenario
from .report import Figure, Report, number
from .subject import Step, Subject

_EXPECTED_ERRORS = (RuntimeError, OSError, harness.Failure)


class PeerStep(NamedTuple):
    """Measures another system once per round. All builds find its figures in `shared`."""
    system: str
    step: Step


class Row(NamedTuple):
    steps: tuple[Step | PeerStep, ...]
    filled: bool = False  # needs the filled cluster to be running
    max_rounds: int | None = 1  # None: as many as --rounds
    first: tuple[Step, ...] = ()  # before the rounds
    last: tuple[Step, ...] = ()
    quiet_s: int = 3  # how long a step waits at most for the compactions of the previous one
    default: bool = True  # runs without --rows

    @property
    def peers(self) -> set[str]:
        return {step.system for step in self.steps if isinstance(step, PeerStep)}


def _beside(system: str, pairs: Iterable[tuple[Step, Step]]) -> tuple[Step | PeerStep, ...]:
    steps: list[Step | PeerStep] = []
    for theirs, ours in pairs:
        steps += [PeerStep(system, theirs), ours]
    return tuple(steps)


def _beside_etcd(comparisons: Sequence[http_rates.Comparison]) -> tuple[Step | PeerStep, ...]:
    return _beside("etcd", [(one.measure_etcd, one.measure) for one in comparisons])


def _moves(scenario: Scenario, valkey: bool = False, default: bool = True) -> Row:
    return Row((scenario.measure, *[PeerStep("valkey", scenario.measure_valkey)] * valkey),
               filled=not scenario.small_value_bytes, max_rounds=None, default=default,
               first=() if scenario.rate or scenario.in_flight else (scenario.find_peak,))


# Rows that disturb the filled cluster come after those that are sensitive to it.
ROWS = {
    "get": Row(rates.GETS, filled=True, max_rounds=None),
    "scan": Row(rates.SCANS, filled=True, max_rounds=None),
    "cpu-hot": Row((request_cpu.hot_get,), filled=True, max_rounds=None,
                   first=(request_cpu.warm_up,), default=False),
    "cpu": Row(tuple(functools.partial(request_cpu.uniform, kind)
                     for kind in ("get", "scan", "put", "mixed")),
               filled=True, max_rounds=None, default=False),
    "http": Row(_beside_etcd(http_rates.FILLED), filled=True, max_rounds=None),
    "floor": Row(_beside("floor", [(case.measure_floor, case.measure) for case in floor.CASES]),
                 filled=True, max_rounds=None),
    "latency": Row((native.single_put_filled,), filled=True, max_rounds=None),
    "put": Row(rates.PUTS, filled=True, max_rounds=None),
    "range": Row((ranges.measure,), filled=True, max_rounds=None, default=False),
    "range-commit": Row((range_commit.measure,), max_rounds=None, default=False),
    "read-bytes": Row((read_cost.bytes_read,), default=False),
    "seek": Row((read_cost.seek,), default=False),
    "wrk": Row((rates.beside_wrk,), filled=True, max_rounds=None, default=False),
    "overload": Row((overload.measure,), filled=True),
    "import": Row((rates.import_existing,), filled=True, max_rounds=2),
    "restart": Row((restart.measure,), filled=True, max_rounds=2),
    "scale": _moves(Scenario("scale", http=False), default=False),
    "tail": _moves(Scenario("tail", http=True, rate=1000)),
    "tail-half": _moves(Scenario("tail at half peak", http=True)),
    "tail-idle": Row((rebalance.move_without_load,), filled=True, max_rounds=None),
    "saturated": _moves(Scenario("saturated", http=True, in_flight=64), valkey=True, default=False),
    "tail-backup": Row((tail.backup,), filled=True, max_rounds=None),
    "tail-compact": Row((tail.compact,), filled=True, max_rounds=None),
    "sustained": Row((tail.sustained_puts,), filled=True, max_rounds=None, default=False),
    "memory": Row((memory.measure,)),
    "defaults": Row(defaults.STEPS, max_rounds=None, last=(defaults.count_shards,), default=False),
    "http-small": Row(_beside_etcd(http_rates.SMALL), max_rounds=None),
    "http-txn": Row(_beside_etcd(http_rates.TRANSFERS), max_rounds=None),
    "counter": Row((contention.shared_counter,), max_rounds=None),
    "backup-128": Row((functools.partial(contention.backup_pause, 128, 300),), max_rounds=None),
    "backup-1024": Row((functools.partial(contention.backup_pause, 1024, 1000),), max_rounds=None),
    "native-put": Row((PeerStep("valkey", native.valkey_put), native.put, native.single_put),
                      max_rounds=None),
    "native-get": Row((native.get,), max_rounds=None),
    "spread": Row(tuple(functools.partial(native.put_in_shards, index) for index in range(4)),
                  max_rounds=None, last=(native.shard_spread,)),
    "large-values": Row((native.large_put,), max_rounds=None, first=(native.fill_large,),
                        quiet_s=15),
    "rebalance": _moves(Scenario("rebalance", False, small_value_bytes=1024), valkey=True),
    "rebalance-http": _moves(Scenario("HTTP rebalance", True, in_flight=8, small_value_bytes=1024)),
    "tail-small": _moves(Scenario("tail with few keys", True, rate=1000, small_value_bytes=256)),
    "nodes": Row((scale_out.measure,), max_rounds=None, default=False),
    "capacity": Row((capacity.HTTP.measure, PeerStep("valkey", capacity.VALKEY.measure_valkey)),
                    max_rounds=None, default=False),
    "capacity-native": Row((capacity.NATIVE.measure,), max_rounds=None, default=False),
    "capacity-weak": Row((weak_node.join,), max_rounds=None, default=False),
    "capacity-weak-layouts": Row((weak_node.layouts,), max_rounds=None, default=False),
    "capacity-auto": Row((capacity.AUTO.measure,), max_rounds=None, default=False),
    "auto-saturated": Row((auto_shards.measure,), max_rounds=None, default=False),
    "dips": Row((dips.measure,), max_rounds=None, default=False),
    "move": Row((move.measure,)),
    "deletes": Row((tombstones.measure,)),
    "queue": Row((tombstones.busy_queue,)),
    "expiry": Row((functools.partial(expiry.measure, one_shard=True), expiry.measure)),
    "expiry-1": Row((functools.partial(expiry.measure, connections=1),)),
    "bulk-alone": Row((bulk.alone,), max_rounds=None),
    "bulk": Row((bulk.all_kinds,)),
    "bulk-options": Row((bulk_options.measure,), max_rounds=None, default=False),
    "restore": Row((restore.cpu_time,), max_rounds=None, default=False),
    "restore-nodes": Row((restore.more_nodes,), max_rounds=None, default=False),
    "snapshot": Row((snapshots.beside_writes,), max_rounds=None, default=False),
    "snapshot-scan": Row((snapshots.scan,), max_rounds=None, default=False),
    "snapshot-audit": Row((snapshots.audits,), default=False),
    "snapshot-pause": Row((snapshots.pauses,), default=False),
    "prefix-delete-1": Row((functools.partial(bulk.delete, 1),)),
    "prefix-delete-64": Row((functools.partial(bulk.delete, 64),)),
    "space": Row((space.measure,)),
    "reclaim": Row((reclaim.space,), default=False),
    "snapshot-memory": Row((reclaim.snapshot_memory,), default=False),
    "compacted": Row((reclaim.compacted_bytes,), max_rounds=None, default=False),
    "overwrite-64": Row((functools.partial(space.after_overwrites, 1),)),
    "overwrite-256": Row((functools.partial(space.after_overwrites, 4),)),
    "filling-disk": Row((placement.filling_disk,), default=False),
    "slow-node": Row((placement.slow_node,), default=False),
    "steady": Row((placement.steady,), default=False),
    "python-writes": Row((python_writes.measure,), default=False),
    "embedded": Row((embedded.measure,)),
    "idle": Row((idle.idle_cpu,)),
    "shards": Row((idle.many_shards,)),
    "calm": Row((idle.calm,), default=False),
    "failover": Row((failover.measure,), default=False),
    "read-leases": Row((read_leases.failed, read_leases.slow), max_rounds=None, default=False),
    "peers": Row((peers.measure,), default=False),
    "micro": Row((small.micro,), max_rounds=None, default=False),
    "amplification": Row((functools.partial(small.measure, [small.KIB_PUTS]),), max_rounds=None,
                         default=False),
    "ycsb": Row((functools.partial(small.measure, small.OTHERS),), max_rounds=None, default=False),
    "tenfold": Row((tenfold.measure,), default=False),
    "crowds": Row((tenfold.measure_crowds,), default=False),
    "split": Row((split.measure,), default=False),
    "split-4": Row((split.measure_four,), max_rounds=None, default=False),
    "grow": Row((split.measure_growth,), max_rounds=None, default=False),
    "split-import": Row((split.measure_import,), max_rounds=None, default=False),
    **{writers.name: Row((functools.partial(large_shard.move, writers),), default=False)
       for writers in (large_shard.PACED, large_shard.SMALL, large_shard.LARGE)},
    "one-shard": Row((large_shard.import_and_restart,), max_rounds=None, default=False),
    "watch-idle": Row((PeerStep("etcd", watch.idle_etcd), watch.idle), default=False),
    "watch-fanout": Row((PeerStep("etcd", watch.fanout_etcd), watch.fanout), max_rounds=None,
                        default=False),
    "watch-shards": Row((watch.many_shards,), default=False),
    "watch-busy": Row((busy_watch.quiet_beside_busy,), max_rounds=None, default=False),
    "watch-stop": Row((watch.orderly_stop,), default=False),
    "lock": Row((contention.lock_turns,), max_rounds=None, default=False),
    "far": Row((distance.far,), max_rounds=None, default=False),
    "far-moves": Row((distance.moves,), max_rounds=None, default=False),
}
DEFAULT_ROWS = [name for name, row in ROWS.items() if row.default]


def _start_and_warm_up(subject: Subject) -> Iterator[Figure]:
    if not subject.is_running:
        yield from subject.start()
        subject.load("get", subject.sizes.seconds).wait()


class Runner:
    """The last subject is the measured build. It also runs the peers."""

    def __init__(self, subjects: list[Subject], report: Report, with_peers: bool) -> None:
        self._subjects = subjects
        self._report = report
        self._with_peers = with_peers
        self._started = time.monotonic()
        self._shared: dict[str, float] = {}
        for subject in subjects:
            subject.shared = self._shared

    def run(self, name: str, row: Row, rounds: int) -> None:
        """A build or a peer that fails drops out of this row only."""
        remaining = list(self._subjects)
        with_peers = self._with_peers

        def run_all(steps: Sequence[Step | PeerStep]) -> None:
            nonlocal remaining, with_peers
            for step in steps:
                if not isinstance(step, PeerStep):
                    remaining = [s for s in remaining if self._run_step(name, row, step, s)]
                elif with_peers and remaining:
                    with_peers = self._run_peer_step(name, row, step)

        if row.filled:
            run_all([_start_and_warm_up])
        else:
            self.stop()
        run_all(row.first)
        for _ in range(min(rounds, row.max_rounds or rounds)):
            run_all(row.steps)
            remaining.reverse()  # cancels a drift in the machine's speed
        run_all(row.last)
        self._shared.clear()
        for subject in self._subjects:
            subject.end_row()

    def stop(self) -> None:
        for subject in self._subjects:
            subject.end_row()
            subject.stop()

    def _run_step(self, name: str, row: Row, step: Step, subject: Subject) -> bool:
        if self._record(name, row, step, subject, subject.latest):
            return True
        subject.end_row()
        subject.stop()  # It may have a dead node or a slow disk; the next row restarts it.
        return False

    def _run_peer_step(self, name: str, row: Row, peer: PeerStep) -> bool:
        figures: dict[str, float] = {}
        host = self._subjects[-1]
        succeeded = self._record(f"{name} ({peer.system})", row, peer.step, host, figures)
        if not succeeded:  # No later round may be compared with the figures of an earlier one.
            for figure in self._shared.keys() & host.history.keys():
                del self._shared[figure]
        self._shared.update(figures)
        return succeeded

    def _record(self, name: str, row: Row, step: Step, subject: Subject,
                latest: dict[str, float]) -> bool:
        self._wait_until_quiet(row.quiet_s)
        try:
            for figure in step(subject):
                latest[figure.name] = figure.value
                subject.history.setdefault(figure.name, []).append(figure.value)
                self._report.add(subject.name, figure)
                self._print(subject, f"{figure.name} = {number(figure.value)}")
        except Exception as error:  # The remaining rows are worth running whatever went wrong.
            reason = str(error) if isinstance(error, _EXPECTED_ERRORS) else repr(error)
            self._report.fail(subject.name, name, reason)
            self._print(subject, f"{name} FAILED: {reason}")
            return False
        return True

    def _wait_until_quiet(self, seconds: int) -> None:
        try:
            for _ in range(5 * seconds):
                before = sum(subject.cpu_seconds() for subject in self._subjects)
                if before == 0:  # No server is running.
                    return
                time.sleep(0.2)
                if sum(subject.cpu_seconds() for subject in self._subjects) - before < 0.05:
                    return
        except (RuntimeError, OSError):  # A node has exited, which its build's next step reports.
            pass

    def _print(self, subject: Subject, text: str) -> None:
        print(f"{time.monotonic() - self._started:5.0f} s  {subject.name}  {text}", flush=True)
