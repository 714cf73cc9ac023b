"""Whole lifetimes of stores with one backup location: deploys, copies, rebuilds and restores."""
import glob
import json
import os
import signal
import subprocess

from backups import filled_cluster, records_in, take_backup
from credentials import bearer, with_tokens
from harness import die_with_parent, expect
from load import kv
from object_stores import FaultyS3
from scheduled_backups import (alarm, all_records, await_backup, await_ready, created_location,
                               delete_nodes, leader_of, metric, put, ready_node, run_at_location,
                               schedule, start_together, status, stop_and_delete, store_of, succeed,
                               until, why_unready)

UPLOADED = "decree_backup_uploaded_bytes_total"


def test_a_service_that_scales_to_zero_keeps_every_write(cluster):
    created_location(cluster)
    stores = []
    for visits in range(1, 4):
        node = ready_node(cluster)
        expect(succeed(cluster, "add", "visits", "1").strip() == str(visits), "a write was lost")
        stores.append(store_of(node))
        stop_and_delete(node)
    expect(len({store["id"] for store in stores}) == 1, f"the store's ID changed: {stores}")
    generations = [store["generation"] for store in stores]
    expect(generations == sorted(set(generations)), f"generations: {generations}")


def test_a_start_on_an_empty_disk_uploads_only_an_index(cluster):
    url = created_location(cluster)
    node = ready_node(cluster, 2)
    records = records_in(2000, 1000)
    filled_cluster(cluster, records)
    stop_and_delete(node)
    packs = set(glob.glob(f"{url[7:]}/packs/*"))
    for _ in range(2):
        node = ready_node(cluster, 2)
        expect(all_records(cluster) == records, "the records differ")
        until("its backup", lambda current=node: status(current)["backup"]["time"])
        expect(metric(node, UPLOADED) == 0, "it has uploaded the store again")
        stop_and_delete(node)
    expect(set(glob.glob(f"{url[7:]}/packs/*")) <= packs, "a stop without writes uploaded packs")


def test_an_overlapping_deploy_waits_for_the_old_instance_and_gets_its_last_writes(cluster):
    created_location(cluster)
    old = ready_node(cluster)
    put(old, "early")
    new = cluster.first(1)
    until("it names the owner", lambda: status(old)["cluster_id"] in why_unready(new))
    expect("decree restore" in why_unready(new), f"no advice for a test copy: {why_unready(new)}")
    put(old, "late")
    stop_and_delete(old)
    await_ready([new])
    expect(all_records(cluster) == {"early": "v", "late": "v"}, f"{all_records(cluster)}")


def test_a_successor_waits_for_a_slow_last_backup(cluster):
    with FaultyS3() as s3:
        run_at_location(cluster, s3.environment, "backups", "init", s3.url())
        schedule(cluster, s3.url(), s3.environment, every="1s", restore=True)
        old = ready_node(cluster)
        await_backup(old)
        new = cluster.first(1)
        s3.affects = lambda method, name: method == "PUT" and "/packs/" in name
        s3.fault = "hang"
        put(old, "late")
        old.process.send_signal(signal.SIGTERM)
        until("it refuses its clients", lambda: why_unready(old))
        del s3.requests[:]
        until("more heartbeats than a successor waits for", lambda: 4 < sum(
            method == "PUT" and "/heartbeat-" in name for method, name in list(s3.requests)))
        s3.fault = None
        expect(old.ended() == 0, old.log())
        await_ready([new])
        expect(all_records(cluster) == {"late": "v"}, f"{all_records(cluster)}")


def test_a_removed_node_does_not_release_the_location(cluster):
    with FaultyS3() as s3:
        schedule(cluster, s3.url(), s3.environment, every="5m")
        stays = cluster.first(1, "--replicas", "1")
        leaves = cluster.join()
        until("the first backup", lambda: status(stays)["backup"]["time"])
        succeed(cluster, "node", "drain", str(leaves.id), node=stays)
        until("its removal", lambda: succeed(cluster, "node", "remove", str(leaves.id), node=stays))
        leaves.ended()
        beats = [s3.get(name) for name in list(s3.objects) if "/owners/heartbeat-" in name]
        expect(len(beats) == 1 and not beats[0].startswith(b"0 "), f"it is released: {beats}")


