"""Clusters of an unpacked archive, and of compose.yaml."""
import re
import shlex
import shutil
import sys
from pathlib import Path

import yaml

import dockerfile

SOURCE = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(SOURCE / "tests/cluster"))
from credentials import with_tls  # noqa: E402
from harness import Cluster, expect, wait_until  # noqa: E402


def chroot_command(root):
    """Without /proc, the loader must be told where the programs are."""
    return ["env", "LD_ORIGIN_PATH=/opt/decree/bin",
            shutil.which("chroot", path="/usr/sbin:/usr/bin"), str(root)]


def cluster_in(root):
    """Its programs run in `root`, where the paths of the test are valid too."""
    alias = root / root.relative_to("/")
    alias.parent.mkdir(parents=True, exist_ok=True)
    if not alias.is_symlink():
        alias.symlink_to("/")
    folder = root / "cluster"
    folder.mkdir()
    for name in ("decreed", "decree"):
        command = shlex.join([*chroot_command(root), f"/opt/decree/bin/{name}"])
        (folder / name).write_text(f'#!/bin/sh\nexec {command} "$@"\n')
        (folder / name).chmod(0o755)
    return Cluster(str(folder), str(folder))


def expect_growth(cluster, start_fourth):
    cluster.wait_healthy()
    records = b"".join(b"key/%03d\tvalue\n" % number for number in range(200))
    done = cluster.cli("import", "-", stdin=records)
    expect(done.returncode == 0, done.stderr)
    fourth = start_fourth()
    wait_until("a replica has moved to the new node", lambda: cluster.healthy() and any(
        replica["node"] == fourth.id for shard in cluster.shards()
        for replica in shard["replicas"]), 120)
    expect(cluster.cli("--timeout", "30s", "scan", node=fourth).stdout == records, "the records")
    cluster.expect_equal_replicas()


def check_tls_cluster(root):
    with cluster_in(root) as cluster:
        ca = with_tls(cluster, 3)
        ca.issue("fourth")
        expect_growth(cluster, lambda: cluster.join(*ca.flags("fourth")))


def compose_services():
    return yaml.safe_load((SOURCE / "compose.yaml").read_text())["services"]


def check_compose_cluster(cluster):
    """Runs each service with its variables. Ports on loopback stand in for Compose's network."""
    services = compose_services()
    ports = {name: cluster.free_port() for name in services}
    for name, service in services.items():
        node = cluster.new_node()
        node.rpc = ports[name]
        variables = {**dockerfile.environment(dockerfile.FROM_SOURCE), **service["environment"]}
        node.environment = {
            key: re.sub(r"(\w+):4740", lambda host: f"127.0.0.1:{ports.get(host[1], 0)}", value)
            for key, value in variables.items()}
        if "profiles" not in service:
            node.spawn()
    for node in cluster.nodes[:3]:
        node.await_ports(60)
    expect_growth(cluster, cluster.nodes[3].start)
