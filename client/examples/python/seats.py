"""Sells one of a show's three seats: seats.py SHOW BUYER"""
import sys
import uuid

from connection import db
from decree import Transaction

SEATS = 3


def sell(txn: Transaction, show: str, buyer: str) -> bool:
    if txn.count(f"{show}/seats/") >= SEATS:
        return False
    txn.put(f"{show}/seats/{uuid.uuid4()}", buyer)
    return True


def book(show: str, buyer: str) -> bool:
    return db.transact(lambda txn: sell(txn, show, buyer))


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    sold = book(sys.argv[1], sys.argv[2])
    print("sold" if sold else "sold out")