def test_a_former_owner_that_wakes_up_stops_its_backups(cluster):
    created_location(cluster, every="1s")
    old = ready_node(cluster)
    put(old, "before")
    await_backup(old)
    old.process.send_signal(signal.SIGSTOP)
    try:
        new = ready_node(cluster)
    finally:
        old.process.send_signal(signal.SIGCONT)
    put(new, "new")
    put(old, "stray")
    until("its alarm", lambda: "wrong_cluster" in (alarm(old) or ""))
    stop_and_delete(new)
    expect(old.terminate() == 1 and "last backup" in old.log(), old.log())
    ready_node(cluster)
    expect(all_records(cluster) == {"before": "v", "new": "v"}, f"{all_records(cluster)}")


def test_a_mistyped_location_starts_no_empty_store(cluster):
    url = f"file://{cluster.path('backups')}"
    schedule(cluster, url, restore=True)
    node = cluster.first(1)
    until("it names the command", lambda: "decree backups init" in why_unready(node))
    expect(node.call("GET", kv("k")).status == 503, "it serves")
    expect(node.terminate() == 0 and not os.path.exists(url[7:]), "it has created the location")
    node.start()
    succeed(cluster, "backups", "init", url)
    await_ready([node])


def test_a_store_that_gave_up_its_restore_does_not_bury_the_backups(cluster):
    url = created_location(cluster, every="300ms")
    old = ready_node(cluster)
    put(old, "k")
    stop_and_delete(old)
    packs = f"{url[7:]}/packs"
    os.rename(packs, packs + "-away")
    new = cluster.first(1)
    until("the restore fails", lambda: "missing" in why_unready(new))
    expect("it is empty" in succeed(cluster, "restore", "--abandon"), "it does not say so")
    os.rename(packs + "-away", packs)
    until("the alarm", lambda: "--take-over" in (alarm(new) or ""))
    new.kill()
    ready_node(cluster)
    expect(all_records(cluster) == {"k": "v"}, f"{all_records(cluster)}")


def test_a_joiner_with_the_flag_serves_at_once_and_restores_nothing(cluster):
    url = f"file://{cluster.path('backups')}"
    old = cluster.first(1)
    put(old, "deleted")
    take_backup(cluster, url)
    old.kill()
    first = cluster.first(2)
    schedule(cluster, url, restore=True)
    joiners = [cluster.join(), cluster.join()]
    expect(all(node.call("GET", "/readyz").status == 200 for node in joiners), "a joiner waits")
    cluster.wait_healthy()
    until("the placement group has three voters", lambda: 3 == sum(
        replica["role"] == "voter"
        for replica in first.get_json("/v1/admin/shards/placement")["replicas"]))
    expect(first.terminate() == 0, first.log())
    until("the leader has tried its backup", lambda: "--take-over" in (alarm(joiners[0]) or ""))
    expect(all_records(cluster) == {}, f"{all_records(cluster)}")


def _paused_restore(cluster, node, source):
    """Returns the command, stopped by SIGSTOP between its first write and its last."""
    command = subprocess.Popen(
        [cluster.program("decree"), "--endpoints", f"127.0.0.1:{node.rpc}", "restore", source],
        stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
        preexec_fn=die_with_parent)
    while command.poll() is None and store_of(node)["restore"]["state"] != "restoring":
        command.send_signal(signal.SIGCONT)
        store_of(node)  # it runs for the time of one request
        command.send_signal(signal.SIGSTOP)
    expect(command.poll() is None, "the restore has ended")
    return command


