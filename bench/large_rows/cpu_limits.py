"""A cgroup with a CPU quota for each node, which stands in for a machine of its own."""
import contextlib
import tempfile
from collections.abc import Callable, Iterator
from pathlib import Path

from .node import wait_until

_PERIOD_US = 20_000

Limit = Callable[[float, list[int]], None]  # these processes share so many cores


def _remove(group: Path) -> None:
    wait_until(f"{group} is empty", lambda: not (group / "cgroup.procs").read_text())
    group.rmdir()


def _disable_cpu(control: Path) -> None:
    with contextlib.suppress(OSError):  # The kernel refuses if another group passes it on by now.
        control.write_text("-cpu")


@contextlib.contextmanager
def cpu_limits() -> Iterator[Limit]:
    """Needs root. The limited processes must end inside the `with` block."""
    root = Path("/sys/fs/cgroup")
    v2 = (root / "cgroup.controllers").exists()
    with contextlib.ExitStack() as stack:
        control = root / "cgroup.subtree_control"
        if v2 and "cpu" not in control.read_text().split():
            control.write_text("+cpu")
            stack.callback(_disable_cpu, control)

        def limit(cores: float, pids: list[int]) -> None:
            group = Path(tempfile.mkdtemp(prefix="decree-", dir=root if v2 else root / "cpu"))
            stack.callback(_remove, group)
            quota_us = round(cores * _PERIOD_US)
            if v2:
                (group / "cpu.max").write_text(f"{quota_us} {_PERIOD_US}")
            else:
                (group / "cpu.cfs_period_us").write_text(str(_PERIOD_US))
                (group / "cpu.cfs_quota_us").write_text(str(quota_us))
            for pid in pids:
                (group / "cgroup.procs").write_text(str(pid))
        yield limit
