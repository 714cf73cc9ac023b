"""Competes for leadership until it is interrupted. The leader counts seconds: leader.py NAME"""
import contextlib
import sys
import time

from decree import ConditionFailed, op
from lock import NO_ANSWER, Lock


def campaign(name: str) -> None:
    while True:
        with contextlib.suppress(*NO_ANSWER), Lock("{app}/leader", name, ttl="5s") as lock:
            print(f"{name} leads with fencing token {lock.fencing_token}", flush=True)
            with contextlib.suppress(ConditionFailed, *NO_ANSWER):
                while True:
                    lock.renew(op.add("{app}/ticks"))
                    time.sleep(1)
            print(f"{name} no longer leads", flush=True)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    with contextlib.suppress(KeyboardInterrupt):
        campaign(sys.argv[1])
