"""Adds to a counter and prints its new value: counter.py KEY DELTA"""
import sys

from connection import db


def add(key: str, delta: int) -> int:
    return db.add(key, delta)


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    print(add(sys.argv[1], int(sys.argv[2])))
