"""Threads that read and check the store while the steps change it."""
import contextlib
import random
import threading
import time

from harness import Failure
from stress_lib import checks
from stress_lib.data import FAMILIES, key_of
from stress_lib.store import DamageReported


def _count(store, history, rng):
    checks.check_count(store, history, rng.choice(("", "", rng.choice(FAMILIES))))


def _scan(store, history, rng):
    prefix = key_of(rng.choice(FAMILIES), rng.randrange(5000))[:-3]
    checks.check_scan(store, history, prefix, reverse=rng.random() < 0.3)


def _get(store, history, rng):
    keys = [key_of(family, rng.randrange(5000)) for family in FAMILIES]
    checks.check_gets(store, history, keys)


def _export(store, history, rng):
    checks.check_export(store, history, rng.choice(("", *FAMILIES)),
                        rng.choice(((), ("--no-snapshot",))))


def _check(store, _history, _rng):
    checks.check_replicas(store)


# name: (one read, the pause after it in seconds)
READERS = {"count": (_count, 0.002), "scan": (_scan, 0.02), "get": (_get, 0.02),
           "export": (_export, 0.3), "check": (_check, 0.1)}


class Readers:
    def __init__(self, store, history, kinds, seed):
        self.kinds = kinds
        self._errors = []
        self._stop = threading.Event()
        self._threads = [
            threading.Thread(target=self._run, args=(store, history, kind, seed + number))
            for number, kind in enumerate(kinds)]
        for thread in self._threads:
            thread.start()

    def _run(self, store, history, kind, seed):
        read, pause = READERS[kind]
        rng = random.Random(seed)
        cpu_s = 0
        try:
            # Checking an answer holds the interpreter's lock, which the steps need too.
            while not self._stop.wait(pause + 3 * cpu_s):
                began = time.thread_time()
                with contextlib.suppress(DamageReported):
                    read(store, history, rng)
                cpu_s = time.thread_time() - began
        except Failure as failure:
            self._errors.append(Failure(f"in the background, {failure}"))
        except Exception as error:
            self._errors.append(error)

    def stop(self):
        self._stop.set()
        for thread in self._threads:
            thread.join()

    def expect_no_error(self):
        if self._errors:
            raise self._errors[0]
