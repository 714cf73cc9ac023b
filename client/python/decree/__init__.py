"""A client for the Decree key-value store.

    with decree.Client(["http://127.0.0.1:4780"]) as db:
        db.put("user/1", "Ada")
        print(db.get("user/1"))

AsyncClient has the same methods for asyncio.
"""
from . import op
from ._blocking import Client, Lock, Snapshot, Transaction, Watch
from ._client import AsyncClient
from ._errors import (ConditionFailed, Conflict, Error, OutcomeUnknown, Refused, SnapshotExpired,
                      Unavailable)
from ._lock import AsyncLock
from ._snapshot import AsyncSnapshot
from ._transaction import AsyncTransaction
from ._values import Event, Item, Result
from ._watch import AsyncWatch

__all__ = [
    "AsyncClient", "AsyncLock", "AsyncSnapshot", "AsyncTransaction", "AsyncWatch", "Client",
    "ConditionFailed", "Conflict", "Error", "Event", "Item", "Lock", "OutcomeUnknown", "Refused",
    "Result", "Snapshot", "SnapshotExpired", "Transaction", "Unavailable", "Watch", "op",
]
