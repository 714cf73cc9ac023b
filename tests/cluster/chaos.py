#!/usr/bin/env python3
"""Breaks one node after the other of a real cluster, in every way that a machine can break, while
clients write, read and run transactions, and shards move and split. Ends with 0 if all
that the clients were told agrees.

    tests/cluster/chaos.py --build build --minutes 10     needs root: namespaces and a small tmpfs

With --table it instead measures what clients see during lasting faults; see fault_table/.

    tests/cluster/chaos.py --build build --table --etcd
    tests/cluster/chaos.py --build build --table saturated --cores 0.2
"""
import argparse
import collections
import json
import os
import random
import shutil
import signal
import subprocess
import sys
import threading
import time
import zlib

from bank import Bank, Lists
from bank_probe import expect_no_transaction_left
from fault_table import command as table
from harness import Cluster, Failure, Node, expect, wait_until
from judge import Clients
from load import kv
from machines import hurtable, set_faults, take_all_space
from network import Network, allowed

NODES = 5
ZONES = "aabbc"  # of the nodes
SHARDS = 16
MOST_SHARDS = 48  # up to which they split
SHARD_MIB = 4  # that a move has to copy, in about a second
MOVE_RATE = 4 << 20
HEALTHY_WITHIN = 120
STAGES = ("intent", "add_learner", "snapshot", "catch_up", "verify", "seal", "activate", "publish",
          "clean_up")
WRONG_CLOCKS_S = (-200_000, -5, 5, 200_000)  # beyond the TTL of the filling


