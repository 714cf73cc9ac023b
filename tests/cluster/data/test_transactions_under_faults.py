"""Transactions while nodes come and go and backups are taken."""
import json
import os
import random
import signal

from backups import MIB, filled_cluster, records_in, restore_backup, start_backup, take_backup
from bank import Bank, Lists
from bank_probe import expect_no_transaction_left, prepare
from credentials import with_tokens
from harness import expect, wait_until
from load import keys_of_every_shard, kv


def _addresses(nodes):
    return [(node.host, node.http) for node in nodes]


def _keys_by_shard(node, shards):
    return {int(node.call("GET", kv(key)).headers["Decree-Shard"]): key
            for key in keys_of_every_shard(node, shards)}


def _await_transfers(bank, more):
    wanted = bank.committed() + more
    wait_until(f"{more} more transfers", lambda: bank.complaints or bank.committed() >= wanted, 60)


def _expect_restored_whole(cluster, bank, directory, least_transfers):
    restored = restore_backup(cluster, directory, 2)
    balances, counts = bank.read(restored)
    restored.kill()
    expect(sum(balances) == bank.total, f"{directory} holds {sum(balances)} of {bank.total}")
    expect(sum(counts) >= least_transfers, f"{counts}: {least_transfers} were acknowledged before")


def test_adding_and_draining_a_node_fails_no_transaction(cluster):
    nodes = list(cluster.of(3, 8))
    bank = Bank(_addresses(nodes), threads=3, timeout_s=10).open(nodes[0])
    with bank, Lists(_addresses(nodes), threads=2, timeout_s=10) as lists:
        _await_transfers(bank, 20)
        added = cluster.join()

        def replicas_on(node):
            return sum(replica["node"] == node.id
                       for shard in cluster.shards() for replica in shard["replicas"])
        wait_until("the new node has its share", lambda: replicas_on(added) >= 5, 120)
        drained = nodes[1].call("POST", f"/v1/admin/nodes/{nodes[0].id}:drain")
        expect(drained.status == 202, f"{drained}")
        wait_until("the first node is drained", lambda: replicas_on(nodes[0]) == 0, 120)
        _await_transfers(bank, 20)
    bank.close(added)
    lists.close()
    for clients in (bank, lists):
        expect(not clients.failures, f"failed: {clients.failures}")
        expect(not clients.complaints, f"wrong: {clients.complaints[:3]}")
    expect(lists.checked > 0, "no list was read")
    expect_no_transaction_left(cluster, 8)
    cluster.expect_equal_replicas()


def test_a_backup_during_transfers_restores_to_the_total(cluster):
    """With all shards in reach, a partial backup holds one instant too."""
    node = cluster.first(64)
    bank = Bank(_addresses([node]), threads=4, accounts=64, timeout_s=20).open(node)
    acknowledged = {}
    with bank:
        for name, flags in (("first", []), ("second", ["--partial"]), ("third", [])):
            _await_transfers(bank, 30)
            directory = cluster.path(f"backups/{name}")
            acknowledged[directory] = bank.committed()
            told = take_backup(cluster, directory, *flags)
            expect(told["whole_transactions"] and told["one_instant"], f"{told}")
        _await_transfers(bank, 30)
    bank.close(node)
    expect(not bank.failures + bank.complaints, f"{bank.failures} {bank.complaints[:3]}")
    for directory, transfers in acknowledged.items():
        _expect_restored_whole(cluster, bank, directory, transfers)


