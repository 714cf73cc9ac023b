"""decree bench rebalance on a cluster that somebody else runs."""
import contextlib
import json
import os
import signal
import subprocess
import time

from credentials import with_tls
from harness import die_with_parent, expect, wait_until

BENCH = ("-o", "json", "bench", "rebalance", "--keys", "200")


@contextlib.contextmanager
def _running(cluster, ready, *flags):
    """Enters once the benchmark has written `ready` to its standard error."""
    def prepare():
        die_with_parent()
        for number in (signal.SIGHUP, signal.SIGQUIT):  # nohup and shells ignore them
            signal.signal(number, signal.SIG_DFL)

    command = [cluster.program("decree"), "--endpoints", f"127.0.0.1:{cluster.nodes[0].rpc}"]
    with subprocess.Popen([*command, *BENCH, *flags], stdout=subprocess.PIPE, text=True,
                          stderr=subprocess.PIPE, preexec_fn=prepare) as bench:
        try:
            expect(any(ready in line for line in bench.stderr), f"it never said {ready!r}")
            yield bench
        finally:
            bench.kill()


def _report(cluster, *flags):
    done = cluster.cli(*BENCH, *flags, seconds=240)
    expect(done.returncode == 0, f"{flags}: {done.stderr!r}")
    report = json.loads(done.stdout)
    expect(report["failed"] == 0 and report["history"]["linearizable"], f"{report['complaints']}")
    return report


def test_a_stall_during_an_observed_drain_fails_the_verdict(cluster):
    cluster.of(4)
    entry, leaving = cluster.nodes[0], cluster.nodes[3]
    wait_until("the fourth node holds replicas", lambda: any(
        one["node"] == leaving.id for shard in cluster.shards() for one in shard["replicas"]))
    entry.set(rebalance="off")
    cluster.wait_healthy()
    entry.set(move_rate_bytes_per_s=65536)
    with _running(cluster, "observing", "--observe", "5m", "--rate", "100", "--judge",
                  "--value-bytes", "16KiB") as bench:
        time.sleep(3)
        entry.call("POST", f"/v1/admin/nodes/{leaving.id}:drain")
        wait_until("a move runs", lambda: entry.get_json("/v1/admin/cluster")["moves_active"])
        for number, seconds in ((signal.SIGSTOP, 2.5), (signal.SIGCONT, 0)):
            for node in cluster.nodes:
                os.kill(node.process.pid, number)
            time.sleep(seconds)
        entry.get_json("/v1/admin/cluster")
        entry.set(move_rate_bytes_per_s=1 << 26)
        wait_until("the node is drained", lambda: any(
            one["state"] == "drained" for one in entry.get_json("/v1/admin/nodes")["nodes"]))
        bench.send_signal(signal.SIGINT)
        report = json.loads(bench.communicate(timeout=60)[0])
    worst = report["targets"][-1]
    expect(bench.returncode == 1 and worst["reached"] == 0 and "(drain)" in worst["target_text"],
           f"{report['targets']} {report['each_second']['ops']} {report['moved']}")
    expect(report["drain"]["done"] > 0 and report["history"]["linearizable"], f"{report['moved']}")


def test_every_workload_is_observed_over_https_without_a_change(cluster):
    with_tls(cluster)
    settings = cluster.nodes[0].get_json("/v1/admin/settings")
    for workload, kind in zip("adef", ("update", "read", "scan", "read_modify_write")):
        report = _report(cluster, "--observe", "1s", "--closed-loop", "--in-flight", "16",
                         "--protocol", "http", "--workload", workload)
        expect(kind in report["intervals"][0] and report["moved"] == [], f"{report['intervals']}")
        expect(report["cluster_settings"] == settings, f"{report['cluster_settings']}")
    expect(cluster.nodes[0].get_json("/v1/admin/settings") == settings, "a setting has changed")


def test_an_observation_fills_at_its_rate_and_is_readable_in_a_pipe(cluster):
    cluster.first(2)
    began = time.monotonic()
    done = cluster.cli("bench", "rebalance", "--keys", "100", "--observe", "100ms", "--rate", "50",
                       "-o", "table")
    expect(done.returncode == 0 and time.monotonic() - began >= 2, f"too early: {done}")
    expect(done.stdout.count(b"not measured") == 3 and b"<= 0.00" not in done.stdout, f"{done}")


def test_signals_restore_the_balancer(cluster):
    node = cluster.first(2, "--data", cluster.path("second"))
    for number in (signal.SIGHUP, signal.SIGQUIT, signal.SIGALRM, signal.SIGRTMIN, signal.SIGINT):
        with _running(cluster, "rebalance is now off", "--rate", "50") as bench:
            for _ in range(2):  # A closed terminal sends two.
                bench.send_signal(number)
                time.sleep(0.005)
            bench.communicate(timeout=60)
        expect(node.get_json("/v1/admin/settings")["rebalance"] == "on", f"off after {number}")


def test_split_shards_move_and_are_doubled(cluster):
    cluster.first(2, "--data", cluster.path("second"))
    expect(cluster.cli("shard", "split", "1", "--watch").returncode == 0, "the first split")
    report = _report(cluster, "--moves", "3", "--split", "--rate", "50", "--phase-seconds", "1",
                     "--no-control")
    moved = sorted(one["shard"] for one in report["moved"] if one["phase"] == "moves")
    expect(moved == [0, 1, 3] and report["settings"]["shards"] == 3, f"{report['moved']}")
    expect(report["split"]["done"] == 3 and len(cluster.shards()) == 6, f"{report['split']}")
    expect([one["phase"] for one in report["intervals"]] ==
           ["warm_up", "baseline", "moves", "calm", "split", "after"], f"{report['intervals']}")


def test_bad_options_are_refused_before_anything_is_written(cluster):
    cluster.first(2, "--data", cluster.path("second"))
    for flags in ("--observe soon", "--observe 7h", "--observe 1s --split", "--moves 0",
                  "--observe 1s --grow 2", "--closed-loop --rate 5", "--workload g", "--rate nan"):
        done = cluster.cli(*BENCH, *flags.split())
        expect(done.returncode == 2 and flags.split()[0].encode() in done.stderr, f"{done}")
    for path in (cluster.path("missing/x.html"), cluster.path("second")):
        done = cluster.cli(*BENCH, "--html", path)
        expect(done.returncode == 1 and b"cannot write" in done.stderr, f"{done}")
    expect(cluster.cli("scan").stdout == b"", "keys were written")
