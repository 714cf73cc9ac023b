"""A CPU quota for each node, which stands in for a machine of its own."""
import contextlib
import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path

Limit = Callable[[float, list[int]], None]  # these processes share so many cores


@contextlib.contextmanager
def cpu_limits(program: Path) -> Iterator[Limit]:
    """`program` is decree-bench-quota. The limited processes must end inside the `with` block."""
    with contextlib.ExitStack() as stack:
        def limit(cores: float, pids: list[int]) -> None:
            # In a session of its own, it outlives Ctrl-C and still removes its cgroup.
            quota = stack.enter_context(subprocess.Popen(
                [program, str(cores), *map(str, pids)], stdin=subprocess.PIPE,
                stdout=subprocess.PIPE, start_new_session=True))
            assert quota.stdout
            if not quota.stdout.readline():
                raise RuntimeError(f"{program.name} exited with status {quota.wait()}")
        yield limit
