#!/usr/bin/env python3
"""Measure the idle CPU and memory use, restart time and leader failover time of a three-node
cluster: bench/calm.py [--build build] [--shards 1024,4096]
[--kills 25] [--json FILE]"""
import argparse
import json

from large_rows import failover, idle
from large_rows.subject import standalone


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", default="build", help="Directory with decreed and decree.")
    parser.add_argument("--shards", default="1024,4096", help="Shard counts of the idle clusters.")
    parser.add_argument("--kills", type=int, default=25, help="Number of leader kills.")
    parser.add_argument("--json", help="Write the report to this file.")
    options = parser.parse_args()
    subject = standalone(options.build)
    print("| shards | CPU per node, % of a core | resident, MiB | ready after, s |\n"
          "| --: | --: | --: | --: |")
    calm = []
    for shards in map(int, options.shards.split(",")):
        one = idle.calm_report(subject, shards)
        calm.append(one)
        print(f"| {shards:,} | {one['cpu_percent_of_a_core']:.2f} | {one['resident_mib']:.0f} "
              f"| {one['ready_after_s']:.2f} |", flush=True)
    killed = failover.report(subject, options.kills)
    print(f"\nLeader killed {killed['kills']} times: write outage "
          f"{killed['median_s']:.2f} s median, {killed['worst_s']:.2f} s max")
    if options.json:
        with open(options.json, "w", encoding="utf-8") as file:
            json.dump({"benchmark": "calm", "idle": calm, "failover": killed}, file)


if __name__ == "__main__":
    main()
