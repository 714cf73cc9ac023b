"""The nodes of one store, and requests that are repeated until their outcome is known."""
import collections
import contextlib
import errno
import glob
import http.client
import itertools
import math
import os
import subprocess
import time

from failing_calls import FailingCalls
from harness import Cluster, Failure, die_with_parent, expect

TIMEOUT = "30s"  # of one attempt
DEADLINE_S = 240  # of all attempts, or of a wait
RECOVERY_S = 3  # for so long after a disturbance, a request may still fail with any error
_RETRYABLE_STATUSES = (429, 503, 504)
_RETRYABLE_EXITS = (5, 6)

# `link_error` names the errno with which every hard link is refused.
Shape = collections.namedtuple(
    "Shape", "nodes founded_together shards replicas disks memory link_error",
    defaults=(1, False, 1, 1, 1, None, None))


class Store(Cluster):
    def __init__(self, build, folder, shape, with_faults):
        os.mkdir(folder)
        super().__init__(build, folder)
        self.shape = shape
        self.members = []  # the nodes that were started and not removed
        self.calls = {}  # of each node, if its system calls can fail
        self.damaged_files = []  # by a step
        self._with_faults = with_faults
        self._stopped = set()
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
        self.members = [*self.members, node.await_ports(DEADLINE_S)]
        self.wait("the node is ready", lambda: node.call("GET", "/readyz").status == 200)

    def _spawn_new(self, node):
        for disk in range(1, self.shape.disks):
            node.flags += ["--data", f"{node.folder}-disk{disk}"]
        if self.shape.memory:
            node.flags += ["--memory", self.shape.memory]
        if self._with_faults:
            self.calls[node] = FailingCalls(node, prefix=node.folder)  # all of its disks
        if self.shape.link_error:
            self.calls[node].fail("link", getattr(errno, self.shape.link_error))
        node.spawn()

    def close(self):
        self._closed = True
        super().close()

    def member(self, index):
        return self.members[index % len(self.members)]

    def some_members(self, index):
        """One, or all if `index` is None."""
        return self.members if index is None else [self.member(index)]

    def _endpoints(self):
        return ",".join(f"{node.host}:{node.rpc}" for node in self.members)

    @contextlib.contextmanager
    def disturbed(self):
        """Meanwhile, requests may fail with any error. They may never answer wrongly."""
        self._disturbed_until = math.inf
        yield
        self._disturbed_until = time.monotonic() + RECOVERY_S

    @contextlib.contextmanager
    def stopping(self, nodes):
        """Meanwhile, these nodes need not run."""
        self._stopped = set(nodes)
        with self.disturbed():
            yield
        self._stopped = set()

    def was_disturbed_since(self, moment):
        """`moment` is of time.monotonic."""
        return moment < self._disturbed_until

    def expect_running(self):
        expect(not self._closed, "the store is closed")
        for node in self.members:
            process = node.process
            if process.poll() is not None and node not in self._stopped:
                # A restart may have replaced the process since the first line.
                expect(process is not node.process or node not in self.members,
                       f"node {node.number} exited with {process.returncode}")

    def expect_no_failed_file(self):
        for path in glob.glob(os.path.join(self.folder, "*", "FAILED")):
            with open(path, encoding="utf-8", errors="replace") as reason:
                raise Failure(f"{path}: {reason.read()}")

    def wait(self, what, attempt):
        """Repeats `attempt` until it returns something true. `what` may be a function."""
        deadline, pause = time.monotonic() + DEADLINE_S, 0.02
        while True:
            self.expect_running()
            with contextlib.suppress(ConnectionError, TimeoutError, http.client.HTTPException):
                if result := attempt():
                    return result
            self.expect_no_failed_file()
            expect(time.monotonic() < deadline,
                   f"after {DEADLINE_S} s still not: {what() if callable(what) else what}")
            time.sleep(pause)
            pause = min(pause * 1.5, 0.5)

    def request(self, method, target, body=None, headers=None, statuses=(200,), timeout=TIMEOUT):
        """Asks the nodes in turn. The request must be safe to repeat."""
        if timeout:
            target += f"{'&' if '?' in target else '?'}timeout={timeout}"
        last = None

        def attempt():
            nonlocal last
            began, node = time.monotonic(), self.member(next(self._turn))
            last = node.call(method, target, body, headers, timeout=DEADLINE_S / 2)
            if last.status in statuses:
                return last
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

    def run_once(self, *arguments, stdin=os.devnull, interrupt=None):
        """Runs `decree`. `interrupt` is a delay in seconds, and the signal to send after it."""
        command = [self.program("decree"), "--endpoints", self._endpoints(), "--timeout", TIMEOUT,
                   *arguments]
        deadline = time.monotonic() + DEADLINE_S
        with open(stdin, "rb") as source, subprocess.Popen(
                command, stdin=source, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                preexec_fn=die_with_parent) as process:
            try:
                while True:
                    with contextlib.suppress(subprocess.TimeoutExpired):
                        out, err = process.communicate(timeout=interrupt[0] if interrupt else 1)
                        return subprocess.CompletedProcess(arguments, process.returncode, out, err)
                    if interrupt:
                        process.send_signal(interrupt[1])
                        interrupt = None
                    self.expect_running()
                    expect(time.monotonic() < deadline,
                           f"decree {' '.join(arguments)} still runs after {DEADLINE_S} s")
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
