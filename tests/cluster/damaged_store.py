"""A stopped single node whose files a test damages, and its recovery."""
import collections
import hashlib
import os
import random
import re
import shutil
import subprocess
import time
from pathlib import Path

from harness import expect, wait_until
from load import kv
from splits import run


def empty(file):
    os.truncate(file, 0)


def cut(file):
    os.truncate(file, file.stat().st_size // 2)


def flip(file, share=0.4):
    data = bytearray(file.read_bytes())
    data[int(len(data) * share)] ^= 1
    file.write_bytes(data)


def newest(directory, pattern):
    return max(directory.glob(pattern))


class Store:
    """A stopped single node. Its log has dropped all slots, unless `trimmed` is false.

    If `overwritten`, older files hold an older value of each key, which must never come back. An
    intact store would compact those as soon as it starts."""

    def __init__(self, cluster, shards, *flags, before_stop=None, trimmed=True, overwritten=True):
        self.cluster, self.node = cluster, cluster.first(shards, *flags)
        self.folder = Path(self.node.folder)
        rng = random.Random(1)
        for generation in range(2 if overwritten else 1):
            if trimmed and generation > 0:
                self.restart()
                time.sleep(0.3)  # after 0.1 s, a replica that has just opened looks for garbage
            self.values = {f"k{i:04}": rng.randbytes(5000 if i % 8 == 0 else 150).hex()
                           for i in range(120 * shards)}
            lines = "".join(f"{key}\t{value}\n" for key, value in self.values.items())
            run(cluster, "import", "--format", "tsv", "-", stdin=lines.encode())
        if before_stop:
            if trimmed:
                self.restart()
            before_stop(self)
            run(cluster, "compact")
        self.shard_of, self.version_of = {}, {}
        for key in self.values:
            answer = self.call("GET", key)
            self.shard_of[key] = int(answer.headers["Decree-Shard"])
            self.version_of[key] = int(answer.etag.strip('"'))
        if trimmed:
            if before_stop or not overwritten:
                self.restart()
            self.stop()  # a stop flushes a long log, and drops it
        else:
            self.node.kill()
        self._saved = cluster.path("saved")
        shutil.copytree(self.folder, self._saved, ignore=shutil.ignore_patterns("RESERVE"))

    def call(self, method, key, body=None):
        return self.node.call(method, kv(key) + "?timeout=30s", body, timeout=35)

    def stop(self):
        expect(self.node.terminate(60) == 0, self.node.log())

    def restart(self):
        self.stop()
        self.node.start()

    def reset(self):
        self.node.kill()
        shutil.rmtree(self.folder)
        shutil.copytree(self._saved, self.folder)

    def rows(self, shard):
        return next(self.folder.parent.glob(f"node1*/rows/{shard}-*"))

    def files(self, *parts):
        return {str(file.relative_to(self.folder)): hashlib.sha256(file.read_bytes()).digest()
                for part in parts for file in (self.folder / part).rglob("*") if file.is_file()}

    def recover(self, *flags, shards="all", status=0):
        done = subprocess.run([*self.node.command(), "--recover", shards, *flags], text=True,
                              capture_output=True, env={**os.environ, **self.node.environment},
                              stdin=subprocess.DEVNULL, timeout=120, check=False)
        expect(status is None or done.returncode == status, f"expected {status}: {done}")
        return done.stdout + done.stderr

    def expect_refusal(self):
        before = self.files("rows")
        self.node.spawn()
        wait_until("the start ends or serves", lambda: not self.node.alive()
                   or os.path.exists(self.node.ports_path), every=0.02)
        expect(not self.node.alive(), "the node serves")
        expect("decreed --recover all" in self.node.log(700), self.node.log())
        left = set(self.files("rows", "damaged").values())
        deleted = {name for name, data in before.items()
                   if name.endswith((".sst", ".blob")) and data not in left}
        expect(not deleted, f"the start has deleted {deleted}")

    def salvage(self, *damaged):
        """A dry run, and then the recovery. `damaged` are the directories that it must keep."""
        parts = ("rows", "meta", "log", "damaged")
        before = self.files(*parts)
        asked = self.recover()
        expect("Nothing was changed" in asked, asked)
        expect(self.files(*parts) == before, "the dry run has changed files")
        report = self.recover("--accept-loss")
        kept = Path(re.search(r"are kept in (\S+)\.\n", report)[1]).relative_to(self.folder)
        expect(asked.startswith((self.folder / kept / "REPORT").read_text()), asked)
        self.node.start()
        prefixes = tuple(f"{directory.relative_to(self.folder)}/" for directory in damaged)
        wanted = {f"{kept}/{name}": data for name, data in before.items()
                  if name.startswith(prefixes)}
        wanted.update({name: data for name, data in before.items() if name.startswith("damaged")})
        expect(wanted.items() <= self.files("damaged").items(), f"not all of {damaged} is kept")
        return report

    def await_decrees(self, count):
        wait_until("the decree log has the losses", lambda: count == sum(
            decree["kind"] == "shard_recovered" and decree["outcome"] == "ok"
            for decree in self.node.get_json("/v1/admin/decrees", 60)["decrees"]), 60)

    def expect_values(self, report):
        """Exactly what the report names is lost. Returns the lost keys."""
        lines = run(self.cluster, "export", "--format", "tsv", "--prefix", "k0", "-").stdout
        found = dict(line.split("\t") for line in lines.decode().splitlines())
        expect(found.items() <= self.values.items(), "a key has a wrong value")
        lost = self.values.keys() - found.keys()
        sizes = collections.Counter(self.shard_of.values())
        named = {int(shard): sizes[int(shard)] if amount == "all" else int(amount)
                 for shard, amount in re.findall(r"shard (\d+) loses (all|\d+) ", report)}
        expect(collections.Counter(self.shard_of[key] for key in lost)
               == +collections.Counter(named),
               f"{len(lost)} keys are lost after:\n{report}")
        for key in {self.shard_of[key]: key for key in lost}.values():
            answer = self.call("PUT", key, self.values[key].encode())
            expect(answer.status == 201, f"put {key}: {answer}")
            expect(int(answer.etag.strip('"')) > max(self.version_of.values()), "an old version")
        run(self.cluster, "check")
        return lost
