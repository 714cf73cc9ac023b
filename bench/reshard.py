#!/usr/bin/env python3
"""Compare the speed of a Decree shard move with a Redis Cluster reshard, in
one run on this machine: bench/reshard.py [--build build] [--mib 64] [--json FILE]"""
import argparse
import json
import os
import subprocess
import sys
import tempfile
import time

import peer_systems
from harness import wait_until

VALUE_BYTES = 1024
SLOTS = 16384
_MASTERS = 3
_PART = SLOTS // _MASTERS  # of the slots: all that one master has
# Scripts select rows of the JSON report by label, so it keeps the labels of earlier releases.
_JSON_LABELS = {"100 keys per batch": "100 keys a round trip",
                "10 keys per batch (default)": "10 keys, as it does by itself"}


class RedisCluster(peer_systems.System):
    """Three masters and a replica of each; nothing is synced."""
    needs = ("redis-server", "redis-cli", "redis-benchmark")

    def start(self):
        self.ports = self.free_ports(2 * _MASTERS)
        for port in self.ports:
            os.mkdir(self.cluster.path(str(port)))
            self.spawn(f"redis{port}", "redis-server", "--port", str(port), "--bind", "127.0.0.1",
                       "--cluster-enabled", "yes", "--save", "",
                       "--cluster-port", str(self.cluster.free_port()),
                       "--cluster-allow-replica-migration", "no",  # a master may become empty
                       "--dir", self.cluster.path(str(port)))
        wait_until("Redis is up", lambda: all("PONG" in self.ask(port, "PING")
                                             for port in self.ports), 30)
        self.manage("create", *(f"127.0.0.1:{port}" for port in self.ports),
                    "--cluster-replicas", "1")
        wait_until("the cluster is ready", lambda: all(
            "cluster_state:ok" in self.ask(port, "CLUSTER", "INFO") for port in self.ports), 60)

    @staticmethod
    def ask(port, *words):
        return subprocess.run(["redis-cli", "-p", str(port), *words], capture_output=True,
                              text=True, timeout=30, check=False).stdout

    @staticmethod
    def manage(*words):
        subprocess.run(["redis-cli", "--cluster", *words, "--cluster-yes"], timeout=900,
                       check=True, stdout=subprocess.DEVNULL)

    def _agree(self):
        """Replicas hear by gossip who has which slots; until all have, no reshard begins."""
        return subprocess.run(["redis-cli", "--cluster", "check", f"127.0.0.1:{self.ports[0]}"],
                              timeout=60, check=False, capture_output=True).returncode == 0

    def fill(self, mib):
        keys = mib * _MASTERS << 10
        # Random keys: with three times as many requests one of twenty is missed.
        subprocess.run(["redis-benchmark", "-p", str(self.ports[0]), "--cluster", "-t", "set", "-q",
                        "-d", str(VALUE_BYTES), "-r", str(keys), "-n", str(3 * keys), "-P", "16"],
                       timeout=900, check=True, stdout=subprocess.DEVNULL,
                       stderr=subprocess.DEVNULL)

    def reshard(self, source, target, *how, slots=_PART):
        """Seconds and MiB of so many of the source's slots."""
        wait_until("all nodes agree about the slots", self._agree, 60)
        ids = [self.ask(port, "CLUSTER", "MYID").strip() for port in (source, target)]
        keys = int(self.ask(source, "DBSIZE"))
        began = time.monotonic()
        self.manage("reshard", f"127.0.0.1:{self.ports[0]}", "--cluster-from", ids[0],
                    "--cluster-to", ids[1], "--cluster-slots", str(slots), *how)
        return time.monotonic() - began, (keys - int(self.ask(source, "DBSIZE"))) / 1024


def measure_redis(mib):
    with RedisCluster("") as redis:
        redis.fill(mib)
        first, second = redis.ports[:2]
        yield "100 keys per batch", *redis.reshard(first, second, "--cluster-pipeline", "100")
        yield "10 keys per batch (default)", *redis.reshard(second, first)


def measure_decree(build, mib):
    with tempfile.NamedTemporaryFile(suffix=".json") as report:
        subprocess.run([os.path.join(build, "decree"), "bench", "move", "--mib", str(mib),
                        "--moves", "3", "--json", report.name], timeout=900, check=True,
                       stdout=subprocess.DEVNULL)
        done = json.load(report)["done"]
    return done["seconds"], done["mib_per_s"]


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", default="build", help="Directory with decreed and decree.")
    parser.add_argument("--mib", type=int, default=64, help="MiB of values to move.")
    parser.add_argument("--json", help="Write the report to this file.")
    options = parser.parse_args()
    seconds, speed = measure_decree(os.path.abspath(options.build), options.mib)
    print(f"| system | MiB/s | vs Decree |\n| --- | --: | --: |\n"
          f"| Decree, digests compared, synced | {speed:.1f} | 1 |", flush=True)
    rows = [{"system": "decree", "mib_per_s": speed, "seconds": seconds}]
    if missing := RedisCluster.missing():
        print(f"\nNot measured: Redis Cluster; install {' and '.join(missing)}")
        return 0
    for how, took, moved in measure_redis(options.mib):
        rows.append({"system": "redis", "how": _JSON_LABELS.get(how, how),
                     "mib_per_s": moved / took, "seconds": took})
        print(f"| Redis, {how} | {moved / took:.1f} | 1/{speed * took / moved:.0f} |", flush=True)
    if options.json:
        with open(options.json, "w", encoding="utf-8") as file:
            json.dump({"benchmark": "reshard", "mib": options.mib, "rows": rows}, file)
    return 0


if __name__ == "__main__":
    sys.exit(main())
