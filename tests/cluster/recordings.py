"""Opens the recordings in tests/testdata/recordings. The recorder and the tests share this."""
import contextlib
import io
import json
import os
import shutil
import subprocess
import tarfile
import time
from concurrent import futures
from pathlib import Path

import network
from harness import Failure, Skipped, expect, wait_until
from load import kv
from machines import hurtable, set_faults

FOLDER = Path(__file__).resolve().parents[1] / "testdata" / "recordings"
_FULL_SIZE = "DECREE.size"


def pack(folder, archive):
    """Leaves out the zeros at the end of each file, which fill most of a log segment."""
    with tarfile.open(archive, "w:xz", preset=9) as tar:
        for path in sorted(Path(folder).rglob("*"), key=lambda path: (path.is_file(), path.name)):
            entry = tarfile.TarInfo(str(path.relative_to(folder)))
            data = path.read_bytes() if path.is_file() else b""
            kept = data.rstrip(b"\0")
            entry.type = tarfile.REGTYPE if path.is_file() else tarfile.DIRTYPE
            entry.mode, entry.size = 0o755 if path.is_dir() else 0o644, len(kept)
            if kept != data:
                entry.pax_headers = {_FULL_SIZE: str(len(data))}
            tar.addfile(entry, io.BytesIO(kept))


def unpack(name, folder):
    with tarfile.open(FOLDER / f"{name}.tar.xz") as tar:
        for entry in tar:
            path = Path(folder, entry.name)
            (path if entry.isdir() else path.parent).mkdir(parents=True, exist_ok=True)
            if entry.isfile():
                path.write_bytes(tar.extractfile(entry).read())
                os.truncate(path, int(entry.pax_headers.get(_FULL_SIZE, entry.size)))
    return json.loads(Path(folder, "expected.json").read_text(encoding="utf-8"))


@contextlib.contextmanager
def own_network():
    """A recorded node dials the loopback ports of its peers, which others may own by now."""
    with contextlib.ExitStack() as stack:
        try:
            stack.enter_context(network.Network([]))
        except (OSError, subprocess.CalledProcessError):
            raise Skipped("this user cannot create network namespaces") from None
        yield


def directories(node):
    return [node.folder, *(b for a, b in zip(node.flags, node.flags[1:]) if a == "--data")]


def set_clocks(cluster, expected, seconds_later=60):
    """The clocks of new nodes continue after the kill, so that nothing depends on today's date.
    Idempotency keys and sessions last only an hour."""
    hurtable(cluster)
    offset_s = int(expected["killed_at"] + seconds_later - time.time())
    outfit = cluster.outfit
    cluster.outfit = lambda node: (outfit(node), set_faults(node, wall_offset_s=offset_s))


def recorded_nodes(cluster, expected, seconds_later=60):
    """The nodes in the cluster's folder, not started yet."""
    set_clocks(cluster, expected, seconds_later)
    for recorded in expected["nodes"]:
        node = cluster.new_node()
        for directory in recorded["directories"][1:]:
            node.flags += ["--data", cluster.path(directory)]
        node.rpc, node.http = (cluster.free_port(recorded[port]) for port in ("rpc", "http"))
    return cluster.nodes


def start_together(nodes):
    for node in nodes:
        node.spawn()
    for node in nodes:
        node.await_ports(60)


def differences(found, expected):
    return [f"{name}: {str(found.get(name))[:80]} instead of {str(expected.get(name))[:80]}"
            for name in sorted(found.keys() | expected.keys())
            if found.get(name) != expected.get(name)]


def expect_same(what, found, expected):
    wrong = differences(found, expected)
    expect(not wrong, f"{len(wrong)} {what} differ from the release's: {'; '.join(wrong[:6])}")


def call(node, method, target, body=None, headers=None):
    """Repeats a request while leaders are elected and old locks are released."""
    def answered():
        answer = node.call(method, f"{target}{'&' if '?' in target else '?'}timeout=20s", body,
                           headers, timeout=30)
        return answer if answer.status < 500 else None
    answer = wait_until(f"an answer to {method} {target}", answered, 90)
    expect(answer.status < 300, f"{method} {target}: {answer}")
    return answer


