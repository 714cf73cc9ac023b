"""The faults. Node 3 is the sick one, and each fault lasts until the end of its row.

A fault's function starts the store, and returns the function that begins the fault.
"""
import contextlib
import dataclasses
import os
import signal
import time
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

from harness import Node, expect, wait_until
from large_rows.intervals import repeating
from machines import hurtable, set_faults, take_all_space
from table_files import with_slow_reads
from volumes import small_disks

from .bad_links import bad_links
from .clients import USUAL_LOAD, Stream
from .figures import GRACE_S
from .stores import Store, value_of

REFERENCE = "node-off"
_HANG_US = 3_600_000_000
Begin = Callable[[], object]


@dataclasses.dataclass
class Setup:
    store: Store
    stack: contextlib.ExitStack  # closed after the measurement
    streams: list[Stream] = dataclasses.field(default_factory=lambda: list(USUAL_LOAD))
    damaged_shards: list[int] = dataclasses.field(default_factory=list)


def _node_off(setup: Setup) -> Begin:
    """A machine without power does not reset connections, so its links are cut too."""
    store = setup.store
    store.start()

    def begin() -> None:
        for node in store.nodes[:-1]:
            store.network.separate(node, store.sick)
        store.sick.kill()
        store.sick.process = None  # This is not an exit.
    return begin


def _cut_link(setup: Setup) -> Begin:
    setup.store.start()
    return lambda: setup.store.network.separate(*setup.store.nodes[1:])


def _block_connections(setup: Setup, *sources: int) -> Begin:
    """Connections that the sick node opens still work."""
    store = setup.store
    store.start()
    return lambda: [store.network.cut_calls(source, store.sick.number, store.sick.rpc)
                    for source in sources]


def _bad_links(setup: Setup, *peers: int, **fault: float) -> Begin:
    store = setup.store
    store.start()
    return setup.stack.enter_context(
        bad_links(store.network, store.sick.number, peers=peers, **fault))


def _delay_syncs(setup: Setup, before_us: int, after_us: int) -> Begin:
    store = setup.store
    hurtable(store.cluster)
    store.cluster.outfit(store.sick)
    store.start()
    set_faults(store.sick, sync_delay_us=before_us)
    return lambda: set_faults(store.sick, sync_delay_us=after_us)


def _hung_syncs(setup: Setup) -> Begin:
    """A worker syncs a faster disk itself. It would hang too, and the node would fall silent."""
    return _delay_syncs(setup, 4000, _HANG_US)


def _hung_reads(setup: Setup) -> Begin:
    store = setup.store
    _, set_delay = with_slow_reads(store.cluster)
    store.cluster.outfit(store.sick)
    store.start()
    store.flush()
    return lambda: set_delay(_HANG_US)


def _full_disk(setup: Setup) -> Begin:
    """Another program keeps taking all space, and large puts use up the preallocated log."""
    store, sick = setup.store, setup.store.sick
    enter_network = sick.preexec
    setup.stack.enter_context(small_disks(store.cluster, "512m"))
    store.cluster.outfit(sick)
    enter_mounts = sick.preexec
    sick.preexec = lambda: (enter_network(), enter_mounts())
    store.start()
    setup.streams.append(Stream("put", 10, [f"bulk/{n}" for n in range(256)], 0, 10))

    def fill(_: int) -> None:
        if os.statvfs(sick.disk).f_bavail:
            with open(f"{sick.disk}/filler-{time.monotonic_ns()}", "wb") as filler:
                take_all_space(filler)
    return lambda: setup.stack.enter_context(repeating(fill, 0.02))


def _pauses(setup: Setup) -> Begin:
    setup.store.start()

    def pause(_: int) -> None:
        setup.store.sick.process.send_signal(signal.SIGSTOP)
        time.sleep(0.8)
        setup.store.sick.process.send_signal(signal.SIGCONT)

    def begin() -> None:
        pause(0)
        setup.stack.enter_context(repeating(pause, 2.2))
    return begin


