"""Moves an amount between two counters, without an overdraft: transfer.py FROM TO AMOUNT"""
import sys

from connection import db
from decree import Transaction


def transfer(source: str, target: str, amount: int) -> bool:
    if amount <= 0 or source == target:
        raise ValueError("a transfer needs a positive amount and two different accounts")

    def move(txn: Transaction) -> bool:
        account = txn.get(source)
        if account is None or int(account.value) < amount:
            return False
        txn.add(source, -amount)
        txn.add(target, amount)
        return True

    return db.transact(move)


if __name__ == "__main__":
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    done = transfer(sys.argv[1], sys.argv[2], int(sys.argv[3]))
    print("transferred" if done else "insufficient funds")
