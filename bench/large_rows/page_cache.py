"""Keeps a cluster's tables in the page cache, which some machines evict when it is idle."""
import contextlib
import mmap
import os
from collections.abc import Iterator
from pathlib import Path

from .cluster import Cluster

_MAP_LOCKED = 0x2000


def _lock(path: Path) -> mmap.mmap:
    with path.open("rb") as file:
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_WILLNEED)
        return mmap.mmap(file.fileno(), 0, mmap.MAP_SHARED | _MAP_LOCKED, mmap.PROT_READ)


@contextlib.contextmanager
def locked_tables(cluster: Cluster) -> Iterator[None]:
    """Those that exist now, unless they exceed half of the RAM or `ulimit -l`."""
    tables = [path for node in cluster.nodes for path in node.data.glob("rows/*/*.sst")]
    room = os.sysconf("SC_PHYS_PAGES") * mmap.PAGESIZE // 2
    with contextlib.ExitStack() as stack:
        if sum(sum(node.table_bytes().values()) for node in cluster.nodes) <= room:
            for path in tables:
                with contextlib.suppress(OSError, ValueError):  # compacted meanwhile, or empty
                    stack.enter_context(_lock(path))
        yield
