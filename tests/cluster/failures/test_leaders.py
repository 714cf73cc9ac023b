"""Scenarios of docs/testing.md with real processes: leaders, leases, clocks and cut links."""
import os
import signal
import time

from harness import expect, wait_until
from judge import Clients
from load import Load, keys_of_every_shard, kv
from machines import set_faults
from scenario import (PATIENT, SLOW_ELECTIONS, Link, Reader, cut_network, expect_no_stale_read,
                      formed, leader_of, put, takes_over, voters)

GROUP = "hurt"


def test_scenario_04_25_a_leader_that_was_stopped_serves_nothing_old(cluster):
    """It finds requests that came meanwhile, has not heard of the next leader, reaches a follower
    of that, and its own last word was that it holds a lease."""
    with cut_network(cluster, 3) as network:
        nodes = formed(cluster, 3, 1, "--leases", "on")
        put(nodes[0], "k", "old")
        for turn in range(3):
            old, others = leader_of(cluster, nodes[turn])
            reads, write = [Link(old) for _ in range(8)], Link(old)
            old.process.send_signal(signal.SIGSTOP)
            for other in others:
                network.separate(old, other)
            version = put(others[0], "k", f"new {turn}")
            follower = next(n for n in others if n is not leader_of(cluster, others[0])[0])
            network.mend(old.number, follower.number)
            network.mend(follower.number, old.number)
            for read in reads:
                read.ask("GET", "k", timeout="300ms")
            write.ask("PUT", "late", f"late {turn}")
            old.process.send_signal(signal.SIGCONT)
            for answer in [read.answer() for read in reads]:
                expect(answer.status != 200 or answer.body == b"new %d" % turn, f"stale: {answer}")
            network.heal()
            answer = write.answer()
            expect(answer.status in (200, 201) and int(answer.etag.strip('"')) > version,
                   f"a write through it comes after all others: {answer} {answer.etag}, {version}")
            for node in nodes:
                for key, value in (("k", f"new {turn}"), ("late", f"late {turn}")):
                    answer = node.call("GET", kv(key) + PATIENT, timeout=25)
                    expect(answer.body == value.encode(), f"{key} at node {node.number}: {answer}")
        cluster.expect_equal_replicas()


def test_scenario_12_16_a_killed_leader_repeats_nothing(cluster):
    """Neither a ballot, which would give a version two values, nor a write that its rows hold."""
    nodes = formed(cluster, 3, 1, *SLOW_ELECTIONS)
    count = 0
    with Clients([(n.host, n.http) for n in nodes], threads=4, keys=20) as clients:
        for turn in range(4):
            leader, others = leader_of(cluster, nodes[0])
            for _ in range(20):  # rows are flushed each 4 MiB, so that a restart begins above them
                put(others[0], f"filling/{count}", os.urandom(256 << 10))
                count += 1
            leader.kill()
            if turn % 2:  # else it is back before anybody misses it
                put(others[0], "k", "on")
            leader.start()
    expect(not clients.judge.complaints, f"{clients.judge.complaints[:3]}")
    keys = count + 1 + len(clients.judge.known)
    wait_until("the shard counts each key once", lambda: cluster.shards()[0]["keys"] == keys, 10)
    cluster.expect_equal_replicas()


def test_scenario_22_partial_partitions_make_progress(cluster):
    """Five voters; whoever is reached by most of them leads, however old its log."""
    with cut_network(cluster, 5) as network:
        nodes = formed(cluster, 5, 1, "--replicas", "5")
        wait_until("all five vote", lambda: voters(cluster) == 5, 40)
        numbers = [n.number for n in nodes]

        def cut(links):
            for source, target in links:
                network.cut(source, target)

        def expect_progress(asked, what):
            began = time.monotonic()
            for i in range(5):
                put(asked, "k", f"{what} {i}")
            print(f"{what}: {time.monotonic() - began:.2f} s")
            network.heal()
            for node in nodes:
                answer = node.call("GET", kv("k") + PATIENT, timeout=25)
                expect(answer.body == f"{what} 4".encode(), f"{what}, node {node.number}: {answer}")

        cut((a, b) for a in numbers for b in numbers if abs(a - b) > 1)
        expect_progress(nodes[2], "each reaches its neighbours only")

        leader, (hub, *others) = leader_of(cluster, nodes[0])
        cut((a, b) for a in numbers for b in numbers if a != b and hub.number not in (a, b))
        expect_progress(hub, "the leader keeps one link, and so does everybody but one")

        leader, (hub, *others) = leader_of(cluster, nodes[0])
        network.separate(leader, hub)
        put(others[0], "k", "what the next leader has not heard")
        cut((a, b) for a in numbers for b in numbers if a != b and (
            leader.number in (a, b) or hub.number not in (a, b)))
        expect_progress(hub, "only one that lags is reached by most")

        leader, (first, *others) = leader_of(cluster, nodes[0])
        cut((leader.number, n.number) for n in others)
        expect_progress(first, "most do not hear the leader")
        cluster.expect_equal_replicas()


