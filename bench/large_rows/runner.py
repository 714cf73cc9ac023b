"""The list of rows, and the order in which builds take turns with them."""
import time
from collections.abc import Iterator
from typing import NamedTuple

from . import embedded, expiry, idle, memory, overload, rates, restart, scale, space, tombstones
from .report import Figure, Report, number
from .subject import Step, Subject


class Row(NamedTuple):
    steps: tuple[Step, ...]
    filled: bool = False  # needs the filled cluster to be running
    max_rounds: int | None = 1  # None: as many as --rounds


# Rows that disturb the filled cluster come after those that are sensitive to it.
ROWS = {
    "get": Row((rates.get, rates.slow_get), filled=True, max_rounds=None),
    "scan": Row((rates.scan, rates.slow_scan), filled=True, max_rounds=None),
    "put": Row((rates.hot_put, rates.put, rates.slow_put), filled=True, max_rounds=None),
    "overload": Row((overload.measure,), filled=True),
    "import": Row((rates.import_existing,), filled=True, max_rounds=2),
    "restart": Row((restart.measure,), filled=True, max_rounds=2),
    "scale": Row((scale.measure,), filled=True),
    "memory": Row((memory.measure,)),
    "deletes": Row((tombstones.measure,)),
    "expiry": Row((expiry.in_one_shard, expiry.in_all_shards)),
    "space": Row((space.measure,)),
    "embedded": Row((embedded.measure,)),
    "idle": Row((idle.idle_cpu,)),
    "shards": Row((idle.many_shards,)),
}
DEFAULT_ROWS = [name for name in ROWS if name != "scale"]


def _start_and_warm_up(subject: Subject) -> Iterator[Figure]:
    if not subject.is_running:
        yield from subject.start()
        subject.load("get", subject.sizes.seconds).wait()


class Runner:
    def __init__(self, subjects: list[Subject], report: Report) -> None:
        self._subjects = subjects
        self._report = report
        self._started = time.monotonic()

    def run(self, name: str, row: Row, rounds: int) -> None:
        """A build that fails drops out of this row only."""
        remaining = list(self._subjects)
        if row.filled:
            remaining = [s for s in remaining if self._run_step(name, _start_and_warm_up, s)]
        else:
            self.stop()
        for _ in range(min(rounds, row.max_rounds or rounds)):
            for step in row.steps:
                remaining = [s for s in remaining if self._run_step(name, step, s)]
            remaining.reverse()  # cancels a drift in the machine's speed

    def stop(self) -> None:
        for subject in self._subjects:
            subject.stop()

    def _run_step(self, row: str, step: Step, subject: Subject) -> bool:
        self._wait_until_quiet()
        try:
            for figure in step(subject):
                subject.latest[figure.name] = figure.value
                self._report.add(subject.name, figure)
                self._print(subject, f"{figure.name} = {number(figure.value)}")
        except Exception as error:  # The remaining rows are worth running whatever went wrong.
            reason = str(error) if isinstance(error, (RuntimeError, OSError)) else repr(error)
            self._report.fail(subject.name, row, reason)
            self._print(subject, f"{row} FAILED: {reason}")
            subject.stop()  # It may have a dead node or a slow disk; the next row restarts it.
            return False
        return True

    def _wait_until_quiet(self) -> None:
        """Gives compactions from the previous load up to three seconds to finish."""
        clusters = [subject.cluster for subject in self._subjects if subject.is_running]
        try:
            for _ in range(15):
                before = sum(cluster.cpu_seconds() for cluster in clusters)
                time.sleep(0.2)
                if sum(cluster.cpu_seconds() for cluster in clusters) - before < 0.05:
                    return
        except (RuntimeError, OSError):  # A node has exited, which its build's next step reports.
            pass

    def _print(self, subject: Subject, text: str) -> None:
        print(f"{time.monotonic() - self._started:5.0f} s  {subject.name}  {text}", flush=True)