def _flip_bit(_: Node, path: Path, offset: int) -> None:
    with path.open("r+b") as file:
        byte = os.pread(file.fileno(), 1, offset)[0]
        os.pwrite(file.fileno(), bytes([byte ^ 1]), offset)


def _truncate(_: Node, path: Path, offset: int) -> None:
    os.truncate(path, offset)


def _delete(node: Node, path: Path, _: int) -> None:
    """With a restart, because a running node would keep reading the open file."""
    node.kill()
    path.unlink()
    node.spawn()


def _damage(setup: Setup, harm: Callable[[Node, Path, int], None], suffix: str = "sst",
            everywhere: bool = False) -> Begin:
    """Harms the file of a value that no cache holds, in a shard that the node leads.

    Clients read that value from then on. After 5 s they also overwrite its neighbours.
    """
    store = setup.store
    store.start()
    victims = []
    for node in store.nodes if everywhere else [store.sick]:
        tag, shard = store.tag_led_by(node)
        keys = [f"{suffix}/{tag}/{number:03}" for number in range(40)]
        for key in keys:
            store.put(key)
        middle = len(keys) // 2
        victims.append((node, shard, value_of(keys[middle])[100:132]))
        setup.damaged_shards.append(shard)
        setup.streams += [Stream("get", 3, [keys[middle]], 0.2),
                          Stream("put", 1, [keys[middle - 1], keys[middle + 1]], 5)]
    store.flush()
    for node, shard, _ in victims:
        store.lead(node, shard)

    def begin() -> None:
        for node, shard, part in victims:
            places = [(path, offset) for path in store.files(node, shard, suffix)
                      if (offset := path.read_bytes().find(part)) >= 0]
            expect(len(places) == 1, f"{len(places)} files of node {node.number} hold the value")
            harm(node, *places[0])
    return begin


class Row(NamedTuple):
    fault: Callable[[Setup], Begin]
    with_etcd: bool = False
    all_nodes: bool = False  # The targets cover the clients of node 3 too.
    holder: bool = False  # The sick node leads nothing, so no put waits for an election.
    failures_allowed_s: int = GRACE_S

    def prepare(self, setup: Setup) -> Begin:
        if not self.holder:
            return self.fault(setup)
        store = setup.store
        for node, zone in zip(store.nodes, "abc"):
            node.flags += ["--zone", zone, "--leases", "on"]
        begin = self.fault(setup)
        store.nodes[0].set(leader_zones=["a", "b"])
        wait_until("node 3 leads nothing", lambda: store.cluster.leads_nothing(store.sick), 120)
        return begin


ROWS = {
    REFERENCE: Row(_node_off, with_etcd=True),
    "cut-link": Row(_cut_link, with_etcd=True, all_nodes=True),
    "one-way-link": Row(lambda setup: _block_connections(setup, 2), with_etcd=True),
    "no-incoming": Row(lambda setup: _block_connections(setup, 1, 2), with_etcd=True),
    "packet-loss": Row(lambda setup: _bad_links(setup, loss=0.2), with_etcd=True),
    "slow-link": Row(lambda setup: _bad_links(setup, 2, round_trip_s=0.04), with_etcd=True),
    "slow-network": Row(lambda setup: _bad_links(setup, round_trip_s=0.04), with_etcd=True),
    "slow-disk": Row(lambda setup: _delay_syncs(setup, 0, 100_000)),
    "hung-syncs": Row(_hung_syncs),
    "hung-reads": Row(_hung_reads),
    "full-disk": Row(_full_disk),
    "holder-hung-syncs": Row(_hung_syncs, holder=True),
    "holder-hung-reads": Row(_hung_reads, holder=True),
    "holder-full-disk": Row(_full_disk, holder=True),
    "pauses": Row(_pauses),
    "flipped-bits": Row(lambda setup: _damage(setup, _flip_bit, everywhere=True), with_etcd=True,
                        all_nodes=True, failures_allowed_s=0),
    "short-table": Row(lambda setup: _damage(setup, _truncate)),
    "missing-table": Row(lambda setup: _damage(setup, _delete)),
    "damaged-blob": Row(lambda setup: _damage(setup, _flip_bit, "blob")),
}
