"""Appends a name to the key {report}/authors while it holds a lock: lock.py NAME"""
import contextlib
import random
import sys
import time

from connection import db
from decree import ConditionFailed, OutcomeUnknown, Unavailable, op

NO_ANSWER = (Unavailable, OutcomeUnknown)


class Lock:
    """A key with a TTL. Its holder must call renew() well within each TTL."""

    def __init__(self, key: str, owner: str, ttl: str) -> None:
        self.key, self.owner, self.ttl = key, owner, ttl
        self.version = 0
        self.fencing_token = 0  # Higher for each new holder of this key.

    def __enter__(self) -> "Lock":
        while True:
            try:
                self.version = db.put(self.key, self.owner, ttl=self.ttl, if_absent=True)
            except ConditionFailed:
                time.sleep(random.uniform(0.1, 0.5))
                continue
            self.fencing_token = self.version
            return self

    def renew(self, *writes: op.Op) -> None:
        """Extends the lock and applies the writes. A lost lock raises ConditionFailed instead."""
        touch = op.touch(self.key, self.ttl, if_version=self.version)
        self.version = db.batch(touch, *writes)[0].version

    def __exit__(self, *_: object) -> None:
        # The condition protects the next holder's lock. If no node answers, the TTL releases it.
        with contextlib.suppress(ConditionFailed, *NO_ANSWER):
            db.delete(self.key, if_version=self.version)


def sign(name: str) -> None:
    with Lock("{report}/lock", name, ttl="30s") as lock:
        authors = db.get("{report}/authors")
        signed = (authors.text if authors else "") + name + "\n"
        lock.renew(op.put("{report}/authors", signed))
        print(f"{name} signed with fencing token {lock.fencing_token}")


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    try:
        sign(sys.argv[1])
    except ConditionFailed:
        sys.exit("the lock expired, so nothing was written")