def test_scenario_23_a_deaf_node_deposes_nobody(cluster):
    with cut_network(cluster, 3) as network:
        nodes = formed(cluster, 3, 1, *SLOW_ELECTIONS)
        leader, (deaf, other) = leader_of(cluster, nodes[0])
        for hears_nobody in (False, True):
            network.cut(leader.number, deaf.number)
            if hears_nobody:
                network.cut(other.number, deaf.number)
            until = time.monotonic() + 4  # it campaigns after 2.5 s at the latest
            while time.monotonic() < until:
                put(other, "k", "v")
                expect(leader_of(cluster, other)[0] is leader, f"node {deaf.number} deposed it")
            network.heal()


def _expect_a_lease_that_ends(reader, cut, rival, why):
    """Its holder, cut off then, reads on, but nothing old once the rival has written."""
    put(rival, "k", "new")
    written = time.monotonic()
    time.sleep(0.5)
    reads = reader.stop()
    expect(any(began > cut for began, _ in reads), "the holder serves until its lease is over")
    expect_no_stale_read(reads, written, b"new", why)


def test_scenario_26_a_grantor_that_restarts_keeps_the_lease(cluster):
    """The holder reads alone by what two granted. One is cut off and campaigns; the other forgets
    everything that is not on its disk, and the holder is cut off from it."""
    with cut_network(cluster, 3) as network:
        nodes = formed(cluster, 3, 1, "--lease-ms", "2000", "--election-min-ms", "2300",
                        "--election-max-ms", "2500", "--leases", "on")
        put(nodes[0], "k", "old")
        holder, (grantor, rival) = leader_of(cluster, nodes[0])
        network.separate(holder, rival)
        reader = Reader(holder, "k")
        time.sleep(1.8)  # the rival is about to campaign
        grantor.kill()
        network.separate(holder, grantor)
        cut = time.monotonic()
        grantor.start()
        _expect_a_lease_that_ends(reader, cut, rival, "a lease that was forgotten")


def test_scenario_27_wrong_clocks_give_no_stale_read(cluster):
    """All wall clocks jump. The clocks of leases run as far apart as time daemons slew them, the
    holder's slowest, when it is cut off."""
    drift = 166_666
    with cut_network(cluster, 3) as network:
        outfit = cluster.outfit

        def with_a_clock(node):
            outfit(node)
            slow = node.number == 1
            set_faults(node, boot_rate_ppm=-drift // 2 if slow else drift // 2)
        cluster.outfit = with_a_clock
        nodes = formed(cluster, 3, 1, "--leases", "on", "--lease-ms", "2000",
                        "--election-min-ms", "2050", "--election-max-ms", "2300")
        wait_until("the slow one leads", lambda: takes_over(cluster, nodes[0]), 30)
        rates = {node: -drift // 2 if node is nodes[0] else drift // 2 for node in nodes}
        put(nodes[1], "k", "old")
        expect(nodes[1].call("PUT", "/v1/kv/brief?ttl=30m", b"v").status == 201, "a time to live")
        for jump in (3600, -3600, 0):
            for node, rate in rates.items():
                set_faults(node, wall_offset_s=jump, boot_rate_ppm=rate)
            for node in nodes:
                put(node, "k", "old")
                expect(leader_of(cluster, node)[0] is nodes[0], f"a jump of {jump} s deposed it")
                expect(node.call("GET", "/v1/kv/brief").status == 200, f"{jump} s ended a key")
        reader = Reader(nodes[0], "k")
        wait_until("the holder reads", lambda: len(reader.reads) > 10, 10)
        for other in nodes[1:]:
            network.separate(nodes[0], other)
        cut = time.monotonic()
        _expect_a_lease_that_ends(reader, cut, nodes[1], "clocks that drift")


def test_a_leader_whose_clock_stood_still_serves_nothing_old_by_default(cluster):
    """As in a frozen virtual machine. A lease would seem to have almost a second left."""
    with cut_network(cluster, 3) as network:
        nodes = formed(cluster, 3, 1, *SLOW_ELECTIONS)
        put(nodes[0], "k", "old")
        leader, others = leader_of(cluster, nodes[0])
        leader.process.send_signal(signal.SIGSTOP)
        time.sleep(0.1)  # so that its clock does not go back
        frozen = time.monotonic()
        for other in others:
            network.separate(leader, other)
        put(others[0], "k", "new")
        set_faults(leader, boot_offset_ms=-int(1000 * (time.monotonic() - frozen)))
        leader.process.send_signal(signal.SIGCONT)
        answer = leader.call("GET", "/v1/kv/k?timeout=500ms")
        expect(answer.status == 503, f"{answer}")


def test_scenario_49_two_of_five_die_at_once(cluster):
    """Their shards elect; those of the others go on under whom they have."""
    nodes = formed(cluster, 5, 16, "--replicas", "5", *SLOW_ELECTIONS)
    wait_until("all five vote everywhere", lambda: voters(cluster) == 5 * 16, 60)
    keys = keys_of_every_shard(nodes[0], 16)
    leaders = {}
    for number, key in enumerate(keys):
        leaders[key] = nodes[number % 5]
        wait_until("leaders are spread", lambda: takes_over(cluster, leaders[key], key), 30)
    with Load(cluster) as load:
        wait_until("some writes", lambda: load.acknowledged > 100, 20)
        for node in nodes[3:]:
            node.kill()
        for key in keys:
            put(nodes[0], key, "on")
        for key, before in leaders.items():
            leader = leader_of(cluster, nodes[0], key)[0]
            expect(leader is before or not before.alive(),
                   f"node {leader.number} took {key} from node {before.number}, which lives")
    load.expect_all_read_back()
