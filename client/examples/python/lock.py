"""Appends a name to the key {report}/authors while it holds a lock: lock.py NAME"""
import sys

from connection import db
from decree import ConditionFailed, op


def sign(name: str) -> None:
    with db.lock("{report}/lock", ttl="30s", owner=name) as lock:
        authors = db.get("{report}/authors")
        signed = (authors.text if authors else "") + name + "\n"
        lock.batch(op.put("{report}/authors", signed))
        print(f"{name} signed with fencing token {lock.token}")


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    try:
        sign(sys.argv[1])
    except ConditionFailed:
        sys.exit("the lock expired, so nothing was written")
