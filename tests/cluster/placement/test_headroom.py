"""Commands work on a large disk that is nearly full, or say what they wait for."""
import contextlib
import os
import signal
import subprocess
from pathlib import Path

from harness import die_with_parent, expect, wait_until

GROUP = "hurt"


@contextlib.contextmanager
def _running(cluster, free_gb, *arguments):
    """Yields the process of `decree`, and the file with its output."""
    environment = {**os.environ, "LD_PRELOAD": cluster.program("tests/cluster/libmock_space.so"),
                   "DECREE_MOCK_FREE_GB": str(free_gb), "TMPDIR": cluster.folder}
    output = Path(cluster.path("output"))
    with output.open("wb") as file, subprocess.Popen(
            [cluster.program("decree"), *arguments], env=environment, stdout=file, stderr=file,
            stdin=subprocess.DEVNULL, preexec_fn=die_with_parent) as process:
        try:
            yield process, output
        finally:
            process.send_signal(signal.SIGINT)


def _demo(cluster):
    records = Path(cluster.path("records.tsv"))
    records.write_text("".join(f"key-{i}\tvalue\n" for i in range(500)))
    return ("demo", "--input", records, "--shards", "8", "--phase-seconds", "1", "--rate", "20",
            "--http-rate", "20")


def _expect_reason(cluster, free_gb, arguments, words):
    with _running(cluster, free_gb, *arguments) as (process, output):
        def told():
            return words in output.read_text().partition("no progress for 10 s:")[2]
        wait_until(f"the reason {words!r}", lambda: told() or process.poll() is not None, 60)
        expect(told(), output.read_text())


def test_the_demo_runs_with_50_of_1000_gb_free(cluster):
    with _running(cluster, 50, *_demo(cluster)) as (process, output):
        expect(process.wait(300) == 0, output.read_text())


def test_the_demo_says_why_it_cannot_replicate(cluster):
    _expect_reason(cluster, 3, _demo(cluster), "would be 99.7")


def test_the_demo_says_why_it_cannot_balance(cluster):
    _expect_reason(cluster, 13, _demo(cluster), "of node 4 would be 98.7")


def test_dev_says_why_it_cannot_replicate(cluster):
    _expect_reason(cluster, 3, ("dev", "--shards", "2"), "would be 99.7")


def test_a_drain_says_what_it_waits_for(cluster):
    first = cluster.first(2, "--replicas", "1")
    first.set(drain="off", rebalance="off")
    cluster.join()
    # The placement group then has reasons of its own, which must not hide those of the shards.
    wait_until("the placement group has grown", lambda: len(
        first.get_json("/v1/admin/shards/placement")["replicas"]) == 2, 60)
    cluster.wait_healthy()
    _expect_reason(cluster, 500, ("--endpoints", f"127.0.0.1:{first.rpc}", "--timeout", "20s",
                                  "node", "drain", "1", "--wait"), "drain is disabled")


def test_a_mark_can_be_reset(cluster):
    node = cluster.first(1)
    node.set(disk_high_percent=50)
    cluster.cli("--timeout", "20s", "rebalance", "set", "disk_high_percent", "0").check_returncode()
    settings = node.get_json("/v1/admin/settings")
    expect(settings["disk_high_percent"] == 90, f"{settings}")
