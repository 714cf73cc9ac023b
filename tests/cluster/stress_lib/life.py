"""Runs one plan on new stores, and reads everything back."""
import contextlib
import itertools
import os
import random
import time
from concurrent import futures

from stress_lib import checks, locations, operations, resources
from stress_lib.model import History, Interval, Model
from stress_lib.readers import Readers
from stress_lib.steps import EXCLUSIVE_KINDS, STEPS
from stress_lib.store import LifeEnded, Store
from stress_lib.writes import TTLS_S


class Life:
    """What the `run` of a step works on."""

    def __init__(self, build, folder, plan):
        self.build, self.folder, self.plan = build, folder, plan
        self.history = History(Model())
        self.store = None
        self.stores = []  # including the earlier ones, and those that only check a backup
        self.snapshots = []
        self.backups = []  # in directories
        self.location = locations.Location(folder, plan.seed)
        self.readers = Readers(None, None, (), 0)
        self.journal = []  # a line for each step that has begun
        self.begun = []  # the names of those steps
        self._began = time.monotonic()
        self._numbers = itertools.count(1)
        self._session = None
        self._sequence = None
        # A node dies with the thread that started it, so one thread lasts for the whole life.
        self._disturber = futures.ThreadPoolExecutor(1)
        self._disturbance = None

    @property
    def model(self):
        return self.history.model

    def new_path(self, name):
        return os.path.join(self.folder, f"{name}{next(self._numbers)}")

    def new_store(self, shape):
        store = Store(self.build, self.new_path("store"), shape, "faults" in self.plan.features)
        self.stores.append(store)
        store.found()
        return store

    def begin_store(self, shape):
        self.store = self.new_store(shape)
        self._session, self._sequence = None, itertools.count(1)
        self.open_session()

    def open_session(self):
        if self.plan.seed % 2 == 0:
            answer = self.store.request("POST", "/v1/sessions", statuses=(200, 201), timeout=None)
            self._session = answer.json()["session"]

    def end_store(self, rng):
        self.replace_readers((), rng)
        self.check_snapshots(rng)
        checks.check_store(self.store, self.history, rng)
        checks.check_replicas(self.store)
        checks.check_disks(self.store)
        self.store.expect_running()
        self.store.close()
        self.snapshots = []

    def write(self, method, path, body, statuses):
        """Applies it exactly once, however often it has to be sent."""
        sequence = next(self._sequence)
        if self._session:
            return self.store.request(method, f"{path}?session={self._session}&sequence={sequence}",
                                      body, statuses=statuses)
        return self.store.request(method, path, body, {"Idempotency-Key": str(sequence)}, statuses)

    def existing(self, keys, model=None):
        """The values of those of these keys that exist. It first lets their short TTLs end."""
        model = (model or self.model).only(keys)
        ends = [expiry.latest for expiry in model.expiries.values() if expiry.ttl_s < max(TTLS_S)]
        time.sleep(max(0, max(ends, default=0) - time.time() + 0.01))
        return model.delete(model.expired(Interval(time.time(), time.time()))).values

    def replace_readers(self, kinds, rng):
        self.readers.stop()
        self.readers.expect_no_error()
        self.readers = Readers(self.store, self.history, kinds, rng.getrandbits(32))

    @contextlib.contextmanager
    def undisturbed_by_reads(self, rng):
        """Readers and snapshots would keep databases open, and old tables in use."""
        kinds = self.readers.kinds
        self.replace_readers((), rng)
        try:
            while self.snapshots:
                operations.release_snapshot(self, rng)
            yield
        finally:
            self.replace_readers(kinds, rng)

    def check_snapshots(self, rng):
        self.snapshots = [held for held in self.snapshots
                          if checks.check_snapshot(self.store, held, rng)]

    def disturb(self, action, delay_s):
        """Runs `action` now, or after a delay and beside the next step."""
        def delayed():
            time.sleep(delay_s or 0)
            try:
                action()
            except Exception:
                self.store.close()  # or the next step would wait for a node that never returns
                raise
        self._disturbance = self._disturber.submit(delayed)
        if delay_s is None:
            self._end_disturbance()

    def _end_disturbance(self):
        disturbance, self._disturbance = self._disturbance, None
        if disturbance:
            disturbance.result()

    def note(self, text):
        self.journal.append(f"{time.monotonic() - self._began:6.1f} s  {text}")

    def _run_step(self, planned):
        step = STEPS[planned.name]
        if step.kind in EXCLUSIVE_KINDS:
            self._end_disturbance()
        overlapped = self._disturbance
        self.begun.append(planned.name)
        self.note(" ".join([planned.name, *(f"{name}={value!r}"
                                            for name, value in planned.arguments.items())]))
        try:
            step.run(self, random.Random(planned.seed), **planned.arguments)
        finally:
            if overlapped:
                self._end_disturbance()
        self.store.expect_running()
        self.store.expect_no_failed_file()
        self.readers.expect_no_error()
        resources.check_memory(self.store)

    def run(self, is_cancelled):
        """Raises Failure. False if it was cancelled."""
        self.note(f"new store {self.plan.shape}")
        self.begin_store(self.plan.shape)
        rng = random.Random(self.plan.seed)
        try:
            for planned in self.plan.steps:
                if is_cancelled():
                    return False
                self._run_step(planned)
            self._end_disturbance()
            self.note("read everything back")
            self.end_store(rng)
        except LifeEnded as reason:  # its backups must still be right
            self.note(f"the life ends early: {reason}")
            self.replace_readers((), rng)
            self.store.close()
        for taken in self.backups:
            self.note(f"verify and restore {os.path.basename(taken.source)}")
            operations.check_backup(self, rng, taken)
        locations.check_backups(self, rng)
        return True

    def close(self):
        self._disturber.shutdown()
        for store in self.stores:
            store.close()
        self.readers.stop()
