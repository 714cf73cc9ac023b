"""Competes for leadership until it is interrupted. The leader counts seconds: leader.py NAME"""
import contextlib
import sys
import time

from connection import db
from decree import ConditionFailed, OutcomeUnknown, Unavailable, op


def campaign(name: str) -> None:
    while True:
        with db.lock("{app}/leader", ttl="5s", owner=name) as lock:
            print(f"{name} leads with fencing token {lock.token}", flush=True)
            with contextlib.suppress(ConditionFailed, OutcomeUnknown, Unavailable):
                while lock.held:
                    lock.batch(op.add("{app}/ticks"))
                    time.sleep(1)
            print(f"{name} no longer leads", flush=True)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    with contextlib.suppress(KeyboardInterrupt):
        campaign(sys.argv[1])
