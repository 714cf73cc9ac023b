"""Adds to a counter and prints its new value: counter.py KEY DELTA"""
import sys

from decree_http import batch


def add(key: str, delta: int) -> int:
    [result] = batch({"op": "add", "key": key, "delta": delta})
    return int(result["value"])


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    print(add(sys.argv[1], int(sys.argv[2])))