class Chaos:
    def __init__(self, cluster, network, rng):
        self.cluster, self.network, self.rng = cluster, network, rng
        self.survived = collections.Counter()
        self.resting = threading.Event()  # the operator, while the cluster gets well
        self.struck = collections.Counter()  # by the stage that a move was last seen in
        self.filling = {}  # key -> checksum
        self.imported = []  # as lines of TSV
        self.clients = self.bank = self.lists = None

    # ---- the cluster ----

    def start(self, keys):
        hurtable(self.cluster, self.network)
        for number in range(1, NODES + 1):
            node = self.cluster.new_node("--shards", str(SHARDS), "--zone", ZONES[number - 1],
                                         "--leases", "on" if number % 2 else "off")
            if number == NODES:  # its disk is small and can be filled
                os.makedirs(node.folder)
                subprocess.run(["mount", "-t", "tmpfs", "-o", "size=768m", "decree-chaos",
                                node.folder], check=True)
            self.boot(node)
        self.cluster.wait_healthy(HEALTHY_WITHIN)
        self.cluster.nodes[0].set(move_rate_bytes_per_s=MOVE_RATE)
        self.fill()
        self.import_keys(keys)

    def fill(self):
        """Without rows a move is over before anything can break."""
        for number in range(SHARDS * SHARD_MIB * 8):
            key, value = kv(f"filling/{number}") + "?timeout=20s", self.rng.randbytes(128 << 10)
            answer = self.cluster.nodes[number % NODES].call("PUT", key + "&ttl=48h", value,
                                                             timeout=30)
            expect(answer.status == 201, f"filling: {answer}")
            self.filling[key] = zlib.crc32(value)

    def import_keys(self, count):
        self.imported = [f"imported/{number:08}\t{number:064x}\n" for number in range(count)]
        if count:
            done = self.cluster.cli("--timeout", "60s", "import", "-", seconds=1800,
                                    stdin="".join(self.imported).encode())
            expect(done.returncode == 0, f"import: {done.stderr}")

    def expect_the_filling(self):
        if self.imported:
            done = self.cluster.cli("--timeout", "60s", "export", "--format", "tsv", "--prefix",
                                    "imported/", "-", seconds=1800)
            expect(sorted(done.stdout.decode().splitlines(True)) == self.imported,
                   f"the imported keys differ: {done.stderr}")
        for key, checksum in self.filling.items():
            answer = self.cluster.nodes[0].call("GET", key, timeout=30)
            expect(zlib.crc32(answer.body) == checksum, f"{key} is lost: {answer.status}")

    def boot(self, node):
        others = [n for n in self.cluster.live() if n is not node]
        if others and not node.id:
            node.flags += ["--join", ",".join(f"{n.host}:{n.rpc}" for n in others)]
        node.start(60)

    def end(self):
        for node in self.cluster.nodes:
            node.kill()
        subprocess.run(["umount", self.cluster.nodes[-1].folder], check=False)

    def admin(self, method, target, body=None):
        live = self.cluster.live()  # once: another thread kills nodes
        for node in self.rng.sample(live, len(live)):
            try:
                return node.call(method, "/v1/admin/" + target,
                                 json.dumps(body).encode() if body is not None else None)
            except OSError:
                continue
        return None

    # ---- what breaks; each waits and mends it ----

    def kill(self, node, seconds):
        node.kill()
        time.sleep(seconds)
        self.boot(node)

    def kill_two(self, node, seconds):
        """Some shards lose their majority."""
        others = [n for n in self.cluster.nodes if n is not node]
        self._kill_together([node, self.rng.choice(others)], seconds)

    def lose_a_zone(self, node, seconds):
        """No shard may stop, once the planner has undone what the operator's moves did."""
        self.resting.set()
        wait_until("the voters are spread", self._is_spread, HEALTHY_WITHIN)
        lost = [n for n in self.cluster.nodes if ZONES[n.number - 1] == ZONES[node.number - 1]]

        def expect_service():
            began = time.monotonic()
            wait_until("every key is served without the zone",
                       lambda: self.clients.all_served_since(began), HEALTHY_WITHIN)

        self._kill_together(lost, seconds, expect_service)

    def _is_spread(self):
        answer = self.admin("GET", "cluster")
        return (answer is not None and answer.status == 200 and self.cluster.healthy()
                and answer.json()["shards_zone_majority"] == 0)

    def kill_all(self, _, seconds):
        self._kill_together(self.cluster.nodes, seconds)

    def _kill_together(self, nodes, seconds, meanwhile=lambda: None):
        for node in nodes:
            node.kill()
        time.sleep(seconds)
        meanwhile()
        for node in nodes:
            node.spawn()
        for node in nodes:
            node.await_ports(60)

    def restart(self, node, _):
        node.process.send_signal(signal.SIGTERM)
        expect(node.ended() == 0, f"node {node.number} does not end well: {node.log()}")
        self.boot(node)

    def pause(self, node, seconds):
        node.process.send_signal(signal.SIGSTOP)
        time.sleep(seconds)
        node.process.send_signal(signal.SIGCONT)

    def _cut(self, links, seconds):
        for source, target in links:
            self.network.cut(source, target)
        time.sleep(seconds)
        self.network.heal()

    def _others(self, node):
        return [n.number for n in self.cluster.nodes if n is not node]

    def cut_off(self, node, seconds):
        others = self._others(node)
        self._cut([(node.number, n) for n in others] + [(n, node.number) for n in others], seconds)

    def deaf(self, node, seconds):
        self._cut([(n, node.number) for n in self._others(node)], seconds)

    def mute(self, node, seconds):
        self._cut([(node.number, n) for n in self._others(node)], seconds)

    def one_way(self, node, seconds):
        """It hears all and nobody hears it, or the other way round, and TCP notices nothing."""
        way = self.rng.choice((1, -1))
        for other in self.cluster.nodes:
            source, target = (node, other)[::way]
            if source is not target:
                self.network.cut_calls(source.number, target.number, target.rpc)
        time.sleep(seconds)
        self.network.heal()

    def lose_a_link(self, node, seconds):
        self._cut([(node.number, self.rng.choice(self._others(node)))], seconds)

    def slow_disk(self, node, seconds):
        set_faults(node, sync_delay_us=self.rng.choice((20_000, 300_000)))
        time.sleep(seconds)
        set_faults(node)

    def wrong_clock(self, node, seconds):
        set_faults(node, wall_offset_s=self.rng.choice(WRONG_CLOCKS_S))
        time.sleep(seconds)
        set_faults(node)

    def kill_all_with_a_wrong_clock(self, node, seconds):
        set_faults(node, wall_offset_s=self.rng.choice(WRONG_CLOCKS_S))
        self.kill_all(node, seconds)
        self.resting.set()  # A cluster with active moves does not count as healthy.
        self.cluster.wait_healthy(HEALTHY_WITHIN)
        set_faults(node)

    def _copy_directory(self, node):
        node.kill()
        copy = self.cluster.path("copy")
        shutil.rmtree(copy, ignore_errors=True)
        shutil.copytree(node.folder, copy)
        self.boot(node)
        return copy

    def run_a_copy(self, node, _):
        """A copy of the directory starts at another address while the node runs."""
        twin = Node(self.cluster, 0, node.flags)
        twin.folder, twin.host, twin.preexec = self._copy_directory(node), node.host, node.preexec
        twin.spawn()
        try:
            expect(twin.ended() == 1, f"the copy of node {node.number} is refused: {twin.log()}")
        finally:
            twin.kill()

    def restore_a_snapshot(self, node, seconds):
        copy = self._copy_directory(node)
        time.sleep(2 + seconds)
        node.kill()
        self._empty(node)
        shutil.copytree(copy, node.folder, dirs_exist_ok=True)
        self.boot(node)

    def failing_disk(self, node, _):
        """A disk that failed once is out for good; with its only one a node ends."""
        set_faults(node, sync_fails=1)
        expect(node.ended() == 1, f"node {node.number} ends with its disk: {node.log()}")
        set_faults(node)
        node.spawn()
        expect(node.ended() == 1, f"node {node.number} trusts its disk again: {node.log()}")
        self.wipe(node, 0)

    def wipe(self, node, seconds):
        """Another disk in the same machine: a new node; the old one is removed."""
        node.kill()
        time.sleep(seconds)
        former, node.id = node.id, None
        self._empty(node)
        self.boot(node)
        expect(node.id != former, f"node {former} came back without its data")
        wait_until(f"node {former} gives up its copies", lambda: self._accepted(former, "drain"),
                   HEALTHY_WITHIN)
        wait_until(f"node {former} is removed", lambda: self._accepted(former, "remove"),
                   HEALTHY_WITHIN)

    def _empty(self, node):
        for name in os.listdir(node.folder):
            path = os.path.join(node.folder, name)
            shutil.rmtree(path) if os.path.isdir(path) else os.unlink(path)

    def _accepted(self, number, order):
        answer = self.admin("POST", f"nodes/{number}:{order}")
        return answer is not None and answer.status == 202

    def full_disk(self, node, seconds):
        filler = os.path.join(node.folder, "filler")
        with open(filler, "wb") as f:
            take_all_space(f)
        time.sleep(seconds)
        os.unlink(filler)
        expect(node.alive(), f"node {node.number} ended with a full disk: {node.log()}")

    def chain(self, _, seconds):
        """Each node reaches its neighbours only."""
        numbers = [n.number for n in self.cluster.nodes]
        self._cut([(a, b) for a in numbers for b in numbers if abs(a - b) > 1], seconds)

    def hub(self, node, seconds):
        """All others reach this node, and not each other."""
        others = self._others(node)
        self._cut([(a, b) for a in others for b in others if a != b], seconds)

    FAULTS = (kill, kill_two, kill_all, restart, pause, cut_off, deaf, mute, lose_a_link, chain,
              hub, one_way, slow_disk, wrong_clock, failing_disk, wipe, full_disk,
              kill_all_with_a_wrong_clock, run_a_copy, restore_a_snapshot, lose_a_zone)

    # ---- the run ----

    def move_shards(self, stop):
        """An operator who never rests."""
        rng = random.Random(self.rng.random())
        while not stop.wait(rng.uniform(0.2, 1)):
            answer = None if self.resting.is_set() else self.admin("GET", "shards")
            if answer is None or answer.status != 200:
                continue
            shards = answer.json()["shards"]
            shard = rng.choice(shards)
            held = [replica["node"] for replica in shard["replicas"]]
            free = [n.id for n in self.cluster.nodes if n.id and n.id not in held]
            action = rng.random()
            if action < 0.2 and len(shards) < MOST_SHARDS:
                self.admin("POST", f"shards/{shard['id']}:split")
            elif action < 0.3 and held:
                self.admin("POST", f"shards/{shard['id']}:transfer-leader",
                           {"to": rng.choice(held)})
            elif held and free:
                self.admin("POST", "moves", {"shard": shard["id"], "from": rng.choice(held),
                                             "to": rng.choice(free)})

    def moves(self):
        """How many ended in each way."""
        answer = self.admin("GET", "moves")
        expect(answer is not None and answer.status == 200, f"moves: {answer}")
        return collections.Counter(move["stage"] for move in answer.json()["moves"])

    def run(self, seconds, kinds):
        began = time.monotonic()
        stop = threading.Event()
        operator = threading.Thread(target=self.move_shards, args=(stop,))
        addresses = [(n.host, n.http) for n in self.cluster.nodes]
        self.bank, self.lists = Bank(addresses).open(self.cluster.nodes[0]), Lists(addresses)
        with Clients(addresses) as self.clients, self.bank, self.lists:
            operator.start()
            try:
                while time.monotonic() < began + seconds and not self.complaints():
                    self.break_one(self.rng.choice(kinds))
            finally:
                stop.set()
                operator.join()
        took = time.monotonic() - began
        self.bank.close(self.cluster.nodes[0])
        self.lists.close()
        return took

    def complaints(self):
        return self.clients.judge.complaints + self.bank.complaints + self.lists.complaints

    def move_at(self, stages):
        answer = self.admin("GET", "moves?ended=0")
        moves = answer.json()["moves"] if answer and answer.status == 200 else []
        return next((move for move in moves if move["stage"] in stages), None)

    def aim(self):
        """Waits for a move in the stage that was struck least; every other time it is an end of it
        that breaks. Slow syncs meanwhile make the short stages long enough to be seen."""
        time.sleep(self.rng.uniform(0, 2))
        wanted = min(STAGES, key=lambda stage: (self.struck[stage], self.rng.random()))
        give_up = time.monotonic() + 10
        for node in self.cluster.nodes:
            set_faults(node, sync_delay_us=30_000)
        move = wait_until("a shard moves",
                          lambda: self.move_at([wanted] if time.monotonic() < give_up else STAGES),
                          HEALTHY_WITHIN, every=0.01)
        for node in self.cluster.nodes:
            set_faults(node)
        self.struck[move["stage"]] += 1
        ends = [n for n in self.cluster.nodes if n.id in (move["from"], move["to"])]
        return self.rng.choice(ends if ends and self.rng.random() < 0.5 else self.cluster.nodes)

    def break_one(self, fault):
        name = fault.__name__
        node = self.aim()
        if name == "full_disk":
            node = self.cluster.nodes[-1]
        self.clients.breaks = f"{time.strftime('%H:%M:%S')} {name} of node {node.number}"
        print(self.clients.breaks, flush=True)
        fault(self, node, self.rng.uniform(0.3, 8))
        self.resting.set()
        self.cluster.wait_healthy(HEALTHY_WITHIN)
        healthy = time.monotonic()
        wait_until("every key is served", lambda: self.clients.all_served_since(healthy),
                   HEALTHY_WITHIN)
        transfers = self.bank.committed()
        wait_until("transfers go on", lambda: self.bank.committed() > transfers, HEALTHY_WITHIN)
        self.resting.clear()
        self.survived[name] += 1