def test_a_paused_restore_keeps_clients_out_and_cannot_write_after_its_end(cluster):
    url = f"file://{cluster.path('backups')}"
    old = cluster.first(2)
    records = records_in(30_000, 200)
    filled_cluster(cluster, records)
    take_backup(cluster, url)
    for ending in ("--resume", "--abandon"):
        node = cluster.first(2)
        command = _paused_restore(cluster, node, url)
        try:
            node.kill()
            node.start()
            until("it is closed", lambda current=node: "restore" in why_unready(current))
            expect(node.call("GET", kv("kept/1")).status == 503, "it serves half a store")
            expect("--abandon" in succeed(cluster, "status", node=node), "no next step")
            again = cluster.cli("restore", url, node=node)
            expect(again.returncode != 0 and b"--resume" in again.stderr, f"{again}")
            if ending == "--resume":
                put(old, "newer")
                succeed(cluster, "backup", url, node=old)
                succeed(cluster, "restore", url, ending, node=node)
                count = succeed(cluster, "scan", "--count", node=node).split()[-1]
                expect(count == str(len(records)), f"it has resumed another backup: {count}")
            else:
                succeed(cluster, "restore", ending, node=node)
            succeed(cluster, "del", "--prefix", "kept/", node=node)
        finally:
            command.send_signal(signal.SIGCONT)
        expect(command.wait(120) != 0, "the replaced restore reports a success")
        left = node.get_json("/v1/kv?limit=5")["items"]
        expect(not left, f"deleted keys are back: {left}")
        node.kill()


def test_half_a_restore_becomes_no_backup(cluster):
    cluster.first(2)
    filled_cluster(cluster, records_in(30_000, 200))
    take_backup(cluster, cluster.path("source"))
    with FaultyS3() as s3:
        s3.fault = "hang"
        schedule(cluster, s3.url(), s3.environment, every="5m")
        node = cluster.first(2)
        until("the backup has begun", lambda: s3.hanging)
        command = _paused_restore(cluster, node, cluster.path("source"))
        command.kill()
        command.communicate()
        s3.fault = None
        until("it has ended", lambda: "the backup to" in node.log() or "stored the" in node.log())
        expect(not [name for name in list(s3.objects) if "/index/" in name], node.log())


def test_a_paused_restoring_leader_brings_back_no_deleted_key(cluster):
    with FaultyS3() as s3:
        cluster.first(8)
        filled_cluster(cluster, records_in(4000, 500))
        run_at_location(cluster, s3.environment, "backup", s3.url())
        cluster.live()[0].kill()
        schedule(cluster, s3.url(), s3.environment, restore=True)
        s3.fault = "hang"
        s3.affects = lambda method, name: method == "PUT" and "/index/" in name
        nodes = cluster.gatherers(3, 2)
        start_together(nodes)
        until("the restore has begun", lambda: status(nodes[0])["restore"]["state"] == "restoring")
        paused = leader_of(cluster)
        others = [node for node in nodes if node is not paused]
        paused.process.send_signal(signal.SIGSTOP)
        try:
            s3.fault = None
            await_ready(others)
            succeed(cluster, "del", "--prefix", "kept/", node=others[0])
        finally:
            paused.process.send_signal(signal.SIGCONT)
        await_ready(nodes)
        await_backup(paused)
        expect(all_records(cluster) == {}, "deleted keys are back")


