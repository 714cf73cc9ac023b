"""What the recorder does to a cluster. Each step leaves slots whose replay needs an old rule."""
import contextlib
import http.client
import json
import signal
import socket
import threading
import time
from pathlib import Path

from batches import op
from harness import Cluster, expect, wait_until
from load import kv
from machines import set_faults
from recordings import call, directories, versions_in
from splits import await_sweeps

TEN_YEARS = "87600h"  # the first releases accept little more
SLOW_SYNC_US = 100_000


def cli(cluster, *arguments, program, **options):
    done = cluster.cli("--timeout", "30s", *map(str, arguments), program=program, **options)
    expect(done.returncode == 0, f"{done}")
    return done.stdout


def send_batch(node, ops, query=""):
    return call(node, "POST", "/v1/batch" + query, json.dumps({"ops": ops}))


@contextlib.contextmanager
def watching(node):
    """Shards keep a history only while they are watched."""
    def drain():
        with contextlib.suppress(ConnectionResetError):
            while stream.recv(1 << 20):
                pass
    with socket.create_connection((node.host, node.http)) as stream:
        stream.sendall(b"GET /v1/watch?prefix= HTTP/1.1\r\nHost: localhost\r\n\r\n")
        expect(b" 200 " in stream.recv(4096), "the watch was refused")
        reader = threading.Thread(target=drain)
        reader.start()
        time.sleep(1)
        try:
            yield
        finally:
            stream.shutdown(socket.SHUT_RDWR)
            reader.join()


def restore_a_backup(cluster, build):
    """A restore skips versions."""
    with Cluster(build) as source:
        call(source.first(1), "PUT", kv("restored"), "from a backup")
        cli(source, "backup", source.path("backup"), program=f"{build}/decree")
        cli(cluster, "restore", source.path("backup"), program=f"{build}/decree")


def fill_a_history(node):
    """Passes the 16 MiB of one shard. The last steps are small, so that no flush follows them."""
    for size in [1 << 20] * 15 + [64 << 10] * 24:
        call(node, "PUT", kv("large"), b"h" * size)


def evict_sessions(node):
    """The results of these sessions pass the 16 MiB of one shard among 64."""
    call(node, "PUT", kv("{evict}read"), b"s" * 60_000)
    for _ in range(290):
        session = node.call("POST", "/v1/sessions").json()["session"]
        send_batch(node, [op("get", "{evict}read"), op("add", "{evict}count", delta=1)],
                   f"?session={session}&sequence=1")


def write_keys(node, level):
    """Returns the writes that can be repeated."""
    for i in range(24):
        call(node, "PUT", kv(f"plain/{i}"), f"value {i}")
        send_batch(node, [op("put", f"ttl/{i}", value=f"lasts {i}", ttl=TEN_YEARS)])
        send_batch(node, [op("put", f"expired/{i}", value="gone", ttl="200ms")])
    for i in range(0, 24, 3):
        call(node, "DELETE", kv(f"plain/{i}"))
        call(node, "PUT", kv(f"plain/{i + 1}"), 'tab\t, "quotes", \\ and\nnewline: \u00e4'.encode())
    call(node, "PUT", kv("empty"), b"")
    call(node, "PUT", kv("blob"), b"0123456789" * 1000)
    writes = [{"target": kv(f"once/{i}"), "headers": {"Idempotency-Key": f"once-{i}"}}
              for i in range(8)]
    if level >= 5:
        session = node.call("POST", "/v1/sessions").json()["session"]
        writes += [{"target": f"{kv(f'session/{i}')}?session={session}&sequence={i}&oldest=1",
                    "headers": {}} for i in range(1, 9)]
    time.sleep(0.3)
    for i in [*range(8)] * 2:  # a repeat renews a batch's claim only from level 3
        call(node, "POST", "/v1/batch", json.dumps({"ops": [op("put", f"claimed/{i}", value="")]}),
             {"Idempotency-Key": f"claim-{i}"})
    for write in writes:
        write["value"] = "once"
        write["etag"] = call(node, "PUT", write["target"], "once", write["headers"]).etag
    return writes


def change_placement(cluster, level, program):
    """A fourth node joins, is drained during and before a maintenance, and is removed."""
    first = cluster.nodes[0]
    first.set(drain="off")
    fourth = cluster.join()
    cli(cluster, "node", "drain", fourth.id, "--for", "1h", program=program)
    cli(cluster, "node", "drain", fourth.id, program=program)
    done = cluster.cli("node", "drain", str(fourth.id), "--for", "2h", program=program)
    expect((done.returncode == 0) == (level >= 5), f"maintenance during a drain: {done}")
    first.set(drain="on")
    wait_until("the fourth node is removed", lambda: cluster.cli(
        "node", "remove", str(fourth.id), program=program).returncode == 0, 60)
    fourth.kill()
    cluster.nodes.remove(fourth)
    if level >= 5:
        first.set(follower_reads="off")


def shard_of(node, key):
    return int(node.call("GET", kv(key)).headers["Decree-Shard"])


def split(cluster, shard, program):
    count = len(cluster.shards())
    wait_until(f"the split of shard {shard} starts", lambda: cluster.cli(
        "shard", "split", str(shard), program=program).returncode == 0, 30)
    wait_until("the split ends", lambda: len(cluster.shards()) > count, 30, every=0.02)


