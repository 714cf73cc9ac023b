"""Checks a history of list-append transactions for strict serializability, as Jepsen's Elle does.

Every element is appended once, so the longest list of a key shows the order of its writes. That
order, the reads and real time give the dependencies between transactions. They must form no cycle.
"""
import bisect
import graphlib
import math
from typing import NamedTuple

COMMITTED, REFUSED, UNKNOWN = "committed", "refused", "unknown"


class Transaction(NamedTuple):
    name: str  # unique; also the element that it appends
    began: float
    ended: float
    reads: dict  # key -> tuple of elements, as before the transaction
    appends: tuple = ()  # keys, each of which it also reads
    outcome: str = COMMITTED

    def lists(self):
        """(key, list) of all that the store has held, if this transaction committed."""
        yield from self.reads.items()
        yield from ((key, self.reads[key] + (self.name,)) for key in self.appends)


def anomalies(history):
    """Sentences; none if the history is strictly serializable."""
    committed = _committed(history)
    order, found = {}, []
    for transaction in committed.values():
        for key, elements in transaction.lists():
            shorter, order[key] = sorted((order.get(key, ()), elements), key=len)
            if order[key][:len(shorter)] != shorter:
                found.append(f"{key} has two histories: {shorter} and {order[key]}")
    for key, elements in order.items():
        if len(set(elements)) < len(elements):
            found.append(f"{key} has an element twice: {elements}")
        found += [f"{key} holds {name}, which no committed transaction appended"
                  for name in elements
                  if name not in committed or key not in committed[name].appends]
    return found or _cycles([*_data_edges(committed, order), *_time_edges(committed.values())])


def _committed(history):
    """A transaction of unknown outcome counts if it was seen. It may commit at any later time."""
    seen = {name for one in history if one.outcome == COMMITTED
            for elements in one.reads.values() for name in elements}
    return {one.name: one if one.outcome == COMMITTED else one._replace(ended=math.inf)
            for one in history
            if one.outcome == COMMITTED or (one.outcome == UNKNOWN and one.name in seen)}


def _data_edges(committed, order):
    """An append reads its key, so these include the order of writes."""
    for name, transaction in committed.items():
        for key, elements in transaction.reads.items():
            if elements:
                yield elements[-1], name, f"write-read of {key}"
            for later in order[key][len(elements):len(elements) + 1]:
                if later != name:
                    yield name, later, f"read-write of {key}"


def _time_edges(transactions):
    """Through a chain of the times at which transactions ended, which keeps their number linear."""
    ends = sorted({one.ended for one in transactions})
    yield from ((earlier, later, "real time") for earlier, later in zip(ends, ends[1:]))
    for one in transactions:
        yield one.name, one.ended, "real time"
        if before := bisect.bisect_left(ends, one.began):
            yield ends[before - 1], one.name, "real time"


def _cycles(edges):
    graph, reasons = graphlib.TopologicalSorter(), {}
    for earlier, later, reason in edges:
        graph.add(later, earlier)
        reasons[earlier, later] = reason
    try:
        graph.prepare()
    except graphlib.CycleError as error:
        cycle = error.args[1]
        steps = [f"{earlier} -({reasons[earlier, later]})->"
                 for earlier, later in zip(cycle, cycle[1:]) if isinstance(earlier, str)]
        return ["dependency cycle: " + " ".join(steps) + " the first"]
    return []
