"""Runs one row on a fresh cluster."""
import collections
import contextlib
import gc
import http.client
import time
from collections.abc import Iterator
from pathlib import Path

from harness import Cluster, Failure
from large_rows import wrk
from large_rows.cpu_limits import cpu_limits
from large_rows.intervals import repeating
from network import Network

from . import figures
from .clients import GETS, Clients
from .rows import ROWS, Setup
from .stores import HOSTS, KEYS, Decree, Etcd, Store

_WARM_UP_S = 4
_NO_ANSWER = (OSError, Failure, http.client.HTTPException)


@contextlib.contextmanager
def _new_store(system: str, build: str) -> Iterator[Store]:
    with Network(HOSTS) as network, Cluster(build) as cluster:
        gc.disable()  # A collection would delay the clients.
        try:
            yield Etcd(cluster, network) if system == "etcd" else Decree(cluster, network)
        finally:
            gc.enable()


@contextlib.contextmanager
def _alarms(store: Store, clients: Clients) -> Iterator[dict[str, float]]:
    """When each kind of alarm was first seen."""
    seen: dict[str, float] = {}

    def poll(_: int) -> None:
        with contextlib.suppress(*_NO_ANSWER):
            for kind in store.alarms():
                seen.setdefault(kind, clients.elapsed_s())

    with repeating(poll, 0.5):
        yield seen


def _describe(alarms: dict[str, float]) -> list[str]:
    return [f"{kind} ({seen_s:.0f} s)" for kind, seen_s in alarms.items()]


def _exits(store: Store) -> list[str]:
    return [f"node {node.number} exited: {node.log().strip().splitlines()[-1:]}"
            for node in store.nodes if node.process and not node.alive()]


def _await_repair(setup: Setup, clients: Clients) -> figures.Repair:
    """Counts from the damage, which a client's read meets within the first second."""
    time.sleep(2)  # Otherwise the check would find the damage first.
    while clients.elapsed_s() < figures.REPAIR_WITHIN_S and not _exits(setup.store):
        if setup.store.are_equal(setup.damaged_shards):
            return figures.Repair(clients.elapsed_s())
        # etcd hashes all its data for a check, and frequent checks would raise its p99.
        time.sleep(1 if isinstance(setup.store, Decree) else 30)
    return figures.Repair(None)


def _client_notes(clients: Clients, seconds: int, system: str) -> Iterator[str]:
    before = clients.samples(-2, -0.5)
    local = f", {figures.local_share(before):.0%} local gets" if system == "Decree" else ""
    yield (f"before the fault: {figures.failed(before)} failed, "
           f"p99 {figures.percentile_ms(before, 99):.1f} ms{local}")
    for host in HOSTS:
        samples = [sample for sample in clients.samples(0, seconds) if sample.node == host]
        errors = collections.Counter(f"{s.kind} {s.error}" for s in samples if s.error)
        late = figures.since(samples, figures.GRACE_S)
        p99 = (f"{kind} {figures.percentile_ms((s for s in late if s.kind == kind), 99):.1f} ms"
               for kind in ("put", "get", "list"))
        yield (f"node {host}: {len(samples)} requests; p99 {', '.join(p99)}; "
               f"failed: {dict(errors) or 0}")


def fault(system: str, name: str, build: str, seconds: int) -> figures.Result:
    row = ROWS[name]
    with _new_store(system, build) as store, contextlib.ExitStack() as stack:
        setup = Setup(store, stack)
        begin = row.prepare(setup)
        clients = Clients(store, setup.streams)
        with clients.running():
            time.sleep(_WARM_UP_S)
            clients.start_clock()
            begin()
            alarms = stack.enter_context(_alarms(store, clients))
            repair = _await_repair(setup, clients) if setup.damaged_shards else None
            if repair and repair.equal_after_s:  # The figures cover all of a slow repair.
                seconds = max(seconds, int(clients.elapsed_s()))
            time.sleep(max(0, seconds - clients.elapsed_s()))
        exits = _exits(store)
        if repair and repair.equal_after_s and (exits or not store.are_equal()):
            repair = figures.Repair(None)
        notes = [*_client_notes(clients, seconds, system), *exits]
    samples = clients.samples(0, seconds)
    judged = [sample for sample in samples if row.all_nodes or sample.node != store.sick.number]
    return figures.Result(
        judged, seconds, exits=len(exits), alarms=_describe(alarms), repair=repair, notes=notes,
        failed_at_sick=figures.failed(s for s in samples if s.node == store.sick.number),
        lease_wait_s=figures.lease_wait_s(judged) if row.holder else None,
        failures_allowed_s=row.failures_allowed_s)


def _move_ids(store: Store) -> set[int]:
    return {move["id"] for move in store.nodes[0].get_json("/v1/admin/moves", 60)["moves"]}


def saturated(build: str, seconds: int, cores: float | None) -> tuple[dict[str, str], list[str]]:
    """wrk saturates three healthy nodes, while a few more gets sample who answers.

    Returns the figures and the missed targets. Three nodes have no replicas to balance, so every
    move is a repair.
    """
    with (cpu_limits(Path(build) / "decree-bench-quota") as limit,
          _new_store("Decree", build) as store):
        store.start()
        earlier_moves = _move_ids(store)
        if cores:
            for node in store.nodes:
                limit(cores, [node.process.pid])
        addresses = ",".join(f"{node.host}:{node.http}" for node in store.nodes)
        clients = Clients(store, [GETS])
        clients.start_clock()
        with (wrk.Load(addresses, "get", 96, seconds, len(KEYS)) as readers,
              wrk.Load(addresses, "put", 24, seconds, len(KEYS)) as writers,
              clients.running(), _alarms(store, clients) as alarms):
            gets, puts = readers.wait(), writers.wait()
        repairs, exits = len(_move_ids(store) - earlier_moves), len(_exits(store))
    missed = [name for name, count in
              (("alarms", len(alarms)), ("repairs", repairs), ("exits", exits)) if count]
    return {"Cores per node": str(cores or "no limit"), "Gets per second": f"{gets.rate:.0f}",
            "Puts per second": f"{puts.rate:.0f}", "Failed": str(gets.failed + puts.failed),
            "Local reads": f"{figures.local_share(clients.samples(0, seconds)):.1%}",
            "Repairs": str(repairs), "Alarms": ", ".join(_describe(alarms)) or "none",
            "Target": figures.verdict(missed)}, missed