def report(chaos, took):
    judge = chaos.clients.judge
    outage, broken = chaos.clients.longest
    moves = chaos.moves()
    for name, count in sorted(chaos.survived.items()):
        print(f"  {name:14} {count:5}")
    print("moves were struck in", ", ".join(f"{s} {n}" for s, n in chaos.struck.most_common()))
    print(f"{took / 60:.1f} minutes, {sum(chaos.survived.values())} faults survived, "
          f"{moves['done']} moves done and {moves['rolled_back']} rolled back, "
          f"{len(chaos.cluster.shards()) - SHARDS} splits, "
          f"{judge.operations} operations checked, "
          f"{judge.unknown} of unknown outcome, longest outage of a key {outage:.2f} s ({broken}), "
          f"{chaos.bank.committed()} transfers, {chaos.bank.audits} audits, "
          f"{chaos.lists.checked} list transactions checked, "
          f"{len(chaos.complaints())} violations")
    for broken, outage in chaos.clients.long_outages.items():
        print(f"  a key was out for {outage:.1f} s: {broken}")
    for complaint in chaos.complaints()[:10]:
        print("  " + complaint)


def describe(chaos):
    """Prints the evidence for a failure, because the cluster's directories are removed."""
    for target in ("cluster", "moves?ended=0", "shards"):
        answer = chaos.admin("GET", target)
        print(f"{target}: {answer.body.decode() if answer else 'no node responds'}")
    for node in chaos.cluster.nodes:
        print(f"log of node {node.number}:\n{node.log(4000)}")


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--build", required=True, help="folder with decreed and decree")
    parser.add_argument("--minutes", type=float, help="default: 1, or 10 for --table saturated")
    parser.add_argument("--hours", type=float, default=0)
    parser.add_argument("--seed", type=int, default=int.from_bytes(os.urandom(4), "little"))
    parser.add_argument("--only", help="faults, with commas")
    parser.add_argument("--keys", type=int, default=0, help="to import first, and check at the end")
    table.add_options(parser)
    options = parser.parse_args()
    if options.table:
        table.check_options(parser, options)
    if not allowed():
        print("not run: network namespaces need root")
        return 77  # for ctest: skipped
    if options.table:
        return table.run(options)
    kinds = [f for f in Chaos.FAULTS if not options.only or f.__name__ in options.only.split(",")]
    seconds = 3600 * options.hours or 60 * (1 if options.minutes is None else options.minutes)
    print(f"seed {options.seed}")
    build = os.path.abspath(options.build)
    with Network(range(1, NODES + 1)) as network, Cluster(build) as cluster:
        chaos = Chaos(cluster, network, random.Random(options.seed))
        try:
            chaos.start(options.keys)
            report(chaos, chaos.run(seconds, kinds))
            expect_no_transaction_left(cluster, SHARDS, HEALTHY_WITHIN)
            chaos.expect_the_filling()
            cluster.expect_equal_replicas()
        except Failure as failure:
            print(f"FAILED: {failure}")
            describe(chaos)
            return 1
        finally:
            chaos.end()
    return 1 if chaos.complaints() else 0


if __name__ == "__main__":
    sys.exit(main())
