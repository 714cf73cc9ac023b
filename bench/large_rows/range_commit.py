"""How long puts wait beside the commit of a transaction that has counted a large range."""
import json
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

from .intervals import seconds_of
from .node import Node
from .report import Figure, at_most
from .subject import Subject

# The name, the bytes of a value, and the shards. Values from 8 KiB on are in blob files.
_CASES = (("100 kB values", 100_000, 1), ("10 kB values", 10_000, 1),
          ("4 kB values", 4000, 1), ("two shards", 100_000, 2))
_MAX_RANGE_KEYS = 10_000


def _milliseconds(node: Node, method: str, path: str, body: bytes) -> float:
    return 1000 * seconds_of(lambda: node.call(method, f"{path}?timeout=60s", body))


def _commit_beside_puts(node: Node) -> tuple[float, float]:
    """The milliseconds of the commit, and of the slowest put."""
    query = "prefix=key&count=true&range_token=true&timeout=60s"
    token = json.loads(node.call("GET", f"/v1/kv?{query}").body)["range_token"]
    ops = [{"op": "check_range", "token": token}, {"op": "put", "key": "count", "value": "1"}]
    for number in range(16):  # opens the node's sessions
        _milliseconds(node, "PUT", f"/v1/kv/warm{number}", b"v")
    puts: list[float] = []
    with ThreadPoolExecutor(1) as pool:
        commit = pool.submit(_milliseconds, node, "POST", "/v1/batch",
                             json.dumps({"ops": ops}).encode())
        while not puts or not commit.done():
            puts.append(_milliseconds(node, "PUT", f"/v1/kv/other{len(puts)}", b"v"))
        return commit.result(), max(puts)


def measure(subject: Subject) -> Iterator[Figure]:
    for name, value_bytes, shards in _CASES:
        keys = min(subject.sizes.range_mb * 1_000_000 // value_bytes, _MAX_RANGE_KEYS)
        with subject.settled_cluster(shards, balancer=False, keys=keys, value_bytes=value_bytes,
                                     in_flight=64) as cluster:
            # Otherwise the flushes of the import would delay the puts.
            subject.command(cluster, "--timeout", "120s", "compact")
            commit, put = _commit_beside_puts(cluster.entry)
        label = f"range of {keys * value_bytes / 1e6:g} MB, {name}"
        yield Figure(f"{label}: commit, ms", commit)
        yield Figure(f"{label}: slowest put, ms", put)
        yield Figure(f"{label}: slowest put / max(commit / 10, 50 ms)", put / max(commit / 10, 50),
                     at_most(1))