def scan(node):
    cursor = ""
    while cursor is not None:
        page = call(node, "GET", "/v1/kv?limit=1000" + (cursor and f"&cursor={cursor}")).json()
        yield from page["items"]
        cursor = page["cursor"]


def contents(node):
    """{key: [value, version, expiry]}. A scan of release 0.1.0 has no expiries, so they are read
    one by one. Only the keys under ttl/ should have one."""
    found = {}
    for item in scan(node):
        expiry = item.get("expires_at")
        if item["key"].startswith("ttl/") and not expiry:
            expiry = int(call(node, "GET", kv(item["key"])).headers.get("Decree-Expires-At", 0))
        found[item["key"]] = [item["value"], item["version"], expiry]
    return found


def versions_in(answer):
    return [result["version"] for result in answer.json()["results"]]


def repeat_batches(node, batches):
    """Sends each keyed batch again. One that ran before must not run again. Returns the contents
    afterwards, without the versions that depend on which majority started."""
    before = contents(node)

    def repeat(batch):
        return versions_in(call(node, "POST", "/v1/batch", json.dumps({"ops": batch["ops"]}),
                                {"Idempotency-Key": batch["name"]}))
    with futures.ThreadPoolExecutor(8) as pool:
        answers = list(pool.map(repeat, batches))
    after = contents(node)
    for batch, answer in zip(batches, answers):
        keys = [op["key"] for op in batch["ops"]]
        earlier = [before[key][1] for key in keys if key in before]
        expect(answer == [after[key][1] for key in keys] and earlier in ([], answer) and
               batch["versions"] in (None, earlier),
               f"batch {batch['name']} was acknowledged with the versions {batch['versions']}, had "
               f"{earlier} after the start, and its repeat answered {answer}")
        if batch["versions"] is None:
            for key in keys:
                after[key][1] = None
    return after


def repeat_writes(node, writes):
    for write in writes:
        answer = call(node, "PUT", write["target"], write["value"], write["headers"])
        expect(answer.etag == write["etag"], f"a repeat of {write} ran again: {answer.etag}")


def finish_move(cluster, move, late=None):
    """The recorded move is held up by its rate limit. It is rolled back if node `late` has
    taken long enough to be declared dead, and is then requested again."""
    node = cluster.live()[0]
    call(node, "PATCH", "/v1/admin/settings", json.dumps({"move_rate_bytes_per_s": 64 << 20}))

    def has_moved():
        moves = node.get_json("/v1/admin/moves")["moves"]
        last = max((each for each in moves if each["shard"] == move["shard"]),
                   key=lambda each: each["id"])
        if last["stage"] == "rolled_back":
            assert last["error"].endswith((f"node {late} is dead", f"node {late} is silent")), last
            node.call("POST", "/v1/admin/moves", json.dumps(
                {name: last[name] for name in ("shard", "from", "to", "from_disk", "to_disk")}))
        shard = node.get_json(f"/v1/admin/shards/{move['shard']}")
        disks = [each["disk"] for each in shard["replicas"] if each["node"] == move["node"]]
        return disks == [move["disk"]] and cluster.healthy()
    wait_until(f"the move {move} ends", has_moved, 90, retry_on=(Failure,))


def await_key_count(cluster, count, seconds=90):
    """Until its sweep ends, a shard also counts the keys that a split gave away."""
    def agrees():
        shards = cluster.shards()
        return (sum(shard["keys"] or 0 for shard in shards) == count and
                not any(shard.get("sweeping") for shard in shards))
    wait_until(f"the shards count {count} keys", agrees, seconds, retry_on=(Failure,))


def copy_nodes(source, cluster, expected):
    for node in expected["nodes"]:
        for directory in node["directories"]:
            shutil.copytree(Path(source, directory), cluster.path(directory))
