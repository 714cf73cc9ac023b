#!/usr/bin/env python3
"""Records three nodes of a release that are killed under load, with the release's own programs.

  python3 tests/compat/record.py --build build 0.7.0

It needs root, for namespaces. See tests/testdata/recordings/README.md.
"""
import argparse
import collections
import ctypes
import json
import os
import socket
import subprocess
import sys
import tempfile
import time
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "cluster"))

import record_contents  # noqa: E402
import record_load as steps  # noqa: E402
import recordings  # noqa: E402
from harness import Cluster, Failure, expect, wait_until  # noqa: E402
from machines import hurtable, set_faults  # noqa: E402

# `founder` creates the cluster, and so sets its level. `release` then runs it.
Plan = collections.namedtuple("Plan", "release founder shards raises_placement", defaults=[None])
PLANS = {f"0.{n}.0": Plan(f"0.{n}.0", f"0.{n}.0", 64 if n == 5 else 4) for n in range(1, 8)} | {
    "0.7.0-placement-behind": Plan("0.7.0", "0.2.0", 4, raises_placement=False),
    "0.7.0-meta-behind": Plan("0.7.0", "0.6.0", 4, raises_placement=True)}
IDLE_SWEEP = "0.3.0-idle-sweep"
ATTEMPTS = 5
_CLONE_NEWUTS = 0x04000000


def level_of(release):
    return int(release.split(".")[1])


def build_of(release):
    return subprocess.run([ROOT / "scripts" / "build-release.sh", release], check=True, text=True,
                          stdout=subprocess.PIPE).stdout.strip()


def found(cluster, plan):
    """The third node has two disks."""
    hurtable(cluster)
    outfit, daemon = cluster.outfit, f"{build_of(plan.founder)}/decreed"
    cluster.outfit = lambda node: (outfit(node), setattr(node, "program", daemon))
    cluster.first(plan.shards)
    cluster.join()
    cluster.join("--data", cluster.path("node3b"))
    cluster.wait_healthy(180)
    cluster.nodes[0].set(rebalance="off")
    cluster.wait_healthy(180)
    if plan.release != plan.founder:
        daemon = f"{build_of(plan.release)}/decreed"
        for node in cluster.nodes:
            node.terminate()
            node.program = daemon
            node.start()
            cluster.wait_healthy()


def run_and_kill(cluster, plan):
    """Returns what the clients know."""
    level, build = level_of(plan.founder), build_of(plan.release)
    program, first = f"{build}/decree", cluster.nodes[0]
    with steps.watching(first):
        steps.restore_a_backup(cluster, build)
        if plan.release == "0.2.0":
            steps.fill_a_history(first)
        if plan.shards == 64:
            steps.evict_sessions(first)
        writes = steps.write_keys(first, level)
    steps.change_placement(cluster, level, program)
    splitting = steps.fill_for_a_sweep(first) if level == 3 else None
    if level == 3:
        steps.sweep_a_shard(cluster, splitting, program)
    steps.flush_some_replicas(cluster, program)
    # A move flushes the rows of its shard, so it spares those whose logs matter most.
    spared = {steps.shard_of(first, key) for key in ("large", "{evict}", "{s}")}
    leaders = collections.Counter(shard["leader"] for shard in cluster.shards())
    for node in cluster.nodes:
        set_faults(node, sync_delay_us=steps.SLOW_SYNC_US)
    if level == 3:
        steps.split(cluster, splitting, program)
    with steps.KeyedBatches(cluster.nodes, level) as load:
        time.sleep(0 if level == 3 else 1.5)
        paused = None
        first.set(move_rate_bytes_per_s=1024, move_stall_s=3600)  # a split would wait too
        move = steps.start_a_slow_move(cluster, program, spared)
        if plan.raises_placement is not None:
            paused = steps.interrupt_finalizing(cluster, program, plan.raises_placement)
        running = [node for node in cluster.nodes if node is not paused]
        steps.kill_all(cluster, load, max(running, key=lambda node: leaders[node.id]))
    acknowledged = [batch["versions"] is not None for batch in load.batches]
    expect(any(acknowledged) and not all(acknowledged), "no batch is acknowledged, or each is")
    nodes = [{"rpc": node.rpc, "http": node.http,
              "directories": [os.path.basename(each) for each in recordings.directories(node)]}
             for node in cluster.nodes]
    return {"level": level, "killed_at": int(time.time()), "nodes": nodes, "move": move,
            "writes": writes, "batches": load.batches}


def copy_of(folder, cluster, plan, expected):
    recordings.copy_nodes(folder, cluster, expected)
    daemon = f"{build_of(plan.release)}/decreed"
    for node in recordings.recorded_nodes(cluster, expected):
        node.program = daemon
    return cluster.nodes


def add_counts(folder, tools, plan, expected):
    """Asserts what the directories hold."""
    with Cluster(tools) as cluster:
        nodes = copy_of(folder, cluster, plan, expected)
        identities = [steps.identity_level(node.folder) for node in nodes]
        stored = record_contents.StoredCluster([
            record_contents.StoredNode(recordings.directories(node), f"{tools}/decree-dump-rows")
            for node in nodes])
    expected["holds"] = record_contents.expect_contents(stored, expected["level"],
                                                        expected["move"]["shard"])
    if plan.raises_placement is not None:
        levels = [(identity, node.meta[b"format"][0])
                  for identity, node in zip(identities, stored.nodes)]
        expect((7, expected["level"]) in levels and
               stored.placement_was_raised() == plan.raises_placement,
               f"not half finalized: the levels in IDENTITY and meta/ are {levels}")
        expected["holds"]["levels in IDENTITY and meta/"] = levels


