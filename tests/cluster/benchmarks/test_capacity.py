"""decree bench rebalance with CPU limits and automatic shards."""
import contextlib
import glob
import json
import os
import signal
import subprocess
from pathlib import Path

from harness import Skipped, die_with_parent, expect

BRIEF = "bench rebalance --nodes 3 --keys 200 --moves 0 --phase-seconds 1 --no-control --no-drain"


@contextlib.contextmanager
def _warming_up(cluster, flags):
    command = [cluster.program("decree"), *BRIEF.split(), *flags.split(),
               "--json", cluster.path("report.json")]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          preexec_fn=die_with_parent) as bench:
        try:
            said = ""
            while "warm_up" not in said and (line := bench.stdout.readline()):
                said += line
            if "needs permission to create cgroups" in said:
                expect(bench.wait(60) == 1 and "fill" not in said, said)
                raise Skipped("no permission to create cgroups")
            expect("warm_up" in said, said)
            yield bench
        finally:
            bench.terminate()


def _report(cluster, bench):
    said = bench.communicate(timeout=300)[0]
    expect(bench.returncode == 0, said)
    report = json.loads(Path(cluster.path("report.json")).read_text())
    expect(report["failed"] == 0 and report["history"]["linearizable"], said)
    return report


def _groups(bench):
    found = glob.glob(f"/sys/fs/cgroup/**/decree-bench-{bench.pid}-node-*", recursive=True)
    return sorted({Path(os.path.realpath(path)) for path in found})


def _quota(group):
    name = "cpu.max" if (group / "cpu.max").exists() else "cpu.cfs_quota_us"
    return (group / name).read_text().split()[0]


def test_limited_nodes_join_and_the_throughput_is_compared(cluster):
    with _warming_up(cluster, "--shards 8 --node-cpu 0.3,0.3,0.3,0.15 --grow 2 --together "
                     "--protocol http --per-node --in-flight 4") as bench:
        report = _report(cluster, bench)
    expect(_groups(bench) == [], "groups are left")
    capacity = report["capacity"]
    rates = {one["phase"]: one["ops_per_s"] for one in report["phases"]}
    expect(list(rates) == ["warm_up", "baseline", "add_node", "after"], f"{rates}")
    expect(abs(capacity["ideal"] - 4 / 3) < 1e-6 and capacity["moves_end_s"] > 0, f"{capacity}")
    for side, phase, nodes in (("before", "baseline", 3), ("after", "after", 5)):
        expect((capacity[side]["nodes"], capacity[side]["ops_per_s"]) == (nodes, rates[phase]),
               f"{capacity} {rates}")


def test_each_node_has_its_own_group_and_a_signal_removes_them(cluster):
    with _warming_up(cluster, "--shards 1 --node-cpu 0.5,0.4 --rate 10 --warm-up 600") as bench:
        groups = _groups(bench)
        quotas = [_quota(group) for group in groups]
        expect(quotas == ["10000", "8000", "8000", "8000"], f"{quotas}")
        members = [len((group / "cgroup.procs").read_text().split()) for group in groups]
        expect(members == [1, 1, 1, 0], f"{members}")
        bench.send_signal(signal.SIGUSR1)
        bench.communicate(timeout=120)
    expect(bench.returncode == 130 and _groups(bench) == [], f"{bench} {_groups(bench)}")


def test_a_join_of_an_automatic_store_includes_its_splits_and_moves(cluster):
    with _warming_up(cluster, "--shards auto --value-bytes 96KiB --workload c --rate 20") as bench:
        report = _report(cluster, bench)
    kinds = [one["kind"] for one in report["moved"] if one["phase"] == "add_node"]
    expect("split" in kinds and len(set(kinds)) > 1, f"{report['moved']}")
    disks = next(one["disks"] for one in report["disks"] if one["phase"] == "add_node")
    expect(len(disks) == 4 and all(disk["replicas"] for disk in disks), f"{disks}")


def test_bad_limits_are_refused(cluster):
    node = cluster.first(1)
    for flags in (*(f"--node-cpu {cores}" for cores in ("0", "0.04", "nan", "1,", "1,,1", "200m")),
                  f"--node-cpu 1 --endpoints 127.0.0.1:{node.rpc}", "--per-node --rate 5",
                  "--grow 0 --nodes 3 --moves 1", "--shards some"):
        done = subprocess.run([cluster.program("decree"), "bench", "rebalance", *flags.split()],
                              capture_output=True, text=True, timeout=60, check=False)
        expect(done.returncode == 2 and flags.split()[0] in done.stderr, f"{done}")
