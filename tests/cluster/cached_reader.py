"""A process with a caching client, which gets keys on request."""
import contextlib
import subprocess

from harness import Failure, die_with_parent


class Unanswered(Failure):
    """The get has failed."""


class CachedReader:
    def __init__(self, cluster, nodes, options=""):
        addresses = ",".join(f"{node.host}:{node.rpc}" for node in nodes)
        self.process = subprocess.Popen(
            [cluster.program("decree-cached-reader"),
             f"decree://{addresses}/?cache=8MiB{options}"],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, preexec_fn=die_with_parent)
        self.hits = 0

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        with contextlib.suppress(BrokenPipeError):
            self.process.stdin.close()
        self.process.stdout.close()
        self.process.wait()

    def get(self, key):
        """Its value, or None."""
        with contextlib.suppress(BrokenPipeError):
            self.process.stdin.write(key.encode() + b"\n")
            self.process.stdin.flush()
        if not (line := self.process.stdout.readline()):
            raise Unanswered(f"the reader has ended with {self.process.wait()}")
        code, hits, size = line.decode().split()
        self.hits, value = int(hits), self.process.stdout.read(int(size))
        if code not in ("ok", "not_found"):
            raise Unanswered(code)
        return value.decode() if code == "ok" else None

    def is_hit(self, key):
        before = self.hits
        self.get(key)
        return self.hits > before
