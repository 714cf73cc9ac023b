"""Clean stops lose no acknowledged write, also if the disks are deleted afterwards."""
import random
import signal
import time

from harness import expect
from load import Load, kv
from object_stores import FaultyS3
from scheduled_backups import (alarm, all_records, await_ready, created_location, leader_of, put,
                               ready_node, schedule, start_together, status, stop_and_delete,
                               store_of, succeed, until)


def backed_up_cluster(cluster, count, shards, *flags):
    nodes = cluster.gatherers(count, shards)
    for node in nodes:
        node.flags += flags
    start_together(nodes)
    await_ready(nodes)
    cluster.wait_healthy()
    until("the first backup", lambda: status(nodes[0])["backup"]["time"])
    return nodes


def stop_under_load(cluster, groups):
    with Load(cluster, keys=1_000_000) as load:
        for group in groups:
            before = load.acknowledged + len(load.unknown)
            # The store may be read-only by now.
            until("more writes", lambda seen=before, node=group[0]: (
                load.acknowledged + len(load.unknown) > seen + 100 or
                node.call("PUT", kv("probe") + "?timeout=300ms", b"").status > 500))
            stop_and_delete(*group)
    expect(not load.failures, f"{load.failures[:3]}")
    ready_node(cluster)
    records = all_records(cluster)
    lost = [key for key, values in load.possible.items() if records.get(key) not in values]
    expect(not lost, f"{len(lost)} of {load.acknowledged} acknowledged writes are lost")


def test_nodes_that_stop_together_or_in_turn_lose_no_write(cluster):
    created_location(cluster)
    expected = {}
    for together in (True, False):
        nodes = cluster.gatherers(3, 2)
        start_together(nodes)
        await_ready(nodes)
        expect(all_records(cluster) == expected, f"{all_records(cluster)}")
        until("the first backup", lambda first=nodes[0]: status(first)["backup"]["time"])
        random.shuffle(nodes)
        if not together:
            stop_and_delete(nodes.pop())
        put(nodes[0], f"together={together}")
        expected[f"together={together}"] = "v"
        for group in [nodes] if together else [[node] for node in nodes]:
            stop_and_delete(*group)
    ready_node(cluster)
    expect(all_records(cluster) == expected, f"{all_records(cluster)}")


def test_a_failed_last_backup_reaches_the_log_and_the_exit_code(cluster):
    with FaultyS3() as s3:
        schedule(cluster, s3.url(), s3.environment, every="5m")
        node = cluster.first(1)
        until("the first backup", lambda: status(node)["backup"]["time"])
        put(node, "k")
        s3.fault = "deny"
        expect(node.terminate(60) == 1 and "AccessDenied" in node.log(), node.log())
        s3.fault = None
        node.start()
        expect(node.terminate(60) == 0, node.log())
        schedule(cluster, s3.url(), s3.environment, restore=True)
        ready_node(cluster)
        expect(all_records(cluster) == {"k": "v"}, "the next run has forgotten the unsaved write")


def test_five_nodes_that_stop_in_turn_under_load_lose_no_write(cluster):
    created_location(cluster)
    nodes = backed_up_cluster(cluster, 5, 8)
    stop_under_load(cluster, [[node] for node in random.sample(nodes, 5)])


def test_five_nodes_that_stop_together_under_load_lose_no_write(cluster):
    created_location(cluster)
    stop_under_load(cluster, [backed_up_cluster(cluster, 5, 8)])


def test_the_store_is_read_only_while_a_stopped_node_prevents_backups(cluster):
    created_location(cluster)
    nodes = backed_up_cluster(cluster, 3, 4, "--replicas", "1")
    stays = next(node for node in nodes if node.id == status(node)["leader"])
    stops = next(node for node in nodes if node is not stays)
    keys = [f"k{number}" for number in range(16)]
    for ending in (stops.start, lambda: succeed(cluster, "backups", "off", node=stays)):
        for key in keys:
            put(stays, key)
        expect(stops.terminate() == 0, stops.log())
        readable = [key for key in keys
                    if stays.call("GET", kv(key) + "?timeout=200ms").status == 200]
        refused = stays.call("PUT", kv(readable[0]) + "?timeout=300ms", b"new")
        expect(refused.status == 503 and b"decree backups off" in refused.body, f"{refused}")
        expect(store_of(stays)["shutdown"] == "saved", f"{store_of(stays)}")
        expect(alarm(stays, "read_only"), f"{status(stays)}")
        ending()
        put(stays, readable[0])


def test_a_stop_without_a_quorum_reports_that_it_made_no_backup(cluster):
    created_location(cluster)
    last, *others = backed_up_cluster(cluster, 3, 2)
    put(last, "unsaved")
    for node in others:
        node.kill()
    expect(last.terminate(60) == 1 and "the last backup" in last.log(), last.log())


def test_a_stop_waits_for_a_quorum_that_returns(cluster):
    created_location(cluster)
    stops, paused, gone = backed_up_cluster(cluster, 3, 2)
    stop_and_delete(gone)
    put(stops, "late")
    paused.process.send_signal(signal.SIGSTOP)
    try:
        stops.process.terminate()
        time.sleep(3.5)  # longer than one request to the placement leader waits
    finally:
        paused.process.send_signal(signal.SIGCONT)
    expect(stops.ended(60) == 0 and "stored the backup" in stops.log().partition("stopping")[2],
           stops.log())


def expect_released(s3):
    beats = [s3.get(name) for name in list(s3.objects) if "/owners/heartbeat-" in name]
    expect(beats and all(beat.startswith(b"0 ") for beat in beats), f"not released: {beats}")


def test_the_successor_of_a_stopping_leader_leaves_the_location_released(cluster):
    with FaultyS3() as s3:
        schedule(cluster, s3.url(), s3.environment, every="5m")
        nodes = backed_up_cluster(cluster, 3, 2)
        leader = leader_of(cluster)
        first, last = (node for node in nodes if node is not leader)
        for node in (first, leader, last):
            stop_and_delete(node)
        expect_released(s3)


def test_a_stop_during_the_restore_releases_the_location(cluster):
    with FaultyS3() as s3:
        schedule(cluster, s3.url(), s3.environment, every="5m")
        old = ready_node(cluster)
        put(old, "k")
        stop_and_delete(old)
        schedule(cluster, s3.url(), s3.environment, every="5m", restore=True)
        s3.fault, s3.affects = "hang", lambda method, name: method == "GET" and "/packs/" in name
        nodes = cluster.gatherers(3, 2)
        start_together(nodes)
        until("the download has begun", lambda: s3.hanging)
        stop_and_delete(*nodes)
        expect_released(s3)


def test_a_stop_before_all_nodes_know_the_end_of_the_restore_loses_no_write(cluster):
    created_location(cluster)
    for key in ("first", "second"):
        nodes = cluster.gatherers(3, 2)
        start_together(nodes)
        put(until("a node is ready", lambda new=nodes: next(
            (node for node in new if node.call("GET", "/readyz").status == 200), None)), key)
        stop_and_delete(*nodes)
    ready_node(cluster)
    expect(all_records(cluster) == {"first": "v", "second": "v"}, f"{all_records(cluster)}")
