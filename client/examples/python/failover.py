"""Creates a key exactly once, through any node that works: failover.py KEY VALUE"""
import sys

from connection import db
from decree import ConditionFailed


def create(key: str, value: str) -> bool:
    """Returns whether this call created the key, even if its first response was lost."""
    try:
        db.put(key, value, if_absent=True)
    except ConditionFailed:
        return False
    return True


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    print("created" if create(sys.argv[1], sys.argv[2]) else "exists")
