"""Prints the keys with a prefix and their values, in key order: paging.py PREFIX"""
import sys

from connection import db


def printable(data: bytes) -> str:
    return data.decode(errors="backslashreplace")


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    for item in db.scan(sys.argv[1], page_size=100, per_shard=True):
        print(printable(item.key), "=", printable(item.value))
