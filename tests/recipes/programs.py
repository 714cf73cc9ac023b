"""Runs the programs of client/examples/python as a user does."""
import contextlib
import json
import os
import subprocess
import sys
from pathlib import Path

from harness import die_with_parent, expect, wait_until

ROOT = Path(__file__).resolve().parents[2]
PATIENCE_S = 120


class Program:
    """`servers` are the nodes or proxies that it is told of, in this order."""

    def __init__(self, servers, *arguments):
        addresses = ",".join(f"127.0.0.1:{server.http}" for server in servers)
        self.arguments = arguments
        self.process = subprocess.Popen(
            [sys.executable, "-B", *arguments], cwd=ROOT / "client/examples/python",
            env={**os.environ, "NODES": addresses, "PYTHONUTF8": "1",
                 "PYTHONPATH": str(ROOT / "client/python")}, stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, preexec_fn=die_with_parent)
        os.set_blocking(self.process.stdout.fileno(), False)
        self._output = b""

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()
        self.process.stdout.close()

    def lines(self):
        """The complete lines that it has printed so far."""
        self._output += self.process.stdout.read() or b""
        return [line.decode() for line in self._output.split(b"\n")[:-1]]

    def wait_for(self, what, condition):
        def holds():
            ended = self.process.poll() is not None
            lines = self.lines()
            expect(condition(lines) or not ended, f"{self.arguments} ended: {lines}")
            return condition(lines)
        wait_until(f"{self.arguments} {what}", holds, PATIENCE_S, every=0.02)
        return self.lines()

    def finish(self, status=0):
        lines = self.wait_for("ends", lambda _: self.process.poll() is not None)
        expect(self.process.returncode == status, f"{self.arguments}: {lines}")
        return lines


def run(servers, *arguments, status=0):
    with Program(servers, *arguments) as program:
        return program.finish(status)


def run_together(servers, commands):
    """Starts each command at another server. Returns the lines of each."""
    with contextlib.ExitStack() as stack:
        programs = [stack.enter_context(Program(servers[i % len(servers):] + servers, *command))
                    for i, command in enumerate(commands)]
        return [program.finish() for program in programs]


def apply(node, *ops):
    answer = node.call("POST", "/v1/batch?timeout=60s", json.dumps({"ops": ops}), timeout=70)
    expect(answer.status == 200, f"{ops}: {answer}")
    return answer.json()["results"]


def put(node, key, value, **options):
    apply(node, {"op": "put", "key": key, "value": value, **options})


def get(node, key):
    return apply(node, {"op": "get", "key": key})[0].get("value")
