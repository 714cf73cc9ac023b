"""`decree` in daily use: waiting for moves, a wrong port, and a terminal."""
import json
import os
import pty
import select
import subprocess

from harness import die_with_parent, expect, wait_until


def test_waiting_for_a_rebalance_and_a_drain(cluster):
    first = cluster.first(4, "--replicas", "1")
    first.set(rebalance="off")
    second = cluster.join("--name", "east")
    expect("node 2 joined the cluster" in first.log(100_000), "the leader did not log the join")

    def replicas_of_second():
        return first.get_json("/v1/admin/nodes")["nodes"][1]["replicas"]

    done = cluster.cli("--timeout", "20s", "rebalance", "status", "--watch")
    expect(done.returncode == 0 and done.stdout.endswith(b"100 %, no moves left\n"), f"{done}")
    expect(replicas_of_second() == 0, "replicas moved although rebalancing is off")

    first.set(rebalance="on")
    done = cluster.cli("--timeout", "20s", "-o", "json", "rebalance", "status", "--watch")
    last = json.loads(done.stdout.splitlines()[-1])
    expect(done.returncode == 0 and (last["percent"], last["moves_left"]) == (100, 0), f"{done}")
    expect(replicas_of_second() > 0, "the watch ended before the moves did")

    done = cluster.cli("--timeout", "20s", "node", "drain", "east", "--wait")
    expect(done.stdout == b"node 2 is draining\nnode 2 is drained\n", f"{done}")
    expect(done.returncode == 0 and done.stderr.endswith(b"100 %, no moves left\n"), f"{done}")
    state = first.get_json("/v1/admin/nodes")["nodes"][1]["state"]
    expect(state == "drained", f"node {second.id} is {state}")


def test_the_http_port_is_recognized(cluster):
    node = cluster.first(1)
    command = [cluster.program("decree"), "--endpoints",
               f"decree://127.0.0.1:{node.http}/?timeout=500ms"]

    def is_recognized(arguments):  # on a loaded machine, the timeout can come first
        done = subprocess.run(command + arguments, input=b"a\t1\n", capture_output=True,
                              timeout=60, check=False)
        expect(done.returncode == 5, f"{done}")
        return b"it is an HTTP port" in done.stderr and b"decreed --listen" in done.stderr

    for arguments in (["get", "k"], ["import", "-"], ["export", "-"], ["check"], ["watch"]):
        wait_until(f"{arguments[0]} names the HTTP port", lambda: is_recognized(arguments), 10)


def test_a_watch_on_a_terminal_escapes_control_characters(cluster):
    node = cluster.first(1)
    screen, terminal = pty.openpty()
    shown = bytearray()

    def shows_a_change():
        node.call("PUT", "/v1/kv/k%1B%5B2J", "\a\u009b".encode())
        while select.select([screen], [], [], 0.05)[0]:
            shown.extend(os.read(screen, 4096))
        return b"\n" in shown

    command = [cluster.program("decree"), "--endpoints", f"127.0.0.1:{node.rpc}", "watch"]
    with subprocess.Popen(command, stdout=terminal, preexec_fn=die_with_parent) as watch:
        try:
            wait_until("the watch prints a change", shows_a_change, 30, every=0)
        finally:
            watch.kill()
            os.close(screen)
            os.close(terminal)
    expect(shown.startswith(b"put\tk\\x1b[2J\t\\x07\\xc2\\x9b\r\n"), f"{shown}")


def test_an_export_to_a_terminal_device_escapes_control_characters(cluster):
    cluster.first(1).call("PUT", "/v1/kv/k", b"\x1b[2J")
    screen, terminal = pty.openpty()
    try:
        done = cluster.cli("export", "--format", "tsv", os.ttyname(terminal))
        expect(done.returncode == 0 and select.select([screen], [], [], 30)[0], f"{done}")
        shown = os.read(screen, 4096)
    finally:
        os.close(screen)
        os.close(terminal)
    expect(shown.startswith(b"k\t\\x1b[2J"), f"{shown}")
