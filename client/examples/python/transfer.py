"""Moves an amount between two counters, without an overdraft: transfer.py FROM TO AMOUNT"""
import random
import sys
import time

from decree_http import Conflict, batch


def transfer(source: str, target: str, amount: int) -> bool:
    if amount <= 0 or source == target:
        raise ValueError("a transfer needs a positive amount and two different accounts")
    while True:
        [account] = batch({"op": "get", "key": source})
        if int(account.get("value", 0)) < amount:
            return False
        try:
            batch({"op": "add", "key": source, "delta": -amount, "if_version": account["version"]},
                  {"op": "add", "key": target, "delta": amount})
            return True
        except Conflict:
            time.sleep(random.uniform(0, 0.05))


if __name__ == "__main__":
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    done = transfer(sys.argv[1], sys.argv[2], int(sys.argv[3]))
    print("transferred" if done else "insufficient funds")
