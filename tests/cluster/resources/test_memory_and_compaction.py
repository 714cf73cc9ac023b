"""The memory budget and `decree compact`."""
import json
import random
import re
from concurrent import futures
from pathlib import Path

from harness import Skipped, expect, wait_until
from load import kv
from openapi_check import Judge
from table_files import table_bytes


def _call(node, method, target, body=None):
    answer = node.call(method, target + "timeout=60s", body, timeout=120)
    expect(answer.status < 300, f"{method} {target}: {answer}")
    return answer


def _require_mimalloc(node):
    if "libmimalloc" not in Path(f"/proc/{node.process.pid}/maps").read_text():
        raise Skipped("resident memory depends on the allocator, and this build has another one")


def _peak_mib(node):
    status = Path(f"/proc/{node.process.pid}/status").read_text()
    return int(re.search(r"VmHWM:\s*(\d+)", status)[1]) >> 10


def test_large_requests_wait_and_memory_stays_within_the_budget(cluster):
    node = cluster.first(16, "--memory", "256MiB")
    _require_mimalloc(node)
    value = random.randbytes(1 << 20)
    with futures.ThreadPoolExecutor(128) as pool:
        list(pool.map(lambda i: _call(node, "PUT", kv(f"key{i}") + "?", value), range(256)))
        read = pool.map(lambda i: _call(node, "GET", kv(f"key{i}") + "?").body == value, range(256))
        expect(all(read), "a value changed")
    peak_mib = _peak_mib(node)
    expect(peak_mib <= 320, f"the peak was {peak_mib} MiB")
    metrics = node.call("GET", "/metrics").body.decode()
    expect(f"\ndecree_memory_budget_bytes {256 << 20}\n" in metrics, "the budget is not reported")


def test_compact_reclaims_space_on_every_replica(cluster):
    first, second, third = cluster.of(3, 2)
    # Overwritten values start a compaction only after ten seconds.
    keys = [kv(f"key{i}") + "?" for i in range(20)]
    for key in keys:
        _call(first, "PUT", key, random.randbytes(50_000))
    done = cluster.cli("compact", node=second)
    expect(done.returncode == 0 and done.stdout.startswith(b"compacted 6 of 6 replicas"), f"{done}")
    for key in keys:
        _call(first, "PUT", key, b"small")
    cluster.expect_equal_replicas()
    expect(all(table_bytes(node) > 1_000_000 for node in cluster.nodes), "nothing to reclaim")

    done = cluster.cli("compact", "-o", "json", node=third)
    result = json.loads(done.stdout)
    expect(done.returncode == 0 and result["replicas_done"] == 6, f"{done}")
    expect(result["bytes_before"] > 3_000_000 and result["bytes_after"] < 300_000, f"{result}")
    wait_until("the old tables are deleted",
               lambda: all(table_bytes(node) < 100_000 for node in cluster.nodes), 20)
    expect(_call(second, "GET", keys[0]).body == b"small", "the compaction lost a key")

    done = cluster.cli("compact", "--shard", "2")
    expect(done.returncode == 3 and b"shards are numbered 0 to 1" in done.stderr, f"{done}")

    third.kill()
    wait_until("node 3 counts as down",
               lambda: first.get_json("/v1/admin/cluster")["nodes_up"] == 2, 30)
    done = cluster.cli("--timeout", "20s", "compact", "--shard", "1")
    expect(done.returncode == 1 and done.stdout.startswith(b"compacted 2 of 3 replicas") and
           b"1 replica on node 3 skipped" in done.stderr, f"{done}")
    judge = Judge(first.get_json("/openapi.json"))
    judge.answer(second, "get", "/v1/admin/compact/{id}",
                 f"/v1/admin/compact/{judge.answer(first, 'get', '/v1/admin/compact')['id']}")
    judge.answer(second, "post", "/v1/admin/compact", body=b'{"shard":0}', status="202")


def test_idle_threads_keep_no_memory_after_large_scans(cluster):
    node = cluster.first(16, "--memory", "128MiB")
    _require_mimalloc(node)
    for first in range(0, 12_000, 500):
        _call(node, "POST", "/v1/batch?", json.dumps({"ops": [
            {"op": "put", "key": f"{number:06}", "value": random.randbytes(2000).hex()}
            for number in range(first, first + 500)]}))
    for reverse in ("false", "true") * 2:
        page = {"cursor": "", "complete": False}
        while not page["complete"]:
            page = _call(node, "GET",
                         f"/v1/kv?limit=5000&reverse={reverse}&cursor={page['cursor']}&").json()
    peak_mib = _peak_mib(node)
    expect(peak_mib <= 128, f"the peak was {peak_mib} MiB")