def add_contents(folder, tools, plan, expected):
    """What the release serves after a restart, and its backup and exports of that."""
    program = f"{build_of(plan.release)}/decree"
    with Cluster(tools) as cluster:
        nodes = copy_of(folder, cluster, plan, expected)
        recordings.start_together(nodes)
        recordings.repeat_writes(nodes[0], expected["writes"])
        expected["keys"] = recordings.repeat_batches(nodes[0], expected["batches"])
        counters = {value[0] for key, value in expected["keys"].items() if key.endswith("/count")}
        expect(counters <= {"1"}, f"the release ran a batch twice: {counters}")
        recordings.finish_move(cluster, expected["move"])
        recordings.await_key_count(cluster, len(expected["keys"]))
        steps.cli(cluster, "check", program=program)
        if plan.release != plan.founder:
            return
        steps.cli(cluster, "backup", folder / "backup", program=program)
        usage = steps.cli(cluster, "export", "--help", program=program).decode()
        (folder / "exports").mkdir()
        for ending in ("jsonl", "tsv", "csv", "csv.gz"):
            if ending in usage:
                flags = ["--drop-ttl"] if ending == "tsv" and "--drop-ttl" in usage else []
                steps.cli(cluster, "export", *flags, folder / "exports" / f"keys.{ending}",
                          program=program)


def add_settings(folder, plan, expected):
    def run(program, *arguments):
        return subprocess.run([f"{build}/{program}", *arguments], cwd=folder, check=True, text=True,
                              stdout=subprocess.PIPE).stdout
    build = build_of(plan.release)
    expected["tokens"] = {
        role: run("decree", "token", "new", role, "--role", role, *flags, "--auth-file",
                  "tokens.txt").strip()
        for role, *flags in (["admin"], ["read"], ["write", "--prefix", "app/"])}
    (folder / "decreed.toml").write_text(run(
        "decreed", "--data", "data", "--auth-file", "tokens.txt", "--shards", "2", "--name",
        "recorded", "--zone", "west", "--print-config"), encoding="utf-8")


def record(name, tools):
    plan = PLANS[name]
    with tempfile.TemporaryDirectory(prefix="decree-recording-") as temporary:
        folder = Path(temporary)
        with Cluster(tools) as cluster:
            found(cluster, plan)
            expected = run_and_kill(cluster, plan)
            for node in expected["nodes"]:
                for directory in node["directories"]:
                    os.rename(cluster.path(directory), folder / directory)
        add_counts(folder, tools, plan, expected)
        add_contents(folder, tools, plan, expected)
        if plan.release == plan.founder:
            add_settings(folder, plan, expected)
        (folder / "expected.json").write_text(json.dumps(expected, sort_keys=True), "utf-8")
        archive = recordings.FOLDER / f"{name}.tar.xz"
        recordings.pack(folder, archive)
    print(f"{name}: {archive.stat().st_size >> 10} KiB, {expected['holds']}", flush=True)


def record_idle_sweep(name, tools):
    """One node without TTLs or transactions, so that nothing but the sweep makes a shard write."""
    build, keys = build_of("0.3.0"), 20_000
    with Cluster(tools) as cluster, tempfile.TemporaryDirectory() as folder:
        cluster.outfit = lambda node: setattr(node, "program", f"{build}/decreed")
        node = cluster.first(1)
        done = cluster.cli("import", "--format", "tsv", "-", program=f"{build}/decree",
                           stdin="".join(f"{i}\tv\n" for i in range(keys)).encode())
        expect(done.returncode == 0, f"{done}")
        node.call("POST", "/v1/admin/shards/0:split")
        wait_until("it has split", lambda: len(cluster.shards()) == 2, 30, every=0.001)
        sweeping = [shard["sweeping"] for shard in cluster.shards()]
        node.kill()
        expect(all(sweeping), "a sweep has ended")
        os.rename(node.folder, Path(folder, "node1"))
        Path(folder, "expected.json").write_text(json.dumps({"keys": keys}), "utf-8")
        recordings.pack(folder, recordings.FOLDER / f"{name}.tar.xz")


def hide_host_name():
    """RocksDB writes it into every table."""
    if ctypes.CDLL("libc.so.6").unshare(_CLONE_NEWUTS) != 0:
        sys.exit("error: cannot create a namespace; run the recorder as root")
    socket.sethostname("recorder")


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--build", required=True, help="a build with the target test_processes")
    names = [*PLANS, IDLE_SWEEP]
    parser.add_argument("names", nargs="+", choices=names, metavar="NAME", help=", ".join(names))
    options = parser.parse_args()
    hide_host_name()
    for name in options.names:
        for _ in range(ATTEMPTS):  # what a kill leaves behind is a matter of chance
            try:
                with recordings.own_network():
                    recorder = record_idle_sweep if name == IDLE_SWEEP else record
                    recorder(name, os.path.abspath(options.build))
                break
            except Failure as failure:
                print(f"{name}: {failure}", flush=True)
        else:
            sys.exit(f"error: no recording of {name} in {ATTEMPTS} attempts")


if __name__ == "__main__":
    main()
