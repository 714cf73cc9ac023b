"""Stops and starts a node that may exit because of damage, and does an operator's work on it."""
import os
import shutil
import signal
from pathlib import Path

from harness import expect, wait_until
from stress_lib import operations
from stress_lib.store import DEADLINE_S

_RETIRED = ("failed", "missing")  # a disk that a start has skipped counts as missing


def stop(store, node, kill):
    """It stays excused until `start`."""
    store.stopped.add(node)
    if node.alive():
        node.process.send_signal(signal.SIGKILL if kill else signal.SIGTERM)
        if node.ended(DEADLINE_S) == (-signal.SIGKILL if kill else 0):
            return
    store.expect_excused_exit(node)


def start(store, node):
    store.spawn(node)
    wait_until(f"node {node.number} serves or exits", seconds=DEADLINE_S, every=0.02,
               condition=lambda: not node.alive() or os.path.exists(node.ports_path))
    store.stopped.discard(node)
    store.expect_running()


def _empty(directory):
    shutil.rmtree(directory)
    os.mkdir(directory)


def _replace_node(store, node):
    """The steps of docs/operations.md for a node that has lost its last disk."""
    old_id = node.id
    store.stopped.add(node)
    _empty(node.folder)
    # With the same name and address, the repair need not wait until the old ID is dead.
    store.rejoin(node, operations.facts_of(store, old_id)["name"])
    expect(node.id != old_id, f"an empty node came back as node {old_id}")
    store.stopped.discard(node)
    operations.change_node(store, old_id, "drain")
    store.wait(f"node {old_id} holds no replica",
               lambda: not operations.facts_of(store, old_id)["replicas"])
    operations.change_node(store, old_id, "remove")


def _replace_disk(store, node, disk):
    """The steps of docs/operations.md for a failed disk."""
    stop(store, node, kill=False)
    _empty(disk)
    start(store, node)

    def failed():
        return [each for each in operations.facts_of(store, node.id)["disks"]
                if each["state"] in _RETIRED]
    old = store.wait(f"the old disk of node {node.number} is listed as failed", failed)[0]
    # Otherwise the repair waits for five minutes, in case the disk is only not mounted.
    # A disk that lists no replicas may still hold that of the placement group.
    operations.change_node(store, node.id, "drain-disk", {"disk": old["id"]})
    operations.change_node(store, node.id, "remove-disk", {"disk": old["id"]})
    store.wait(f"the old disk of node {node.number} is forgotten", lambda: all(
        each["state"] == "removed" for each in operations.facts_of(store, node.id)["disks"]
        if each["id"] == old["id"]) and not failed())


def replace_retired_disk(life, node, disk):
    """If damage has taken this data directory out of service, and other nodes hold its data."""
    store = life.store
    excuses = [each for each in store.damages
               if each.disk == disk and each.is_redundant and each.may_retire_disk]
    if not excuses:
        return
    facts = operations.facts_of(store, node.id)
    failed = (disk / "FAILED").exists() or any(
        Path(each["path"]) == disk and each["state"] in _RETIRED for each in facts["disks"])
    if not node.alive() or (failed and store.shape.disks == 1):
        node.ended(DEADLINE_S)
        store.expect_excused_exit(node)
        expect(store.shape.disks == 1, f"node {node.number} has exited, and has another disk")
        life.note(f"(node {node.number} has exited, and joins again with empty directories)")
        _replace_node(store, node)
    elif failed:
        expect(any(each.is_named_in(store.errors_of(node)) for each in excuses),
               f"{disk} has failed, and no error names its damaged file")
        life.note(f"({disk} has failed, and is replaced)")
        _replace_disk(store, node, disk)
    else:
        return
    store.damages = [each for each in store.damages if each.disk != disk]
