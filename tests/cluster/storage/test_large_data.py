"""Data that is on disk only: reads that wait for it, and space that deletes give back."""
import json
import random
from concurrent import futures

from harness import expect, wait_until
from load import kv
from table_files import table_bytes, with_slow_reads


def _call(node, method, key, body=None):
    return node.call(method, kv(key) + "?timeout=30s", body, timeout=40)


def _fill(node, keys):
    """Enough to be flushed to a table."""
    for key in keys:
        expect(_call(node, "PUT", key, random.randbytes(1 << 20)).status == 201, "a put failed")
    wait_until("a table is written", lambda: table_bytes(node) > 3 << 20, 60)


def test_a_hanging_table_read_delays_no_other_shard(cluster):
    control, set_delay = with_slow_reads(cluster)
    node = cluster.first(2, "--workers", "1")
    cold = _call(node, "PUT", "{a}1", b"cold").headers["Decree-Shard"]
    other = next(key for key in map(str, range(100))
                 if _call(node, "PUT", key, b"").headers["Decree-Shard"] != cold)
    _fill(node, [f"{{a}}0{i}" for i in range(6)])
    token = node.get_json("/v1/kv?prefix=%7Ba%7D04&count=true&range_token=true")["range_token"]
    check = json.dumps({"ops": [{"op": "check_range", "token": token},
                                {"op": "delete", "key": "{a}z"}]}).encode()
    # A stop abandons a running flush. The restarted node would then answer from memory at first.
    expect(cluster.cli("--timeout", "60s", "compact").returncode == 0, "the compaction failed")
    expect(node.terminate() == 0, "the stop failed")
    node.start()
    cluster.wait_healthy()
    for key in ("{a}z", other):  # Once these are answered, the log has been replayed.
        _call(node, "PUT", key, b"")
    _call(node, "GET", "{a}02")  # Opens the blob file, so that each read below hangs by itself.
    set_delay(600_000_000)
    with futures.ThreadPoolExecutor(3) as pool:
        try:
            waiting = []
            for request in ((_call, node, "GET", "{a}00"),
                            (node.call, "POST", "/v1/batch?timeout=30s", check,
                             {"Content-Type": "application/json"}, 40),
                            (_call, node, "PUT", "{a}01", b"replaced")):
                delayed = control.read_bytes()[8:]
                waiting.append(pool.submit(*request))
                wait_until("a table read hangs", lambda: control.read_bytes()[8:] != delayed, 20)
            expect(_call(node, "PUT", other, b"new").status == 200, "the other shard is blocked")
            expect(_call(node, "GET", other).body == b"new", "the other shard lost a write")
            expect(not any(request.done() for request in waiting), "nothing waited for the disk")
        finally:
            set_delay(0)
        get, checked, put = (request.result() for request in waiting)
    expect(checked.status == 200, f"the range check failed: {checked}")
    expect(get.status == 200 and len(get.body) == 1 << 20, f"the get failed: {get.status}")
    expect(put.status == 200, f"the put did not see the old value: {put}")


def test_deletes_give_their_space_back(cluster):
    node = cluster.first(1)
    keys = [f"large{i}" for i in range(6)]
    _call(node, "PUT", "kept", b"value")
    _fill(node, keys)
    for key in keys:
        expect(_call(node, "DELETE", key).status == 204, "a delete failed")
    wait_until("the tables shrink", lambda: table_bytes(node) < 100_000, 60)
    expect(_call(node, "GET", "kept").body == b"value", "the compaction lost a key")