def test_a_rebuilt_cluster_has_its_settings_and_tokens(cluster):
    tokens = with_tokens(cluster)
    old = cluster.live()[0]
    cluster.cli_flags = ["--token-file", cluster.path("boss.token")]
    token = succeed(cluster, "token", "add", "shop", "--role", "write").strip()
    changed = json.dumps({"replicas": 5, "moves_per_disk": 7})
    expect(old.call("PATCH", "/v1/admin/settings", changed, bearer(tokens["boss"])).status == 200,
           "the settings were refused")
    take_backup(cluster, cluster.path("whole"))
    cluster.cli_flags = ["--token-file", cluster.path("reader.token")]
    by_reader = cluster.cli("backup", "--full", cluster.path("readers"))
    expect(by_reader.returncode == 0 and b"lacks the tokens" in by_reader.stderr, f"{by_reader}")
    hashes = old.call("GET", "/v1/admin/tokens:export", None, bearer(tokens["reader"]))
    expect(hashes.status == 403, f"a reader gets the hashes: {hashes}")
    delete_nodes([old])

    cluster.cli_flags = ["--token-file", cluster.path("boss.token")]
    for name, flags, replicas, answer in (("whole", (), 5, 201),
                                          ("readers", ("--replicas", "1"), 1, 401)):
        node = cluster.first(1, "--auth-file", cluster.path("tokens"), *flags)
        succeed(cluster, "restore", cluster.path(name))
        settings = node.call("GET", "/v1/admin/settings", None, bearer(tokens["boss"])).json()
        expect((settings["replicas"], settings["moves_per_disk"]) == (replicas, 7), f"{settings}")
        until(f"the old token gets {answer}", lambda current=node, wanted=answer: current.call(
            "PUT", kv("k"), b"v", bearer(token)).status == wanted)
        node.kill()


def test_the_cluster_remembers_that_backups_are_due(cluster):
    url = f"file://{cluster.path('backups')}"
    node = cluster.first(1, "--backup-to", url)
    until("the first backup", lambda: (store_of(node)["schedule"] or {}).get("time"))
    node.terminate()
    del node.flags[-2:]
    node.start()
    until("the alarm", lambda: "decree backups off" in (alarm(node) or ""))
    expect(metric(node, "decree_backup_last_success_timestamp_seconds") > 0, "the metric is gone")
    succeed(cluster, "backups", "off")
    expect(not alarm(node) and status(node)["backup"] is None, f"{status(node)}")


def test_a_backup_follows_a_restore_by_command_at_once(cluster):
    old = cluster.first(1)
    put(old, "k")
    take_backup(cluster, cluster.path("source"))
    old.kill()
    created_location(cluster, every="1h")
    node = ready_node(cluster)
    empty = until("the first backup", lambda: status(node)["backup"]["time"])
    succeed(cluster, "restore", cluster.path("source"))
    until("the next backup", lambda: (status(node)["backup"]["time"] or 0) > empty)
    stop_and_delete(node)
    ready_node(cluster)
    expect(all_records(cluster) == {"k": "v"}, f"{all_records(cluster)}")


def test_a_token_of_the_backup_is_told_to_wait_for_the_restore(cluster):
    url = created_location(cluster)
    with_tokens(cluster)
    old = cluster.live()[0]
    await_ready([old])
    cluster.cli_flags = ["--token-file", cluster.path("boss.token")]
    token = succeed(cluster, "token", "add", "shop", "--role", "write").strip()
    new = cluster.first(1, "--auth-file", cluster.path("tokens"))
    early = new.call("PUT", kv("k"), b"v", bearer(token))
    expect(early.status == 503, f"{url} is not restored yet, but: {early}")
    stop_and_delete(old)
    await_ready([new])
    answers = [new.call("PUT", kv("k"), b"v", bearer(each)).status for each in (token, "wrong")]
    expect(answers == [201, 401], f"{answers}")


def test_a_command_says_that_it_waits_for_the_object_store(cluster):
    put(cluster.first(1), "k")
    with FaultyS3() as s3:
        s3.fault, s3.affects = "busy", lambda method, name: method == "PUT" and "/packs/" in name
        with subprocess.Popen(
                [cluster.program("decree"), "--endpoints", f"127.0.0.1:{cluster.live()[0].rpc}",
                 "backup", s3.url()], env={**os.environ, **s3.environment},
                stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE,
                preexec_fn=die_with_parent) as command:
            said = next((line for line in command.stderr if b"waiting for the object" in line), b"")
            s3.fault = None
            expect(b"SlowDown" in said and command.wait(120) == 0, f"{said!r}")
