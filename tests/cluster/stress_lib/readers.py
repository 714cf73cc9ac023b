"""Threads that read and check the store while the steps change it."""
import contextlib
import itertools
import random
import threading
import time

from cached_reader import CachedReader, Unanswered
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


def _cached(store, history, rng):
    """A short-lived program, which reads a few keys often. Failed gets say nothing."""
    known = [key for key, value in itertools.islice(history.model.values.items(), 5000)
             if len(value) < 4096]
    keys = [*rng.sample(known, min(len(known), 12)),
            *(key_of(family, rng.randrange(50)) for family in (*FAMILIES, "counter/"))]
    with CachedReader(store, list(store.members), "&timeout=1s") as reader, \
            contextlib.suppress(Unanswered):
        for _ in range(60):
            found, models, when = history.observe(lambda: {
                key: value for key in keys if (value := reader.get(key)) is not None})
            checks.expect_rows("cached gets", found, [model.only(keys) for model in models], when)
            time.sleep(0.02)


# name: (one read, the pause after it in seconds)
READERS = {"count": (_count, 0.002), "scan": (_scan, 0.02), "get": (_get, 0.02),
           "export": (_export, 0.3), "check": (_check, 0.1), "cached": (_cached, 0)}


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
