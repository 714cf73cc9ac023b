"""A refused link, a shortage or a passing read error costs no data, no replica and no disk."""
import contextlib
import errno
import itertools
import json
import os
import random
import re
import threading

from backups import take_backup
from failing_calls import SHORTAGES, FailingCalls
from harness import expect, wait_until
from records import write_json_lines
from scenario import SLOW_ELECTIONS
from splits import run, split

GROUP = "hurt"


class _Store:
    """A cluster whose nodes' calls can fail, and the records that it must hold."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.calls = {}
        self.records = {}
        self._numbers = itertools.count()
        cluster.outfit = lambda node: self.calls.update({node: FailingCalls(node)})

    def load(self, count=1500, size=1000):
        """Enough for one shard to ingest. Later loads overwrite earlier ones."""
        rng = random.Random(next(self._numbers))
        records = {f"{size}/{i:05}": rng.randbytes(size // 2).hex() for i in range(count)}
        write_json_lines(records, self.cluster.path("records.jsonl"))
        run(self.cluster, "import", self.cluster.path("records.jsonl"))
        self.records.update(records)

    def new_path(self):
        return self.cluster.path(f"backup{next(self._numbers)}")

    def expect_unharmed(self):
        for node in self.cluster.nodes:
            expect(node.alive(), f"node {node.number} has ended")
            expect(not os.path.exists(node.folder + "/FAILED"), f"node {node.number} has failed")
            expect(_repairs(node) == 0, f"node {node.number} has copied a replica")
            harm = re.search(r".*(is damaged|out of service).*", node.log(1 << 30))
            expect(not harm, harm and harm[0])
        lines = map(json.loads, run(self.cluster, "export", "-").stdout.splitlines())
        expect({line["key"]: line["value"] for line in lines} == self.records, "other records")
        run(self.cluster, "check")


def _repairs(node):
    metrics = node.call("GET", "/metrics").body.decode()
    return int(re.search(r"(?m)^decree_repaired_replicas_total (\d+)$", metrics)[1])


def test_every_job_works_without_hard_links(cluster):
    store = _Store(cluster)
    node = cluster.new_node("--shards", "1", "--data", cluster.path("node1/second"))
    node.folder += "/first"
    os.makedirs(node.folder)
    store.calls[node].fail("link", errno.EPERM)
    node.start()
    store.load()
    run(cluster, "compact")
    backup = take_backup(cluster, store.new_path())
    split(cluster, 0)
    cluster.join()
    cluster.wait_healthy(120)
    expect(store.calls[node].failures("link") >= 3, f"few links were tried: {backup}")
    node.terminate()
    node.start()
    store.expect_unharmed()


def _work_through_shortages(cluster, call):
    """Jobs run while every, every second, ... call fails. A job may fail meanwhile."""
    store = _Store(cluster)
    node = cluster.first(1)
    calls = store.calls[node]
    store.load(count=40, size=20_000)
    failures = 0
    for every, error in zip((1, 2, 3, 7, 17), itertools.cycle(SHORTAGES[call])):
        node.terminate()  # so that the database has to open, and its files are not cached
        node.start()
        calls.fail(call, error, every=every)
        healer = threading.Timer(1.5, calls.heal)
        healer.start()
        cluster.cli("export", "-")
        store.load()
        cluster.cli("compact")
        cluster.cli("backup", store.new_path())
        cluster.cli("check")
        healer.cancel()
        calls.heal()
        failures += calls.failures(call)
        wait_until("a compaction", lambda: cluster.cli("compact").returncode == 0, 60)
        store.expect_unharmed()
    expect(failures > 0, f"no {call} has failed")
    node.kill()
    node.start()
    store.expect_unharmed()


def test_a_shortage_at_open(cluster):
    _work_through_shortages(cluster, "open")


def test_a_shortage_at_read(cluster):
    _work_through_shortages(cluster, "read")


def test_a_shortage_at_stat(cluster):
    _work_through_shortages(cluster, "stat")


def test_a_shortage_at_list(cluster):
    _work_through_shortages(cluster, "list")


def test_a_shortage_at_write(cluster):
    _work_through_shortages(cluster, "write")


def test_a_shortage_at_link(cluster):
    _work_through_shortages(cluster, "link")


def test_a_shortage_at_rename(cluster):
    _work_through_shortages(cluster, "rename")


def test_a_shortage_at_mkdir(cluster):
    _work_through_shortages(cluster, "mkdir")


def test_one_failed_open_of_an_idle_database_is_no_damage(cluster):
    store = _Store(cluster)
    node = cluster.first(1)
    store.load()
    node.terminate()
    node.start()  # the database is read-only now
    store.calls[node].fail("open", errno.ENOMEM, "0-1/CURRENT", times=1)
    store.load()
    wait_until("a compaction", lambda: cluster.cli("compact").returncode == 0, 60)
    expect(store.calls[node].failures("open") == 1, "the database was not opened")
    store.expect_unharmed()


def test_a_node_stops_while_its_manifest_waits_for_space(cluster):
    node = cluster.new_node("--shards", "1")
    calls = FailingCalls(node, node.folder + "/rows/0-1")
    node.start()
    run(cluster, "put", "k", "v" * 100_000)
    run(cluster, "put", "l", "v" * 100_000)
    with calls.failing("write", errno.ENOSPC, ".sst"):  # RocksDB then begins a recovery
        wait_until("a refused flush", lambda: cluster.cli("compact").returncode != 0, 60)
    wait_until("a compaction", lambda: cluster.cli("compact").returncode == 0, 60)
    wait_until("a put", lambda: cluster.cli("put", "k", "w").returncode == 0, 60)
    with open(node.folder + "/rows/0-1/CURRENT", encoding="ascii") as current:
        calls.fail("write", errno.ENOSPC, current.read().strip())
    expect(node.call("POST", "/v1/admin/compact", b"").status == 202, "a compaction")
    wait_until("the manifest waits", lambda: calls.failures("write") > 20, 60)
    calls.fail("write", errno.ENOSPC)
    node.terminate(60)
    calls.heal()
    expect(node.start().call("GET", "/v1/kv/k?timeout=9s").body == b"w", "the last value")


def test_failed_reads_of_the_log_leave_no_lasting_mark(cluster):
    node = cluster.new_node("--shards", "8")
    calls = FailingCalls(node, node.folder + "/log")
    node.start()

    def recycles_the_log():
        with contextlib.suppress(OSError):
            node.call("PUT", "/v1/kv/large", random.randbytes(900_000))
        return calls.failures("read") > 0
    for times in (1, 2):
        for number in range(40):  # votes that stay in the log, and have to be copied
            run(cluster, "put", f"small{number}", str(times))
        calls.fail("read", errno.EIO, times=times)
        wait_until("the log is read", recycles_the_log, 120, every=0)
    expect(node.ended() == 1, "two failures in a row retire the only disk")
    expect(node.start().call("GET", "/v1/kv/small0?timeout=9s").body == b"2", "the last value")


def _three_nodes(cluster):
    store = _Store(cluster)
    node = cluster.of(3, 1, *SLOW_ELECTIONS)[0]
    node.set(rebalance="off")
    store.load()
    run(cluster, "compact")
    return store, node


def _fail_a_get(store, node, error, number):
    """Of a key that no cache holds. Returns once a read has failed."""
    def has_failed():
        store.cluster.cli("shard", "transfer-leader", "0", "--to", str(node.id))
        node.call("GET", f"/v1/kv/1000/{100 + 200 * number:05}?consistency=stale")
        return store.calls[node].failures("read") > 0
    store.calls[node].fail("read", error, ".sst")
    wait_until("a read fails", has_failed, 60)


def _fail_four_gets(cluster, error):
    """Four repairs of one replica would retire the disk."""
    store, node = _three_nodes(cluster)
    for number in range(4):
        _fail_a_get(store, node, error, number)
        store.calls[node].heal()
        if error == errno.EIO:
            wait_until("the files are read again",
                       lambda: node.log(1 << 30).count("is readable again") > number, 30)
    store.expect_unharmed()


def test_reads_without_memory_are_no_damage(cluster):
    _fail_four_gets(cluster, errno.ENOMEM)


def test_a_check_without_memory_finds_no_difference(cluster):
    store, node = _three_nodes(cluster)
    with store.calls[node].failing("read", errno.ENOMEM, ".sst"):
        unchecked = run(cluster, "check", "--shard", "0", status=5)
    expect(b"node 1: unreadable: busy" in unchecked.stderr, unchecked)
    store.expect_unharmed()


def test_a_passing_read_error_is_no_damage(cluster):
    _fail_four_gets(cluster, errno.EIO)


def test_a_lasting_read_error_is_repaired(cluster):
    store, node = _three_nodes(cluster)
    tables = [entry for folder in os.scandir(node.folder + "/rows") if folder.name[:2] == "0-"
              for entry in os.scandir(folder) if entry.name.endswith(".sst")]
    largest = max(tables, key=lambda table: table.stat().st_size)
    store.calls[node].fail("read", errno.EIO, largest.path[len(node.folder):])
    cluster.cli("check")
    wait_until("the copy", lambda: "was repaired" in node.log(1 << 30)
               or not os.path.exists(largest.path), 60)
    store.calls[node].heal()
    wait_until("the repair", lambda: _repairs(node) == 1, 60)
    run(cluster, "check")


def test_a_passing_read_error_in_a_compaction_leaves_the_only_copy_working(cluster):
    store = _Store(cluster)
    node = cluster.first(1)
    for error in (errno.ENOMEM, errno.EIO):
        store.load()
        with store.calls[node].failing("read", error, ".sst"):
            cluster.cli("compact")
        expect(store.calls[node].failures("read") > 0, "the compaction has read nothing")
        store.load()
        wait_until("a compaction", lambda: cluster.cli("compact").returncode == 0, 60)
        wait_until("a check", lambda: cluster.cli("check").returncode == 0, 60)
        store.expect_unharmed()


def test_a_checkpoint_does_not_depend_on_a_look_for_archived_logs(cluster):
    store = _Store(cluster)
    node = cluster.first(1)
    store.load()
    with store.calls[node].failing("stat", errno.ENOMEM, suffix="/archive"):
        take_backup(cluster, store.new_path())
    store.expect_unharmed()
