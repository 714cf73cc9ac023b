"""One client's trouble stays its own: memory, frozen nodes and busy neighbours."""
import json
import os
import re
import signal
from concurrent import futures
from pathlib import Path

from batches import batch, op, results
from harness import Skipped, expect, wait_until
from load import kv
from watcher import Watcher


def test_batches_of_large_gets_stay_within_the_memory_budget(cluster):
    node = cluster.first(64, "--memory", "256MiB")
    process = Path(f"/proc/{node.process.pid}")
    if "libmimalloc" not in (process / "maps").read_text():
        raise Skipped("resident memory depends on the allocator, and this build has another one")
    keys = [f"large/{i}" for i in range(128)]
    for key in keys:
        put = node.call("PUT", kv(key) + "?timeout=60s", b"x" * 1_000_000, timeout=70)
        expect(put.status == 201, f"{put}")
    gets = [op("get", key) for key in keys]

    def status(ops):  # All batches queue behind each other, which a busy machine makes slow.
        body = json.dumps({"ops": ops}).encode()
        return node.call("POST", "/v1/batch?timeout=120s", body, timeout=130).status

    def statuses(ops, count):
        with futures.ThreadPoolExecutor(count) as pool:
            return set(pool.map(lambda i: status(ops(i)), range(count)))
    # A slow machine may refuse some as busy.
    expect({413} <= statuses(lambda _: gets, 24) <= {413, 429}, "too many values")
    expect({413} <= statuses(lambda i: [*gets, op("put", f"record/{i}", value="")], 8) <=
           {413, 429}, "too many values, and a write")
    expect({200} <= statuses(lambda i: gets[i:i + 2], 64) <= {200, 429}, "two values fit")
    peak_mib = int(re.search(r"VmHWM:\s*(\d+)", (process / "status").read_text())[1]) >> 10
    expect(peak_mib <= 320, f"the peak was {peak_mib} MiB")


def test_a_counter_is_the_home_and_a_repeat_adds_once(cluster):
    node = cluster.first(8)
    by_shard = {int(node.call("GET", kv(f"k{i}")).headers["Decree-Shard"]): f"k{i}"
                for i in range(64)}
    ops = [op("add", by_shard[0], delta=1), op("put", by_shard[7], value="record")]

    def home_and_sum(name):
        answer = batch(node, ops, {"Idempotency-Key": name})
        expect(answer.status == 200, f"{answer}")
        return answer.headers["Decree-Shard"], answer.json()["results"][0]["value"]
    for _ in range(2):
        expect(home_and_sum("once") == ("0", "1"), "a batch adds once")
    ops[1]["value"] = "another"
    expect(batch(node, ops, {"Idempotency-Key": "once"}).status == 422, "the key is taken")


def test_a_watch_on_a_node_that_reaches_no_shard_ends(cluster):
    first, *others = cluster.of(3, 4)
    with Watcher([first], "") as watcher:
        try:
            for node in others:
                os.kill(node.process.pid, signal.SIGSTOP)
            wait_until("the stream ends", lambda: watcher.connections > 1, 60)
        finally:
            for node in others:
                os.kill(node.process.pid, signal.SIGCONT)


def test_a_watcher_resumes_whatever_is_written_to_other_keys(cluster):
    node = cluster.first(64)  # Fewer shards keep a longer history each.
    with Watcher([node], "config/") as watcher:
        results(node, [op("put", "config/{busy}", value="1")])
        wait_until("the event arrives", lambda: watcher.events, 30)
        cursor = watcher.last_id
        for _ in range(20):
            put = node.call("PUT", kv("{busy}") + "?timeout=60s", bytes(1 << 20), timeout=70)
            expect(put.status < 300, f"{put}")
        with Watcher([node], "config/", cursor) as resumed, Watcher([node], "", cursor) as wide:
            results(node, [op("put", "config/{busy}", value="2")])
            wait_until("both go on", lambda: "2" in resumed.values() and wide.events, 30)
    expect(all(event == "put" for event, _ in resumed.events), f"{resumed.events}")
    expect(wide.events[0][0] == "reset", "a watcher of all keys has missed something")


def test_a_backup_holds_what_was_there_at_its_cut(cluster):
    """Transfers go on between the cut and the checkpoints, so some shard gets an undo file."""
    node = cluster.first(32)
    accounts = [f"account/{i}" for i in range(64)]
    transfer = [op("add", key, delta=(-1) ** i) for i, key in enumerate(accounts)]
    results(node, transfer)
    for attempt in range(20):
        directory = Path(cluster.path(f"backups/{attempt}"))
        with futures.ThreadPoolExecutor(1) as pool:
            backup = pool.submit(cluster.cli, "backup", str(directory), "-o", "json")
            while not backup.done():
                results(node, transfer)
        expect(json.loads(backup.result().stdout)["whole_transactions"], f"{backup.result()}")
        if any(directory.glob("*/UNDO")):
            break
    expect(any(directory.glob("*/UNDO")), "no shard has an undo file")
    node.kill()
    restored = cluster.first(2)
    done = cluster.cli("restore", str(directory))
    expect(done.returncode == 0, f"{done}")
    balances = {abs(int(read["value"]))
                for read in results(restored, [op("get", key) for key in accounts])}
    expect(len(balances) == 1, f"a transfer is split: {balances}")
