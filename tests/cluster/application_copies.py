"""Copies of client/examples/session_service.cc, and users behind a load balancer."""
import collections
import os
import random
import shutil
import signal
import subprocess
import threading
import time

from harness import Skipped, die_with_parent, expect, http_call, wait_until

PROGRAM = "client/examples/session_service"


def require_example(cluster):
    if not os.path.exists(cluster.program(PROGRAM)):
        raise Skipped("this build has no examples")


class Copy:
    """With `join`, an ephemeral member. Otherwise a caching client of `uri`."""

    def __init__(self, cluster, number, uri=None, join=()):
        self.port, self.folder = cluster.free_port(), cluster.path(f"copy{number}")
        how = ["--member", self.folder, "127.0.0.1:0", *join] if join else [uri]
        with open(self.folder + ".log", "wb") as log:
            self.process = subprocess.Popen(
                [cluster.program(PROGRAM), str(self.port), *how],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, preexec_fn=die_with_parent)
        self.requests = 0  # in flight

    def log(self):
        with open(self.folder + ".log", encoding="utf-8") as log:
            return log.read()

    def is_ready(self):
        expect(self.process.poll() is None, f"a copy has ended: {self.log()}")
        return "listening" in self.log()


class Deployment:
    def __init__(self, cluster, servers):
        require_example(cluster)
        self._cluster = cluster
        self._addresses = [f"{node.host}:{node.rpc}" for node in servers]
        self._started = []
        self._lock = threading.Lock()
        self.serving = []
        self.hits = 0  # of the copies that have stopped

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for copy in self._started:
            copy.process.kill()
            copy.process.wait()

    def start(self, count, members=False):
        how = ({"join": self._addresses} if members else
               {"uri": f"decree://{','.join(self._addresses)}/?cache=16MiB"})
        new = [Copy(self._cluster, len(self._started) + i, **how) for i in range(count)]
        self._started += new
        for copy in new:
            wait_until("a new copy is ready", copy.is_ready, 120, 0.02)
            with self._lock:
                self.serving.append(copy)

    def stop(self, copies, crash=False):
        """All at once, after the load balancer has let go of them. Their disks are deleted."""
        with self._lock:
            self.serving = [copy for copy in self.serving if copy not in copies]
        wait_until("their requests end", lambda: not any(each.requests for each in copies), 60)
        for copy in copies:
            copy.process.send_signal(signal.SIGKILL if crash else signal.SIGTERM)
        for copy in copies:
            status = copy.process.wait(120)
            expect(crash or status == 0, f"a copy has ended with {status}: {copy.log()}")
            self.hits += 0 if crash else int(copy.log().splitlines()[1].split()[0])
            if os.path.isdir(copy.folder):
                shutil.rmtree(copy.folder)

    def call(self, method, target, token="", body=b""):
        with self._lock:
            copy = random.choice(self.serving)
            copy.requests += 1
        try:
            return http_call(copy.port, method, target, body, {"Authorization": token}, timeout=30)
        finally:
            with self._lock:
                copy.requests -= 1


class Users:
    """Each request goes to any copy, and must see what the one before it has done."""

    def __init__(self, deployment):
        self._deployment = deployment
        self._stop = threading.Event()
        self._threads = [threading.Thread(target=self._run, args=(n,)) for n in range(3)]
        self.sessions = {}  # token: user, or None after the logout
        self.answers = collections.Counter()
        self.failures = []

    def __enter__(self):
        for thread in self._threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self._stop.set()
        for thread in self._threads:
            thread.join()

    def _expect(self, status, text, *request):
        answer = self._deployment.call(*request)
        self.answers[answer.status] += 1
        expect(answer.status == status and text in (None, answer.body.decode()),
               f"{time.strftime('%H:%M:%S')} {request}: {answer}, expected {status} {text}")
        return answer.body.decode()

    def check(self, token):
        user = self.sessions[token]
        self._expect(200 if user else 401, user, "GET", "/me", token)

    def _visit(self, user, tokens):
        token = self._expect(201, None, "POST", "/login", "", user.encode())
        self.sessions[token] = user
        tokens.append(token)
        for order in (1, 2):
            self._expect(201, str(order), "POST", "/orders", token)
        for _ in range(30):
            self.check(random.choice(tokens[-4:]))
            self._stop.wait(0.004)
        if self.sessions[leaving := random.choice(tokens[-4:])]:
            self._expect(200, None, "POST", "/logout", leaving)
            self.sessions[leaving] = None
            self.check(leaving)

    def _run(self, number):
        tokens = []
        try:
            while not self._stop.is_set():
                self._visit(f"user{number}-{len(tokens)}", tokens)
        except Exception as error:
            self.failures.append(repr(error))

    def go_on(self, requests=200):
        wanted = self.answers.total() + requests
        wait_until("more requests", lambda: self.failures or self.answers.total() > wanted, 60)
        expect(not self.failures, f"{self.failures}")
