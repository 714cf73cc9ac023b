"""The previous release, as scripts/build-release.sh makes it, and data to check against it."""
import os
import random
from pathlib import Path

from harness import expect
from load import kv

LEVEL = 7  # the newest format level of the release
CURRENT_LEVEL = 8
BUILD = Path(os.environ["DECREE_RELEASE_BUILD"])
SOURCE = BUILD.parent
DAEMON = str(BUILD / "decreed")
CLI = str(BUILD / "decree")


def start_nodes_with(cluster, program):
    cluster.outfit = lambda node: setattr(node, "program", program)


def expect_running(node, program):
    expect(os.path.samefile(f"/proc/{node.process.pid}/exe", program),
           f"node {node.number} does not run {program}")


def run_cli(cluster, *arguments, status=0, **options):
    done = cluster.cli("--timeout", "20s", *map(str, arguments), **options)
    expect(done.returncode == status, f"expected exit status {status}: {done}")
    return done.stdout


class Sample:
    """Writes one of everything that a shard stores, and checks it later."""

    def __init__(self, node):
        rng = random.Random(1)
        self.values = {b"key/%d" % i: rng.randbytes(200) for i in range(300)}
        # These force flushes, so that the data is in table files as well as in the log.
        self.values |= {b"large/%d" % i: rng.randbytes(1 << 20) for i in range(24)}
        self.values |= {bytes(range(256)): bytes(range(256)), b"empty": b"", b"{tag}a": b"\t\\n"}
        self.versions = {key: self._call(node, "PUT", key, value).etag
                         for key, value in self.values.items()}
        self._call(node, "PUT", "deleted", b"gone")
        self._call(node, "DELETE", "deleted")
        self._call(node, "PUT", "expiring", b"soon", query="&ttl=1h")
        self.expiry = self.expiry_at(node)
        expect(self.expiry, "a key with a TTL has no Decree-Expires-At")
        self.first_answer = self._idempotent_put(node)

    @staticmethod
    def _call(node, method, key, body=None, headers=None, query=""):
        answer = node.call(method, f"{kv(key)}?timeout=20s{query}", body, headers, timeout=30)
        expect(answer.status < 300, f"{method} {key!r} at node {node.number}: {answer}")
        return answer

    def _idempotent_put(self, node):
        answer = self._call(node, "PUT", "once", b"1", {"Idempotency-Key": "sample"})
        return answer.status, answer.etag

    def expiry_at(self, node):
        return self._call(node, "GET", "expiring").headers.get("Decree-Expires-At")

    def expect_values(self, node):
        for key, value in self.values.items():
            expect(self._call(node, "GET", key).body == value, f"the value of {key!r} changed")
        expect(node.call("GET", kv("deleted")).status == 404, "a deleted key came back")

    def expect_unchanged(self, node):
        self.expect_values(node)
        for key, version in self.versions.items():
            expect(self._call(node, "HEAD", key).etag == version, f"the version of {key!r} changed")
        expect(self.expiry_at(node) == self.expiry, "the expiry time changed")
        expect(self._idempotent_put(node) == self.first_answer, "a repeated request ran again")
