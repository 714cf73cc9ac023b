#!/usr/bin/env python3
"""Runs a real cluster under steady load, with joins, drains, splits, kills, snapshots and backups.

It logs each node's memory, descriptors, threads and disk use, and verifies every key at the end.
It exits with 1 after a wrong value, a wrong audit, a failed event or a node's unexpected exit,
and then keeps the nodes' directories and logs.

    tests/cluster/soak.py --build build --minutes 60 --gigabytes 4 --directory /var/tmp
"""
import argparse
import collections
import itertools
import json
import os
import random
import re
import shutil
import subprocess
import sys
import tempfile
import time

from harness import Cluster, Failure, expect, wait_until
from soak_load import VALUE_BYTES, Ledger, Table
from soak_monitor import Monitor, describe, log

SHARDS = 64
EVENT_TIMEOUT_S = 900
_WARNING = re.compile(r'level=(warn|error) .*?msg=("[^"]*"|\S+)')


class Soak:
    def __init__(self, cluster, options):
        self.cluster, self.seconds = cluster, 60 * options.minutes
        self.flags = ("--memory", options.memory)
        self.rng = random.Random(1)
        self.table = Table(cluster, round(options.gigabytes * 1e9 / VALUE_BYTES))
        self.ledger = Ledger(cluster)
        self.monitor = Monitor(cluster, (self.table, self.ledger), min(60, self.seconds / 10))
        self.durations = collections.defaultdict(list)  # of the events that succeeded, by name
        self.problems = []

    def cli(self, *arguments):
        done = self.cluster.cli("--timeout", "60s", *map(str, arguments), seconds=EVENT_TIMEOUT_S)
        expect(done.returncode == 0, f"{arguments}: {done.stdout[-500:]} {done.stderr[-500:]}")
        return done.stdout

    def settle(self):
        wait_until("the cluster is healthy", self.cluster.healthy, EVENT_TIMEOUT_S, every=1)

    def victim(self):
        """Never the first node, so that a leak has the whole run to show."""
        return self.rng.choice(self.cluster.live()[1:])

    def join(self):
        """Returns while replicas still move, so that the next event hits those moves."""
        node = self.cluster.join(*self.flags)
        wait_until(f"node {node.number} gets a replica",
                   lambda: any(replica["node"] == node.id for shard in self.cluster.shards()
                               for replica in shard["replicas"]), EVENT_TIMEOUT_S, every=0.5)

    def kill(self):
        node = self.victim()
        log(f"killing node {node.number}")
        node.kill()
        time.sleep(self.rng.uniform(1, 20))  # A node counts as dead after 12 s.
        node.start(120)
        self.settle()

    def split(self):
        self.cli("shard", "split", "--to", len(self.cluster.shards()) + 2, "--watch")

    def backup(self):
        directory = self.cluster.path("backup")
        try:
            taken = json.loads(self.cli("-o", "json", "backup", directory))
            log(f"backup of {taken['records']} records, one instant: {taken['one_instant']}")
            expect(taken["records"] >= self.table.keys + len(self.ledger.accounts),
                   f"the backup lacks records: {taken}")
            self.cli("backup", "verify", directory)
        finally:
            shutil.rmtree(directory, ignore_errors=True)

    def drain(self):
        node = self.victim()
        log(f"draining node {node.number}")
        self.cli("node", "drain", node.id, "--wait")
        node.serving = False
        self.cli("node", "remove", node.id)
        expect(node.ended() == 0, f"node {node.number} failed after its removal: {node.log()}")
        shutil.rmtree(node.folder)
        self.settle()

    def attempt(self, step):
        """A failure does not end the run, because the keys are still worth verifying."""
        began = time.monotonic()
        try:
            step()
        except (Failure, OSError, subprocess.TimeoutExpired) as error:
            self.complain(f"{step.__name__}: {error}")
        else:
            self.durations[step.__name__].append(time.monotonic() - began)
            log(f"{step.__name__} took {time.monotonic() - began:.0f} s")

    def complain(self, problem):
        self.problems.append(problem)
        log(f"FAILED: {problem}")

    def restart_crashed_nodes(self):
        for node in self.cluster.nodes:
            if node.serving and not node.alive():
                self.complain(f"node {node.number} exited with {node.ended()}: {node.log()}")
                node.start(120)

    def fill(self):
        """Copying the tables afterwards is much cheaper than replicating each record."""
        self.ledger.open(self.cluster.first(SHARDS, *self.flags))
        self.table.fill()
        for _ in range(2):
            self.cluster.join(*self.flags)
        self.settle()

    def run(self):
        began = time.monotonic()
        self.fill()
        log(f"three nodes hold {self.table.keys} values of {VALUE_BYTES} bytes "
            f"after {time.monotonic() - began:.0f} s")
        with self.table, self.ledger, self.monitor:
            self.cycle_events(time.monotonic() + self.seconds)
        for step in (self.verify_keys, self.close_ledger, self.compare_replicas):
            self.attempt(step)
        self.restart_crashed_nodes()

    def cycle_events(self, end):
        rest_s = min(30, self.seconds / 60)
        for events in itertools.cycle(([self.join, self.kill], [self.split], [self.backup],
                                       [self.drain], [self.kill], [self.split])):
            time.sleep(max(0, min(rest_s, end - time.monotonic())))
            self.restart_crashed_nodes()
            if time.monotonic() >= end:
                return
            longest_s = sum(max(self.durations.get(event.__name__, [0])) for event in events)
            if time.monotonic() + longest_s < end:  # so that the run ends on time
                for event in events:
                    self.attempt(event)

    def verify_keys(self):
        log(f"read all {self.table.verify()} keys; {len(self.table.failures)} wrong answers")

    def close_ledger(self):
        self.ledger.close(self.cluster.nodes[0])
        expect(self.ledger.committed() and self.ledger.snapshot_audits and any(
            self.table.last_acknowledged), "no transfer, snapshot audit or overwrite succeeded")

    def compare_replicas(self):
        self.settle()
        log(self.cli("check").decode().splitlines()[-1])

    def report(self):
        """Returns whether the run passed."""
        self.monitor.print_table()
        print(describe(self.monitor.tally()))
        print(f"{self.ledger.committed()} transfers, {self.ledger.audits} audits, "
              f"{self.ledger.snapshot_audits} of them in snapshots")
        for name, seconds in self.durations.items():
            print(f"{name}: {len(seconds)} times, at most {max(seconds):.0f} s")
        warnings = collections.Counter(
            f"{level} {re.sub('[0-9]+', 'N', message)}" for node in self.cluster.nodes
            for level, message in _WARNING.findall(node.log(1 << 30)))
        for warning, count in warnings.most_common(20):
            print(f"logged {count} times: {warning}")
        problems = self.problems + self.table.failures + self.ledger.complaints
        for problem in problems[:20]:
            print(f"FAILED: {problem}")
        print(f"{len(problems)} violations")
        return not problems


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--build", required=True, help="folder with decreed and decree")
    parser.add_argument("--minutes", type=float, default=60, help="of load, after the fill")
    parser.add_argument("--gigabytes", type=float, default=4, help="of values, before replication")
    parser.add_argument("--directory", help="for the data; default: the temporary directory")
    parser.add_argument("--memory", default="1GiB", help="each node's budget")
    options = parser.parse_args()
    folder = tempfile.mkdtemp(prefix="decree-soak-", dir=options.directory)
    log(f"data and logs are in {folder}")
    soak = Soak(Cluster(os.path.abspath(options.build), folder), options)
    try:
        soak.attempt(soak.run)
    finally:
        soak.cluster.close()
        passed = soak.report()
    if passed:
        shutil.rmtree(folder)
    return 0 if passed else 1


if __name__ == "__main__":
    sys.exit(main())