def test_a_backup_takes_a_new_cut_when_it_resumes_or_a_node_dies(cluster):
    nodes = list(cluster.of(3, 8))
    filled_cluster(cluster, records_in(400, 8 << 10))
    nodes[0].set(rebalance="off", repair="off", move_rate_bytes_per_s=MIB // 4)
    directory = cluster.path("backup")
    with Bank(_addresses(nodes[1:]), threads=3).open(nodes[0]) as bank:
        backup = start_backup(cluster, directory)
        backup.send_signal(signal.SIGINT)
        _, error = backup.communicate(timeout=60)
        expect(backup.returncode == 130, f"interrupted: {backup.returncode} {error!r}")
        _await_transfers(bank, 20)
        acknowledged = bank.committed()
        backup = start_backup(cluster, directory, arrived="shard-4")
        nodes[0].kill()  # as the lowest node, it serves every shard that it does not lead
        expect(backup.poll() is None, "the backup was still under way")
        nodes[1].set(move_rate_bytes_per_s=64 * MIB)
        out, error = backup.communicate(timeout=120)
        expect(backup.returncode == 0, f"backup: {backup.returncode} {error!r}")
    expect(json.loads(out)["whole_transactions"], f"{out!r}")
    expect(not bank.complaints, f"{bank.complaints[:3]}")
    _expect_restored_whole(cluster, bank, directory, acknowledged)


def test_a_backup_that_waits_for_a_lock_lets_other_transfers_pass(cluster):
    node = cluster.first(4)
    keys = _keys_by_shard(node, 4)
    prepare(cluster, 0, keys[0], home=3, lifetime_ms=3_600_000)
    backup = start_backup(cluster, cluster.path("backup"), arrived=None)
    wait_until("a pause has ended", lambda: b"\ndecree_read_snapshot_pauses_total 0\n" not in
               node.call("GET", "/metrics").body, 30)
    transfer = json.dumps({"ops": [{"op": "add", "key": keys[s], "delta": 1} for s in (1, 2)]})

    def expect_a_transfer_passes(when):
        answer = node.call("POST", "/v1/batch?timeout=20s", transfer.encode(), timeout=30)
        expect(answer.status == 200, f"{when}: {answer}")
    expect_a_transfer_passes("while the backup waits")
    expect(backup.poll() is None, "the backup has not waited")
    backup.send_signal(signal.SIGSTOP)
    expect_a_transfer_passes("while the backup is stalled")
    backup.send_signal(signal.SIGCONT)
    backup.send_signal(signal.SIGINT)
    _, error = backup.communicate(timeout=60)
    expect(backup.returncode == 130, f"interrupted: {backup.returncode} {error!r}")
    expect_a_transfer_passes("after an interrupt")


def _backup_as(cluster, role, name, *flags):
    cluster.cli_flags = ["--token-file", cluster.path(role + ".token")]
    done = cluster.cli("-o", "json", "backup", cluster.path(name), *flags)
    expect(done.returncode == 0, f"{done}")
    told = json.loads(done.stdout)
    warnings = [line for line in done.stderr.splitlines() if b"warning" in line]
    expect(len(warnings) == 1 and b"lacks the tokens" in warnings[0], f"{done}")
    return told["whole_transactions"], told["transactions_paused_ms"] > 0


def test_a_backup_of_one_instant_needs_only_the_role_read(cluster):
    with_tokens(cluster)
    for role in ("reader", "writer"):
        for flags in ([], ["--partial"]):
            told = _backup_as(cluster, role, f"snapshot-{role}{''.join(flags)}", *flags)
            expect(told == (True, False), f"the {role} takes a snapshot: {flags} {told}")


def test_a_frozen_shard_outlives_the_move_of_its_replica(cluster):
    """A second cut would hold the key that is written after the first."""
    node = cluster.first(8, "--replicas", "1")
    node.set(rebalance="off", move_rate_bytes_per_s=MIB // 4)
    target = cluster.join()
    keys = _keys_by_shard(node, 8)
    for shard in range(4):  # these are copied first, and slowly
        for part in range(3):
            node.call("PUT", kv(f"{{{keys[shard]}}}{part}"), random.Random(part).randbytes(MIB))
    node.call("PUT", kv(keys[7]), b"before")
    directory = cluster.path("backup")
    backup = start_backup(cluster, directory)
    backup.send_signal(signal.SIGSTOP)
    node.set(move_rate_bytes_per_s=64 * MIB)
    node.call("PUT", kv(keys[7]), b"after")
    body = json.dumps({"shard": 7, "from": node.id, "to": target.id}).encode()
    move = node.call("POST", "/v1/admin/moves", body).headers["Location"]
    wait_until("the replica has moved", lambda: node.get_json(move)["stage"] == "done", 60)
    expect(not os.path.exists(f"{directory}/shard-7"), "the shard was still to be copied")
    backup.send_signal(signal.SIGCONT)
    _, error = backup.communicate(timeout=120)
    expect(backup.returncode == 0, f"backup: {backup.returncode} {error!r}")
    restored = restore_backup(cluster, directory, 2).call("GET", kv(keys[7]))
    expect(restored.body == b"before", f"{restored}")