def sweep_a_shard(cluster, avoid, program):
    """Some of the foreign keys expire first."""
    node = cluster.nodes[0]
    tag = next(tag for i in range(99) if shard_of(node, tag := f"{{{i}}}") != avoid)
    send_batch(node, [op("put", f"expired/{tag}{i}", value="", ttl="1s") for i in range(9)])
    split(cluster, shard_of(node, tag), program)
    await_sweeps(cluster)


def other_disk(group, node):
    return 1 - next(each["disk"] for each in group["replicas"] if each["node"] == node.id)


def flush_some_replicas(cluster, program):
    """A backup flushes one replica of each shard, and a move one of the placement group. Their rows
    are the release's own result of the slots so far, which the other replicas have yet to replay.
    """
    first, _, third = cluster.nodes
    cli(cluster, "backup", cluster.path("backup"), program=program)
    disk = other_disk(first.get_json("/v1/admin/placement"), third)
    cli(cluster, "move", "start", "placement", "--from", third.id, "--to", f"{third.id}:{disk}",
        "--watch", program=program)


def fill_for_a_sweep(node):
    """One half of a split inherits all these keys as foreign ones. Returns their shard."""
    for start in range(0, 8000, 500):
        send_batch(node, [op("put", f"{{s}}{i:04}", value="") for i in range(start, start + 500)])
    return shard_of(node, "{s}")


def start_a_slow_move(cluster, program, avoid):
    """Between the disks of the third node, because every node has every shard."""
    first, _, third = cluster.nodes
    shard = next(shard for shard in cluster.shards() if shard["id"] not in avoid)
    disk = other_disk(shard, third)
    cli(cluster, "move", "start", shard["id"], "--from", third.id, "--to", f"{third.id}:{disk}",
        program=program)

    def has_learner():
        return any(move["stage"] in ("snapshot", "catch_up", "verify")
                   for move in first.get_json("/v1/admin/moves")["moves"]
                   if move["shard"] == shard["id"])
    wait_until("the move has a learner", has_learner, 30, every=0.02)
    return {"shard": shard["id"], "node": third.id, "disk": disk}


class KeyedBatches:
    """Starts a batch every 25 ms. With slow syncs, some are in each phase at any moment."""

    def __init__(self, nodes, level):
        self.nodes, self.level = list(nodes), level
        self.batches, self._senders = [], []
        self._stopped = threading.Event()
        self._starter = threading.Thread(target=self._start_batches)

    def __enter__(self):
        self._starter.start()
        return self

    def __exit__(self, *_):
        self._stopped.set()
        for thread in [self._starter, *self._senders]:
            thread.join()

    def _start_batches(self):
        while not self._stopped.wait(0.025):
            number = len(self.batches)
            prefix = f"load/{number}/" if self.level >= 2 else f"load/{{{number}}}/"
            ops = [op("put", prefix + name, value=name) for name in "ab"]
            if self.level >= 2:
                ops.append(op("add", prefix + "count", delta=1))
            self.batches.append({"name": f"batch-{number}", "ops": ops, "versions": None})
            node = self.nodes[number % len(self.nodes)]
            self._senders.append(threading.Thread(target=self._send, args=(node, self.batches[-1])))
            self._senders[-1].start()

    @staticmethod
    def _send(node, batch):
        with contextlib.suppress(OSError, http.client.HTTPException):
            answer = node.call("POST", "/v1/batch?timeout=5s", json.dumps({"ops": batch["ops"]}),
                               {"Idempotency-Key": batch["name"]})
            if answer.status == 200:
                batch["versions"] = versions_in(answer)


def identity_level(directory):
    return int(Path(directory, "IDENTITY").read_text(encoding="utf-8").split("\n")[1].split()[1])


def interrupt_finalizing(cluster, program, raises_placement):
    """Pauses a node before, or just after, it has confirmed its new IDENTITY. Returns the node."""
    leader = cluster.nodes[0].get_json("/v1/admin/cluster")["leader"]
    others = [node for node in cluster.nodes if node.id != leader]
    victim = others[0] if raises_placement else others[-1]
    if raises_placement:
        set_faults(victim)
    awaited = [each for node in cluster.nodes for each in directories(node)]
    finalizing = threading.Thread(target=cluster.cli, args=("upgrade", "finalize"), kwargs={
        "program": program, "node": next(node for node in cluster.nodes if node.id == leader)})
    finalizing.start()
    wait_until("IDENTITY is raised", lambda: all(
        identity_level(each) == 7 for each in (awaited if raises_placement else [victim.folder])),
        30, every=0.005)
    time.sleep(0.05 if raises_placement else 0)
    victim.process.send_signal(signal.SIGSTOP)
    time.sleep(1.5 if raises_placement else 0)
    return victim


def kill_all(cluster, load, last):
    """`last` runs a little longer, and votes alone."""
    load.nodes = [last]
    for node in cluster.nodes:
        if node is not last:
            node.process.send_signal(signal.SIGSTOP)
    time.sleep(0.3)
    last.kill()
    for node in cluster.nodes:
        node.kill()
