"""Scenarios of docs/testing.md with real processes: disks that fail, fill, are slow or forget."""
import contextlib
import os
import subprocess

from harness import Skipped, expect, wait_until
from load import Load, kv
from machines import hurtable, lose_power, note_unsynced, set_faults, take_all_space
from network import allowed
from scenario import formed, leader_of, put, takes_over

GROUP = "hurt"


def test_scenario_05_a_power_loss_takes_nothing_acknowledged(cluster):
    """All machines at once, and with them whatever no sync had followed."""
    hurtable(cluster)
    outfit = cluster.outfit
    cluster.outfit = lambda node: (outfit(node), note_unsynced(node))
    nodes = formed(cluster, 3, 2)
    lost = 0
    for turn in range(2):
        for node in nodes:  # so that much is on its way at any moment
            set_faults(node, sync_delay_us=20_000)
        with Load(cluster, prefix=f"load{turn}") as load:
            wait_until("some writes", lambda load=load: load.acknowledged > 50, 20)
            lost += lose_power(nodes)
        for node in nodes:
            set_faults(node)
            node.spawn()
        for node in nodes:
            node.await_ports()
        cluster.wait_healthy()
        load.expect_all_read_back()
    expect(lost > 0, "nothing was lost, so nothing was tried")
    cluster.expect_equal_replicas()


def test_scenario_17_a_disk_that_failed_once_stays_out(cluster):
    hurtable(cluster)
    node = cluster.first(shards=1)
    put(node, "k", "v")
    set_faults(node, sync_fails=1)
    with contextlib.suppress(OSError):
        answer = node.call("PUT", kv("k"), "never")
        expect(answer.status >= 500, f"it is not durable: {answer}")
    expect(node.ended() == 1, f"it ends with its only disk: {node.log()}")
    set_faults(node)
    node.spawn()
    expect(node.ended() == 1, f"it trusts the disk again: {node.log()}")
    expect(os.path.join(node.folder, "FAILED") in node.log(), f"and says why: {node.log()}")


@contextlib.contextmanager
def _small_disk(node, size):
    """Under the folder of a node that is not started yet."""
    os.makedirs(node.folder)
    subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={size}", "decree-test", node.folder],
                   check=True)
    try:
        yield
    finally:
        node.kill()
        subprocess.run(["umount", node.folder], check=True)


def test_scenario_20_a_leader_with_a_slow_or_full_disk_steps_down(cluster):
    if not allowed():
        raise Skipped("a small file system needs root")
    hurtable(cluster)
    cluster.first(1)
    cluster.join()
    small = cluster.new_node("--join", f"127.0.0.1:{cluster.nodes[0].rpc}")
    with _small_disk(small, "256m"):
        small.start()
        cluster.wait_healthy()
        cluster.nodes[0].set(rebalance="off")
        with Load(cluster) as load:
            slow, others = leader_of(cluster, cluster.nodes[0])
            set_faults(slow, sync_delay_us=3_000_000)
            wait_until("a quick one leads",
                       lambda: leader_of(cluster, others[0])[0] is not slow, 20)
            put(others[0], "k", "on")
            set_faults(slow)
            wait_until("the small one leads", lambda: takes_over(cluster, small), 30)
            with open(os.path.join(small.folder, "filler"), "wb") as filler:
                take_all_space(filler)
            others = cluster.nodes[:2]
            filling = 0
            while leader_of(cluster, others[0])[0] is small:
                put(others[0], "filling", os.urandom(1 << 20))
                filling += 1
                expect(filling < 200, "it leads without a disk")
            put(others[1], "k", "and on")
        small.kill()
        load.expect_all_read_back()
