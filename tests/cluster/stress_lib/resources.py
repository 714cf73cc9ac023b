"""Checks that a store takes no more memory and table space than it needs."""
import shutil
import time
from pathlib import Path

from harness import expect
from stress_lib import data, operations
from table_files import allowed_table_bytes, table_bytes

_RECLAIM_S = 60


def check_memory(store):
    """Only mimalloc returns freed memory reliably enough for a limit on the peak."""
    for node in store.members if store.shape.memory else ():
        peak = node.peak_memory()
        limit = int(store.shape.memory.removesuffix("MiB")) * data.MIB
        if peak is not None:
            expect(peak <= limit,
                   f"node {node.number} took {peak / data.MIB:.0f} MiB of {store.shape.memory}")


def _incompressible_bytes(model):
    return sum(len(value) for key, value in model.values.items()
               if key not in model.expiries and data.is_incompressible(value))


def draw_space(planner):
    return {} if planner.take("space", 1) else None


def space(life, rng):
    """It rarely has to wait the whole minute, because the model bounds the compacted size."""
    with life.undisturbed_by_reads(rng):
        _await_space(life, rng)


def _await_space(life, rng):
    store = life.store
    for kept in Path(store.folder).glob("*/damaged"):  # an operator deletes what a recovery keeps
        shutil.rmtree(kept)
    store.run("snapshot", "release", "--all")  # such as those whose answer was lost
    store.await_health()
    copies = [len(shard["replicas"]) for shard in store.admin("shards")["shards"]]
    at_least = _incompressible_bytes(life.model) * min(copies)

    def held():
        return sum(table_bytes(node) for node in store.members)
    deadline = time.monotonic() + _RECLAIM_S
    while (before := held()) > allowed_table_bytes(at_least, sum(copies)):
        if time.monotonic() > deadline:
            operations.compact(life, rng)
            after = held()
            expect(before <= allowed_table_bytes(after, sum(copies)),
                   f"the tables took {before} bytes for a minute, and {after} once compacted")
            break
        time.sleep(0.2)
