"""Competes for leadership until it is interrupted. The leader counts seconds: leader.py NAME"""
import contextlib
import sys
import time

from decree_http import Conflict, Unavailable
from lock import Lock


def campaign(name: str) -> None:
    while True:
        with contextlib.suppress(Unavailable), Lock("{app}/leader", name, ttl="5s") as lock:
            print(f"{name} leads with fencing token {lock.fencing_token}", flush=True)
            with contextlib.suppress(Conflict, Unavailable):
                while True:
                    lock.renew({"op": "add", "key": "{app}/ticks", "delta": 1})
                    time.sleep(1)
            print(f"{name} no longer leads", flush=True)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    with contextlib.suppress(KeyboardInterrupt):
        campaign(sys.argv[1])
