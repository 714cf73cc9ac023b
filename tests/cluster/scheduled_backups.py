"""Gives nodes a backup location, and watches their schedule."""
import json
import os
import re
import shutil
import signal
import subprocess
import time

from harness import Failure, expect, wait_until
from load import kv

PATIENCE_S = 90
WAITS = "--restore-if-new"


def schedule(cluster, url, environment=None, every="300ms", restore=False):
    """For the nodes that are created from now on."""
    def outfit(node):
        node.flags += ["--backup-to", url, "--backup-every", every, *([WAITS] if restore else [])]
        node.environment.update(environment or {})
    cluster.outfit = outfit


def run_at_location(cluster, environment, *arguments):
    """Runs `decree` with a store's credentials."""
    endpoints = ",".join(f"{node.host}:{node.rpc}" for node in cluster.live())
    done = subprocess.run(
        [cluster.program("decree"), *(["--endpoints", endpoints] if endpoints else []), *arguments],
        env={**os.environ, **environment}, stdin=subprocess.DEVNULL, capture_output=True,
        timeout=PATIENCE_S, check=False)
    expect(done.returncode == 0, f"{done}")


def until(what, condition):
    return wait_until(what, condition, PATIENCE_S, 0.05, (Failure, OSError))


def status(node):
    return node.get_json("/v1/admin/cluster")


def alarm(node, kind="backup_stale"):
    return next((one["reason"] for one in status(node)["alarms"] if one.get("kind") == kind), None)


def metric(node, name):
    return float(re.search(rf"(?m)^{name} (\S+)$", node.call("GET", "/metrics").body.decode())[1])


def leader_of(cluster):
    number = status(cluster.live()[0])["leader"]
    return next(node for node in cluster.live() if node.id == number)


def await_backup(node):
    """Until a backup has all that was acknowledged. The first may have begun before that."""
    time_ms = time.time() * 1000
    for _ in range(2):
        time_ms = until("a newer backup", lambda after=time_ms: (
            (found := status(node)["backup"]["time"] or 0) > after and found))
    return time_ms


def await_ready(nodes):
    for node in nodes:
        until(f"node {node.number} is ready", lambda n=node: n.call("GET", "/readyz").status == 200)


def put(node, key, value=b"v"):
    answer = node.call("PUT", kv(key) + "?timeout=20s", value, timeout=30)
    expect(answer.status in (200, 201), f"PUT {key}: {answer}")


def delete_nodes(nodes):
    for node in nodes:
        node.kill()
    for node in nodes:
        shutil.rmtree(node.folder)


def start_together(nodes):
    for node in nodes:
        node.spawn()
    for node in nodes:
        node.await_ports(PATIENCE_S)


def all_records(cluster):
    done = cluster.cli("--timeout", "60s", "export", "--format", "jsonl", "-")
    expect(done.returncode == 0, f"export: {done.stderr!r}")
    return {record["key"]: record["value"] for record in map(json.loads, done.stdout.splitlines())}


def created_location(cluster, every="5m"):
    url = f"file://{cluster.path('backups')}"
    run_at_location(cluster, {}, "backups", "init", url)
    schedule(cluster, url, every=every, restore=True)
    return url


def succeed(cluster, *arguments, node=None):
    done = cluster.cli("--timeout", "60s", *arguments, node=node, seconds=120)
    expect(done.returncode == 0, f"{done}")
    return done.stdout.decode()


def ready_node(cluster, shards=1):
    node = cluster.first(shards)
    await_ready([node])
    return node


def stop_and_delete(*nodes):
    for node in nodes:
        node.process.send_signal(signal.SIGTERM)
    for node in nodes:
        expect(node.ended() == 0, node.log())
        shutil.rmtree(node.folder)


def why_unready(node):
    answer = node.call("GET", "/readyz")
    return answer.body.decode() if answer.status == 503 else ""


def store_of(node):
    return node.get_json("/v1/admin/store")
