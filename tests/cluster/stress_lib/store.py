"""The nodes of one store, and requests that are repeated until their outcome is known."""
import collections
import contextlib
import errno
import http.client
import itertools
import os
import re
import subprocess
import time
from pathlib import Path

from failing_calls import FailingCalls
from harness import Cluster, Failure, die_with_parent, expect

TIMEOUT = "30s"  # of one attempt
DEADLINE_S = 240  # of all attempts, or of a wait
# While an only copy is damaged, its error is due at once.
_TIMEOUT_WITH_DAMAGE = "1s"
_DEADLINE_WITH_DAMAGE_S = 20
RECOVERY_S = 3  # for so long after a disturbance, a request may still fail with any error
_RETRYABLE_STATUSES = (429, 503, 504)
_RETRYABLE_EXITS = (5, 6)
_SHOWN_CHARACTERS = 300  # of an expected error
EMBEDDING_PROGRAM = "decree-checked-node"

# `link_error` names the errno with which every hard link is refused.
Shape = collections.namedtuple(
    "Shape", "nodes founded_together shards replicas disks memory link_error embedded",
    defaults=(1, False, 1, 1, 1, None, None, False))


class LifeEnded(Exception):
    """The store cannot go on, through no fault of its own."""


class DamageReported(LifeEnded):
    """An error has named a damaged file that no other node can replace."""


def _expect_excused_exit(node, status, errors, damages):
    excuses = [each for each in damages
               if each.node is node and (each.may_retire_disk or not each.is_redundant)]
    expect(status == 1 and any(each.is_named_in(errors) for each in excuses),
           f"node {node.number} exited with {status}" +
           (f", and no error names a damaged file: {errors}" if excuses and status == 1 else ""))


