#!/usr/bin/env python3
"""Compare Decree with etcd and Redis on this machine. The systems run one at a time, as fresh
processes on the same disk: bench/peers.py [--build build] [--quick] [--json FILE]"""
import argparse
import json
import os
import subprocess
import sys
import tempfile

import peer_systems

_SYSTEMS = {"decree": peer_systems.Decree, "etcd": peer_systems.Etcd, "redis": peer_systems.Redis}
_CONNECTIONS = (1, 64)
_IN_FLIGHT = "1,64,1000"
# What each work of a peer stands beside.
_BESIDE = {"HTTP put": "HTTP put, at one node", "HTTP get": "HTTP get, at one node",
           "SET and WAIT 1": "native put", "GET": "native get"}


def measure(system, connections, work, load):
    """One row: runs the load, and looks what processor time the servers spent meanwhile."""
    before = peer_systems.cpu_us(system.pids())
    told = load()
    spent = peer_systems.cpu_us(system.pids()) - before
    return {"work": work, "connections": connections, "ops_per_s": told["ops"] / told["seconds"],
            "p50_ms": told["p50_ms"], "p99_ms": told["p99_ms"], "failed": told["failed"],
            "cpu_us_per_op": spent / max(1, told["ops"])}


def measure_system(name, kind, build, seconds):
    with kind(build) as system:
        for connections in _CONNECTIONS:
            for work, load in system.works(connections, seconds):
                yield {"system": name, **measure(system, connections, work, load)}


def measure_native(build, seconds):
    """`decree bench` starts its own cluster and says what it cost. Also its report's machine."""
    for work in ("put", "get"):
        with tempfile.NamedTemporaryFile(suffix=".json") as report:
            subprocess.run(
                [os.path.join(build, "decree"), "bench", work, "--in-flight", _IN_FLIGHT,
                 "--seconds", str(seconds), "--warm-up", "0.5", "--keys", str(peer_systems.KEYS),
                 "--value-bytes", str(peer_systems.VALUE_BYTES), "--json", report.name],
                env={k: v for k, v in os.environ.items() if k != "DECREE_ENDPOINTS"},
                timeout=600, check=True, stdout=subprocess.DEVNULL)
            told = json.load(report)
        for one in told["results"]:
            yield told["machine"], {
                "system": "decree", "work": f"native {work}", "connections": one["in_flight"],
                "ops_per_s": one["ops_per_s"]["median"], "p50_ms": one["p50_ms"]["median"],
                "p99_ms": one["p99_ms"]["median"], "failed": one["failed"]["most"],
                "cpu_us_per_op": one["server_cpu_us_per_op"]["median"]}


def add_ratios(rows):
    """Decree's figure divided by the peer's: more operations and less processor time are better."""
    ours = {(row["work"], row["connections"]): row for row in rows if row["system"] == "decree"}
    for row in rows:
        beside = ours.get((_BESIDE.get(row["work"]), row["connections"]))
        if row["system"] == "decree" or beside is None:
            continue
        row["beside"] = beside["work"]
        for ratio, figure in (("decree_ops", "ops_per_s"), ("decree_cpu", "cpu_us_per_op"),
                              ("decree_p99", "p99_ms")):
            row[ratio] = beside[figure] / row[figure] if row[figure] else None


def print_table(rows):
    print("| system | workload | connections | ops/s | p50 ms | p99 ms | CPU us/op | failed "
          "| ops/s, Decree vs peer | CPU, Decree vs peer |\n"
          "| --- | --- | --: | --: | --: | --: | --: | --: | --: | --: |")
    for row in rows:
        ratios = [f"{row[name]:.2f}" if row.get(name) else "" for name in
                  ("decree_ops", "decree_cpu")]
        print(f"| {row['system']} | {row['work']} | {row['connections']} | {row['ops_per_s']:,.0f} "
              f"| {row['p50_ms']:.2f} | {row['p99_ms']:.2f} | {row['cpu_us_per_op']:.1f} "
              f"| {row['failed']} | {' | '.join(ratios)} |")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", default="build", help="Directory with decreed and decree.")
    parser.add_argument("--seconds", type=float, default=5, help="Duration of each workload.")
    parser.add_argument("--quick", action="store_true", help="Run each workload for 2 seconds.")
    parser.add_argument("--json", help="Write the report to this file.")
    options = parser.parse_args()
    seconds = 2 if options.quick else options.seconds
    build = os.path.abspath(options.build)
    rows, missing, machine = [], {}, {}
    for machine, row in measure_native(build, seconds):
        rows.append(row)
    for name, kind in _SYSTEMS.items():
        if kind.missing():
            missing[name] = kind.missing()
            continue
        print(f"{name} ...", file=sys.stderr)
        rows.extend(measure_system(name, kind, build, seconds))
    add_ratios(rows)
    print_table(rows)
    for name, programs in missing.items():
        print(f"\nNot measured: {name}{_SYSTEMS[name].part}; install {' and '.join(programs)}")
    if options.json:
        with open(options.json, "w", encoding="utf-8") as file:
            json.dump({"benchmark": "peers", "machine": machine, "seconds": seconds, "rows": rows,
                       "missing": missing}, file)


if __name__ == "__main__":
    main()
