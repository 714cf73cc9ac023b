"""A backup holds one instant, however much is written between its cut and its checkpoints."""
import glob
import json
import random
import signal

from backups import restore_backup, start_backup, take_backup
from batches import batch, op, results
from harness import expect, wait_until
from load import Threads, keys_of_every_shard, kv
from machines import hurtable, set_faults


def _long_keys(tag, first, count=500):
    """Each takes 1 KiB of the memory of a cut."""
    return [op("put", f"{{{tag}}}{number}".ljust(1000, "k"), value="")
            for number in range(first, first + count)]


def _exported(cluster, node):
    done = cluster.cli("export", "--format", "tsv", "-", node=node)
    expect(done.returncode == 0, f"{done}")
    return dict(line.split("\t") for line in done.stdout.decode().splitlines())


def test_a_cut_outlasts_more_keys_than_it_can_remember(cluster):
    hurtable(cluster)
    node = cluster.first(32)
    keys = list(keys_of_every_shard(node, 32))
    results(node, [op("put", key, value="before") for key in keys])
    last = max(keys, key=lambda key: int(node.call("GET", kv(key)).headers["Decree-Shard"]))

    def checkpoints():
        return len(glob.glob(f"{node.folder}/staging/frozen-*"))
    set_faults(node, sync_delay_us=100_000)
    backup = start_backup(cluster, cluster.path("backup"), arrived=None)
    wait_until("the backup has its cut", checkpoints, 60, 0.01)
    backup.send_signal(signal.SIGSTOP)
    set_faults(node)
    expect(checkpoints() < 24, "the last shard has its checkpoint already")
    results(node, [op("put", key, value="after") for key in keys])
    for first in range(0, 36_000, 500):
        results(node, _long_keys(last, first))
    backup.send_signal(signal.SIGCONT)
    out, error = backup.communicate(timeout=120)
    expect(backup.returncode == 0 and json.loads(out)["one_instant"], f"{out!r} {error!r}")
    expect(json.loads(out)["records"] == len(keys), f"it holds a later instant: {out!r}")
    node.kill()
    restored = _exported(cluster, restore_backup(cluster, cluster.path("backup"), 1))
    expect(restored == dict.fromkeys(keys, "before"), f"{restored}")


class _Writers(Threads):
    """Write without rest: large values, many keys, and a number to each of `counters` in turn."""

    def __init__(self, node, counters):
        super().__init__(5)
        self.node, self.counters, self.rounds = node, counters, [0] * 3

    def _run(self, number):
        rng = random.Random(number)
        large = rng.randbytes(1 << 19)
        while not self._stop.is_set():
            kind = min(number, 1 + number % 2)
            if kind == 0:
                written = self._count()
            elif kind == 1:
                written = self._put(f"large/{rng.randrange(64)}", large)
            else:
                ops = _long_keys(rng.randrange(8), 500 * rng.randrange(10))
                written = batch(self.node, ops).status == 200
            self.rounds[kind] += written

    def _put(self, key, value):
        return self.node.call("PUT", kv(key) + "?timeout=50s", value, timeout=60).status < 300

    def _count(self):
        for key in self.counters:
            while not self._put(key, b"%d" % (self.rounds[0] + 1)):
                if self._stop.is_set():
                    return False
        return True

    def await_more(self):
        before = list(self.rounds)
        wait_until("each kind is written",
                   lambda: all(now > then + 2 for now, then in zip(self.rounds, before)), 120)
        return self.rounds[0]


def test_a_backup_holds_one_instant_under_saturating_writes_with_little_memory(cluster):
    node = cluster.first(8, "--memory", "128MiB")
    counters = [f"count/{number}" for number in range(16)]
    acknowledged = {}
    with _Writers(node, counters) as writers:
        for name in ("first", "second"):
            directory = cluster.path(f"backups/{name}")
            acknowledged[directory] = writers.await_more()
            expect(take_backup(cluster, directory)["one_instant"], name)
    node.kill()
    for directory, least in acknowledged.items():
        restored = restore_backup(cluster, directory, 1, "--prefix", "count/")
        found = _exported(cluster, restored)
        restored.kill()
        counts = [int(found[key]) for key in counters]
        in_turn = counts == sorted(counts, reverse=True) and counts[0] - counts[-1] <= 1
        expect(in_turn, f"no instant had {counts}")
        expect(counts[-1] >= least, f"{counts}, but {least} was acknowledged before")