class Store(Cluster):
    def __init__(self, build, folder, shape, with_faults):
        os.mkdir(folder)
        super().__init__(build, folder)
        self.shape = shape
        self.members = []  # the nodes that were started and not removed
        self.calls = {}  # of each node, if its system calls can fail
        self.damages = []  # of harms.Damage
        self.stopped = set()  # the members that need not run
        self._with_faults = with_faults
        self._log_offsets = {}  # of each node, where its last start begins
        self._disturbances = 0
        self._disturbed_until = 0
        self._turn = itertools.count()
        self._closed = False

    def found(self):
        shape = self.shape
        if shape.founded_together:
            nodes = self.gatherers(shape.nodes, shape.shards)
        else:
            nodes = [self.new_node("--shards", str(shape.shards))]
        for node in nodes:
            node.flags += ["--replicas", str(shape.replicas)]
            self._spawn_new(node)
        self.members = [node.await_ports(DEADLINE_S) for node in nodes]
        while len(self.members) < shape.nodes:
            self.add_node()
        self.await_health()

    def add_node(self):
        node = self.new_node("--join", self._endpoints())
        self._spawn_new(node)
        # The request tells if damage to the placement group keeps the node out.
        self.wait(f"node {node.number} has joined", lambda: self.admin("cluster") and (
            os.path.exists(node.ports_path) or not node.alive()))
        self.members = [*self.members, node.await_ports(DEADLINE_S)]
        self.wait("the node is ready", lambda: node.call("GET", "/readyz").status == 200)

    def rejoin(self, node, name):
        """Starts a member whose directories are empty. It gets a new ID."""
        node.flags = ["--join", self._endpoints(without=node), "--name", name]
        self._spawn_new(node)
        node.await_ports(DEADLINE_S)

    def disks_of(self, node):
        return [Path(node.folder),
                *(Path(f"{node.folder}-disk{disk}") for disk in range(1, self.shape.disks))]

    def _spawn_new(self, node):
        if self.shape.embedded:
            node.program = self.program(EMBEDDING_PROGRAM)
        for disk in self.disks_of(node)[1:]:
            node.flags += ["--data", str(disk)]
        if node.number % 2 == 0:  # A cluster may mix both choices.
            node.flags += ["--leases", "on"]
        if self.shape.memory:
            node.flags += ["--memory", self.shape.memory]
        if self._with_faults:
            self.calls[node] = FailingCalls(node, prefix=node.folder)  # all of its disks
        if self.shape.link_error:
            self.calls[node].fail("link", getattr(errno, self.shape.link_error))
        self.spawn(node)

    def spawn(self, node):
        exists = os.path.exists(node.log_path)
        self._log_offsets[node] = os.path.getsize(node.log_path) if exists else 0
        node.spawn()

    def errors_of(self, node):
        """Those that it has logged since its last start."""
        with open(node.log_path, "rb") as log:
            log.seek(self._log_offsets[node])
            return b"".join(line for line in log if b"level=error" in line).decode(errors="replace")

    def close(self):
        self._closed = True
        super().close()

    def member(self, index):
        return self.members[index % len(self.members)]

    def some_members(self, index):
        """One, or all if `index` is None."""
        return self.members if index is None else [self.member(index)]

    def _endpoints(self, without=None):
        return ",".join(f"{node.host}:{node.rpc}" for node in self.members if node is not without)

    @contextlib.contextmanager
    def disturbed(self):
        """Meanwhile, requests may fail with any error. They may never answer wrongly."""
        self._disturbances += 1
        yield
        self._disturbed_until = time.monotonic() + RECOVERY_S
        self._disturbances -= 1

    @contextlib.contextmanager
    def stopping(self, nodes):
        """Meanwhile, these nodes need not run."""
        self.stopped = set(nodes)
        with self.disturbed():
            yield
        self.stopped = set()

    def was_disturbed_since(self, moment):
        """`moment` is of time.monotonic."""
        return self._disturbances > 0 or moment < self._disturbed_until

    def expect_running(self):
        expect(not self._closed, "the store is closed")
        for node in self.members:
            process = node.process
            if process.poll() is None or node in self.stopped:
                continue
            damages, errors = self.damages, self.errors_of(node)
            # A restart may have replaced the process since the first line.
            if process is node.process and node in self.members and node not in self.stopped:
                _expect_excused_exit(node, process.returncode, errors, damages)
                self._raise_if_reported(errors)

    def expect_excused_exit(self, node):
        _expect_excused_exit(node, node.process.returncode, self.errors_of(node), self.damages)

    def _raise_if_reported(self, error):
        only_copies = self._only_copies()
        if any(each.is_named_in(error) for each in only_copies):
            raise DamageReported(error.strip()[:_SHOWN_CHARACTERS])
        expect(not only_copies or not re.search("(?i)corruption|is damaged", error) or
               any(each.is_named_in(error) for each in self.damages),
               f"an error does not name the damaged file: {error}")

    def raise_if_disk_retired(self, error=""):
        """A node serves on from its other disks, so only its log tells why requests time out, or
        why `error` says that a disk has failed."""
        for each in self._only_copies():
            if (each.may_retire_disk or f"disk {each.disk} " in error) and self.shape.disks > 1:
                if each.is_named_in(errors := self.errors_of(each.node)):
                    raise DamageReported(errors.strip()[:_SHOWN_CHARACTERS])

    def _only_copies(self):
        return [each for each in self.damages if not each.is_redundant]

    def has_damaged_only_copy(self):
        return bool(self._only_copies())

    def _timeout(self, wanted):
        """A read of a damaged only copy waits for a repair until its timeout."""
        return _TIMEOUT_WITH_DAMAGE if self._only_copies() else wanted

    def _deadline_s(self):
        return min(DEADLINE_S, _DEADLINE_WITH_DAMAGE_S) if self._only_copies() else DEADLINE_S

    def expect_no_failed_file(self):
        excused = {each.disk / "FAILED" for each in self.damages if each.may_retire_disk}
        for path in set(Path(self.folder).glob("*/FAILED")) - excused:
            raise Failure(f"{path}: {path.read_text(encoding='utf-8', errors='replace')}")

    def wait(self, what, attempt):
        """Repeats `attempt` until it returns something true. `what` may be a function."""
        began, pause = time.monotonic(), 0.02
        while True:
            self.expect_running()
            with contextlib.suppress(ConnectionError, TimeoutError, http.client.HTTPException):
                if result := attempt():
                    return result
            self.expect_no_failed_file()
            self.raise_if_disk_retired()
            seconds = time.monotonic() - began
            expect(seconds < self._deadline_s(),
                   f"after {seconds:.0f} s still not: {what() if callable(what) else what}")
            time.sleep(pause)
            pause = min(pause * 1.5, 0.5)

    def request(self, method, target, body=None, headers=None, statuses=(200,), timeout=TIMEOUT):
        """Asks the nodes in turn. The request must be safe to repeat."""
        if timeout:
            target += f"{'&' if '?' in target else '?'}timeout={self._timeout(timeout)}"
        last = None

        def attempt():
            nonlocal last
            began, node = time.monotonic(), self.member(next(self._turn))
            last = node.call(method, target, body, headers, timeout=DEADLINE_S / 2)
            if last.status in statuses:
                return last
            self._raise_if_reported(last.body.decode(errors="replace"))
            expect(last.status in _RETRYABLE_STATUSES or
                   (last.status == 500 and self.was_disturbed_since(began)),
                   f"{method} {target[:200]} at node {node.number}: {last.status} {last.body!r}")
            return None
        return self.wait(lambda: f"{method} {target[:200]} succeeds: {last}", attempt)

    def admin(self, path):
        return self.request("GET", f"/v1/admin/{path}").json()

    def await_health(self):
        def is_healthy():
            facts = self.admin("cluster")
            return not (facts["shards_under_replicated"] or facts["shards_leaderless"] or
                        facts["moves_active"])
        self.wait("every shard has its voters and a leader, and none moves", is_healthy)

    def run_once(self, *arguments, stdin=os.devnull, interrupt=None, timeout=TIMEOUT):
        """Runs `decree`. `interrupt` is a delay in seconds, and the signal to send after it."""
        command = [self.program("decree"), "--endpoints", self._endpoints(),
                   "--timeout", self._timeout(timeout), *arguments]
        began = time.monotonic()
        with open(stdin, "rb") as source, subprocess.Popen(
                command, stdin=source, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                preexec_fn=die_with_parent) as process:
            try:
                while True:
                    with contextlib.suppress(subprocess.TimeoutExpired):
                        out, err = process.communicate(timeout=interrupt[0] if interrupt else 1)
                        if process.returncode > 0:
                            self._raise_if_reported(err.decode(errors="replace"))
                        return subprocess.CompletedProcess(arguments, process.returncode, out, err)
                    if interrupt:
                        process.send_signal(interrupt[1])
                        interrupt = None
                    self.expect_running()
                    self.raise_if_disk_retired()
                    seconds = time.monotonic() - began
                    expect(seconds < self._deadline_s(),
                           f"decree {' '.join(arguments)} still runs after {seconds:.0f} s")
            finally:
                process.kill()

    def run(self, *arguments, again=(), stdin=os.devnull, judge=None):
        """Repeats a command until it succeeds, with the further arguments `again`.

        `judge` sees each attempt that did not succeed. It raises Failure for a wrong answer, and
        returns True for an error that is harmless even without a disturbance."""
        last = None

        def summary():
            return (f"decree {' '.join(last.args)} exited with {last.returncode}: "
                    f"{last.stderr[-1500:].decode(errors='replace')}{last.stdout[-500:]!r}")

        def attempt():
            nonlocal last
            began = time.monotonic()
            last = self.run_once(*arguments, *(again if last else ()), stdin=stdin)
            if last.returncode == 0:
                return last
            expect((judge and judge(last)) or last.returncode in _RETRYABLE_EXITS or
                   (last.returncode == 1 and self.was_disturbed_since(began)), summary())
            return None
        return self.wait(lambda: f"a command succeeds: {summary()}", attempt)
