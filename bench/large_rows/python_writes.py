"""Row python-writes: the Python package writes to one tag, a fifth as often as there are --keys.

64 tasks share a client, and alternate puts and adds. After each twentieth of the writes, the row
reads how many bytes of responses the three nodes remember.
"""
import asyncio
import sys
import time
from collections.abc import Iterator
from pathlib import Path

from .cluster import Cluster
from .report import Figure, at_most
from .subject import Subject

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "client/python"))
import decree  # noqa: E402  (it needs the path above)

_TASKS = 64
_PARTS = 20


async def _write(db: decree.AsyncClient, numbers: Iterator[int]) -> int:
    """Returns how many writes failed."""
    failed = 0
    for number in numbers:
        try:
            await (db.add("{tag}/count") if number % 2 else db.put(f"{{tag}}/{number % 1000}", "v"))
        except decree.Error:
            failed += 1
    return failed


async def _measure(cluster: Cluster, writes: int) -> list[Figure]:
    began, cpu_s, failed, remembered = time.monotonic(), time.process_time(), 0, []
    async with decree.AsyncClient([node.http for node in cluster.nodes]) as db:
        for part in range(_PARTS):
            numbers = iter(range(writes * part // _PARTS, writes * (part + 1) // _PARTS))
            failed += sum(await asyncio.gather(*(_write(db, numbers) for _ in range(_TASKS))))
            remembered.append(cluster.metric("decree_session_bytes") +
                              cluster.metric("decree_idempotency_bytes"))
        counted = await db.add("{tag}/count", 0)
    early, late = max(remembered[:_PARTS // 4]), max(remembered[-_PARTS // 4:])
    return [Figure("python: writes/s", writes / (time.monotonic() - began)),
            Figure("python: CPU per write, us", (time.process_time() - cpu_s) / writes * 1e6),
            Figure("python: failed writes", failed, at_most(0)),
            Figure("python: adds lost or repeated", abs(counted - writes // 2), at_most(0)),
            Figure("python: most bytes remembered", max(remembered)),
            # Responses that were never released would make this 4.
            Figure("python: remembered, last / first quarter", late / max(early, 1), at_most(1.5))]


def measure(subject: Subject) -> Iterator[Figure]:
    yield from asyncio.run(_measure(subject.small_cluster(), subject.sizes.keys // 5))
