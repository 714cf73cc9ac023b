"""Allows each user three requests a minute: rate_limit.py USER"""
import sys

from connection import db

LIMIT = 3


def allow(user: str) -> bool:
    return db.add(f"rate/{user}", ttl_if_new="1m") <= LIMIT


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    print("allowed" if allow(sys.argv[1]) else "try again later")
