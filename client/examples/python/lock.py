"""Appends a name to the key {report}/authors while it holds a lock: lock.py NAME"""
import contextlib
import random
import sys
import time

from decree_http import Conflict, Json, Unavailable, batch


class Lock:
    """A key with a TTL. Its holder must call renew() well within each TTL."""

    def __init__(self, key: str, owner: str, ttl: str) -> None:
        self.key, self.owner, self.ttl = key, owner, ttl
        self.version = "0"
        self.fencing_token = 0  # Higher for each new holder of this key.

    def __enter__(self) -> "Lock":
        while True:
            try:
                [held] = batch({"op": "put", "key": self.key, "value": self.owner,
                                "ttl": self.ttl, "if_absent": True})
            except Conflict:
                time.sleep(random.uniform(0.1, 0.5))
                continue
            self.version, self.fencing_token = held["version"], int(held["version"])
            return self

    def renew(self, *writes: Json) -> None:
        """Extends the lock and applies the writes. If the lock is lost, raises Conflict instead."""
        touch = {"op": "touch", "key": self.key, "ttl": self.ttl, "if_version": self.version}
        self.version = batch(touch, *writes)[0]["version"]

    def __exit__(self, *_: object) -> None:
        # The condition protects the next holder's lock. If no node answers, the TTL releases it.
        with contextlib.suppress(Conflict, Unavailable):
            batch({"op": "delete", "key": self.key, "if_version": self.version})


def sign(name: str) -> None:
    with Lock("{report}/lock", name, ttl="30s") as lock:
        [authors] = batch({"op": "get", "key": "{report}/authors"})
        signed = authors.get("value", "") + name + "\n"
        lock.renew({"op": "put", "key": "{report}/authors", "value": signed})
        print(f"{name} signed with fencing token {lock.fencing_token}")


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    try:
        sign(sys.argv[1])
    except Conflict:
        sys.exit("the lock expired, so nothing was written")
