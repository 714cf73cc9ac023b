"""decree bench rebalance --paired."""
import json
import subprocess
from pathlib import Path

from harness import Skipped, die_with_parent, expect

BRIEF = "--keys 500 --shards 4 --seconds 2 --warm-up 0 --in-flight 2"


def _bench(cluster, flags):
    return subprocess.run([cluster.program("decree"), "bench", "rebalance", *flags.split()],
                          capture_output=True, text=True, timeout=300, check=False,
                          preexec_fn=die_with_parent)


def _report(cluster, flags):
    """Checks what the reports of all modes have in common."""
    path = Path(cluster.path("report.json"))
    done = _bench(cluster, f"--paired {BRIEF} {flags} --json {path}")
    if "needs permission to create cgroups" in done.stderr:
        raise Skipped("no permission to create cgroups")
    expect(done.returncode == 0, f"{done}")
    report = json.loads(path.read_text())
    expect(done.stdout.endswith(report["headline"] + "\n"), done.stdout)
    for run in (report, report.get("control_run", report)):
        expect(run["failed"] == 0 and run["history"]["linearizable"], f"{run['complaints']}")
        expect(run["history"]["operations"] > 1000, f"{run['history']}")
        expect(run["digests"]["after"]["equal"] == 4, f"{run['digests']}")
    paired = report["paired"]
    for name in {"throughput", "p99"} | ({"capacity"} & set(paired)):
        expect(paired[name]["low"] < paired[name]["ratio"] < paired[name]["high"], f"{paired}")
    windows = paired["windows"]
    expect(all(one["seconds"] >= 0.999 for one in windows), f"{windows}")
    expect(sum(one["node_cpu_s"] for one in windows) > 0, f"{windows}")
    return report


def test_windows_with_and_without_moves_alternate(cluster):
    report = _report(cluster, "--moves 3")
    paired, moved = report["paired"], report["moved"]
    windows = paired["windows"]
    expect([one["kind"] for one in windows] == ["calm", "moves"] * 3 + ["calm"], f"{windows}")
    for window in windows:
        begin, end = window["from_s"], window["from_s"] + window["seconds"]
        inside = [move for move in moved if begin <= (move["from_s"] + move["to_s"]) / 2 < end]
        expect(len(inside) >= 3 if window["kind"] == "moves" else not inside, f"{window} {moved}")
        expect(abs(window["bytes_moved"] - sum(move["bytes_done"] for move in inside)) < 1,
               f"{window} {inside}")
    expect(paired["bytes_per_s"] > 0 and "mean" in paired["cpu_ns_per_byte"], f"{paired}")
    expect("capacity" not in paired, f"{paired}")


def test_the_control_of_moves_moves_nothing(cluster):
    report = _report(cluster, "--moves 0 --nodes 3 --protocol http --judge")
    expect(report["moved"] == [] and report["paired"]["bytes_per_s"] == 0, f"{report['moved']}")
    expect("cpu_ns_per_byte" not in report["paired"], f"{report['paired']}")


def test_a_growing_cluster_is_compared_with_a_control(cluster):
    report = _report(cluster, "--node-cpu 0.2 --grow 1")
    paired, control = report["paired"], report["control_run"]
    kinds = [one["kind"] for one in paired["windows"]]
    expect(list(dict.fromkeys(kinds)) == ["baseline", "add_node", "settle", "after"], f"{kinds}")
    expect(kinds == [one["kind"] for one in paired["control_windows"]], f"{paired}")
    expect("capacity" in paired and paired["bytes_per_s"] > 0, f"{paired}")
    for run, nodes in ((report, 4), (control, 3)):
        disks = run["disks"][-1]["disks"]
        expect(len(disks) == nodes and all(disk["replicas"] for disk in disks), f"{disks}")


def test_the_control_of_a_join_adds_no_node(cluster):
    report = _report(cluster, "--node-cpu 0.2 --grow 0")
    expect("capacity" in report["paired"] and report["moved"] == [], f"{report['paired']}")
    expect(report["nodes_joined_s"] == [] and "Without a join" in report["headline"],
           report["headline"])


def test_grow_zero_is_a_control_without_cpu_limits_too(cluster):
    report = _report(cluster, "--grow 0")
    expect(report["moved"] == [] and report["nodes_joined_s"] == [], f"{report['moved']}")


def test_options_that_cannot_apply_are_refused(cluster):
    node = cluster.first(1)
    for flags in ("--rate 5", "--share 0.5", "--split", "--observe 1s", "--drain", "--control",
                  "--shards auto", "--grow 1", "--together", "--nodes 3", "--moves 5 --shards 4",
                  "--moves 1 --grow 1 --node-cpu 0.2", "--seconds 0",
                  f"--endpoints 127.0.0.1:{node.rpc}"):
        done = _bench(cluster, f"--paired {flags}")
        expect(done.returncode == 2 and flags.split()[0] in done.stderr, f"{done}")
    done = _bench(cluster, "--seconds 5")
    expect(done.returncode == 2 and "--paired" in done.stderr, f"{done}")
