"""Clients that run transactions over HTTP: bank transfers, and appends to lists."""
import collections
import http.client
import itertools
import json
import random
import threading
import time

from cycles import COMMITTED, REFUSED, UNKNOWN, Transaction, anomalies
from harness import expect, http_call
from load import Threads, kv

FIRST_BALANCE = 1000
_LISTS = 6  # of a generation
_STEPS_PER_GENERATION = 200


class _Clients(Threads):
    """Each thread repeats `_step`, always at the same (host, port) of `addresses`."""

    def __init__(self, addresses, threads, timeout_s):
        super().__init__(threads)
        self.addresses, self.timeout_s = addresses, timeout_s
        self.lock = threading.Lock()
        self.outcomes = collections.Counter()
        self.failures = []  # the first answers other than a success or a false condition
        self.complaints = []  # what must never happen

    def _run(self, number):
        rng = random.Random(number)
        while not self._stop.wait(0.01):
            try:
                self._step(number, rng)
            except Exception as error:  # a thread must not end in silence
                self.complaints.append(repr(error))
                return

    def _call(self, number, method, target, body=None):
        """The outcome, and the answer if there is one."""
        host, port = self.addresses[number % len(self.addresses)]
        try:
            answer = http_call(port, method, f"{target}?timeout={self.timeout_s}s", body,
                               timeout=self.timeout_s + 3, host=host)
        except (OSError, http.client.HTTPException) as error:
            refused = isinstance(error, ConnectionRefusedError)
            return self._count(REFUSED if refused else UNKNOWN, repr(error)), None
        if answer.status == 200 or (answer.status, method) == (404, "GET"):
            return self._count(COMMITTED), answer
        if answer.status not in (412, 429, 503, 504, 507):
            self.complaints.append(f"{method} {target} {body}: {answer}")
        outcome = UNKNOWN if answer.status == 504 else REFUSED
        return self._count(outcome, answer.status != 412 and repr(answer)), answer

    def _count(self, outcome, failure=None):
        with self.lock:
            self.outcomes[outcome] += 1
            if failure and len(self.failures) < 10:
                self.failures.append(failure)
        return outcome

    def _batch(self, number, ops):
        outcome, answer = self._call(number, "POST", "/v1/batch", json.dumps({"ops": ops}).encode())
        return outcome, answer.json()["results"] if outcome == COMMITTED else None


def _add(key, delta):
    return {"op": "add", "key": key, "delta": delta}


def _gets(keys):
    return [{"op": "get", "key": key} for key in keys]


class Bank(_Clients):
    """Audits read all accounts in one batch, and must always find the same total. A transfer also
    counts itself in a key of its thread, which shows whether one was lost or applied twice."""

    def __init__(self, addresses, threads=5, accounts=16, timeout_s=3):
        super().__init__(addresses, threads, timeout_s)
        self.accounts = [f"bank/account/{i}" for i in range(accounts)]
        self.total = FIRST_BALANCE * accounts
        self.transfers = [collections.Counter() for _ in range(threads)]  # by outcome
        self.audits = 0

    def open(self, node):
        for key in self.accounts:
            answer = node.call("PUT", kv(key) + "?timeout=20s", b"%d" % FIRST_BALANCE, timeout=30)
            expect(answer.status == 201, f"opening {key}: {answer}")
        return self

    def committed(self):
        return sum(counts[COMMITTED] for counts in self.transfers)

    def _step(self, number, rng):
        if rng.random() < 0.1:
            _, results = self._batch(number, _gets(self.accounts))
            if results:
                self.audit([int(result["value"]) for result in results])
            return
        (source, target), amount = rng.sample(self.accounts, 2), rng.randint(1, 100)
        outcome, _ = self._batch(number, [_add(source, -amount), _add(target, amount),
                                          _add(f"bank/count/{number}", 1)])
        self.transfers[number][outcome] += 1

    def audit(self, balances):
        with self.lock:
            self.audits += 1
        if sum(balances) != self.total:
            self.complaints.append(f"the total is {sum(balances)}, not {self.total}: {balances}")

    def read(self, node):
        """The balances and each thread's count of transfers, at one moment."""
        keys = self.accounts + [f"bank/count/{number}" for number in range(len(self.transfers))]
        answer = node.call("POST", "/v1/batch?timeout=20s",
                           json.dumps({"ops": _gets(keys)}).encode(), timeout=30)
        expect(answer.status == 200, f"reading the bank: {answer}")
        values = [int(result.get("value", 0)) for result in answer.json()["results"]]
        return values[:len(self.accounts)], values[len(self.accounts):]

    def close(self, node):
        """After the threads have stopped."""
        balances, counts = self.read(node)
        self.audit(balances)
        for count, told in zip(counts, self.transfers):
            if not told[COMMITTED] <= count <= told[COMMITTED] + told[UNKNOWN]:
                self.complaints.append(f"{count} transfers were applied, of {dict(told)}")


class Lists(_Clients):
    """Reads some lists, then appends to some of them on the condition that none has changed.

    No transaction spans generations of keys, so each generation is checked alone and forgotten.
    """

    def __init__(self, addresses, threads=5, timeout_s=3):
        super().__init__(addresses, threads, timeout_s)
        self.checked = 0
        self._steps = itertools.count()
        self._histories = collections.defaultdict(list)  # by generation
        self._generations = [0] * threads  # that each thread is in

    def _step(self, number, rng):
        with self.lock:
            step = next(self._steps)
            generation = self._generations[number] = step // _STEPS_PER_GENERATION
            history = self._histories[generation]
        keys = [f"list/{generation}/{i}" for i in rng.sample(range(_LISTS), rng.randint(1, 4))]
        began = time.monotonic()
        results = self._read(number, keys)
        if results:
            reads = {key: tuple(one.get("value", "").split()) for key, one in zip(keys, results)}
            history.append(Transaction(f"r{step}", began, time.monotonic(), reads))
            if rng.random() < 0.7:
                history.append(self._append(number, f"w{step}", reads, results, rng))
        self._check(below=min(self._generations))

    def _read(self, number, keys):
        if len(keys) > 1:
            return self._batch(number, _gets(keys))[1]
        outcome, answer = self._call(number, "GET", kv(keys[0]))  # a plain read obeys locks, too
        if outcome != COMMITTED:
            return None
        if answer.status == 404:
            return [{"version": "0"}]
        return [{"version": answer.etag.strip('"'), "value": answer.body.decode()}]

    def _append(self, number, name, reads, results, rng):
        appends = tuple(rng.sample(list(reads), rng.randint(1, len(reads))))
        ops = []
        for key, result in zip(reads, results):
            op = {"op": "check", "key": key}
            if key in appends:
                op.update(op="put", value=" ".join((*reads[key], name)))
            absent = result["version"] == "0"
            ops.append({**op, **({"if_absent": True} if absent else
                                 {"if_version": result["version"]})})
        began = time.monotonic()
        outcome, _ = self._batch(number, ops)
        return Transaction(name, began, time.monotonic(), reads, appends, outcome)

    def _check(self, below):
        with self.lock:
            over = [self._histories.pop(g) for g in list(self._histories) if g < below]
            self.checked += sum(map(len, over))
        for history in over:
            self.complaints.extend(anomalies(history))

    def close(self):
        """After the threads have stopped."""
        self._check(below=max(self._generations) + 1)
