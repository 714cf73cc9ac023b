#!/usr/bin/env python3
"""Measures three nodes with millions of keys, on the local disk and with 1 ms per table read.

The first run fills DIRECTORY, and later runs reuse it. With --baseline, release 0.1.0 gets a
second cluster, and the two take turns with each load.
Needs wrk and the build of scripts/test.sh.
"""
import argparse
import base64
import contextlib
import random
import shutil
import statistics
import subprocess
import sys
import time
from pathlib import Path
from typing import NamedTuple

from large_cluster import Cluster

ROOT = Path(__file__).resolve().parents[1]
SLOW_READ_US = 1000
# A hot put goes to one of 1,000 keys.
LOADS = ("hot put", "put", "slow put", "get", "slow get", "scan", "slow scan")
RATIOS = (("put", "hot put"), ("slow put", "put"), ("slow get", "get"))
Figures = dict[str, float]


class Load(NamedTuple):
    requests: int
    rate: float
    failed: int


def start_load(cluster: Cluster, kind: str, keys: int, connections: int,
               seconds: int) -> "subprocess.Popen[str]":
    return subprocess.Popen(
        ["wrk", "-t1", f"-c{connections}", f"-d{seconds}s", "--timeout", "10s",
         "-s", str(ROOT / "bench/large.lua"), f"http://{cluster.address(0, 'http')}",
         "--", kind, str(keys), str(random.getrandbits(31))], stdout=subprocess.PIPE, text=True)


def finish_load(wrk: "subprocess.Popen[str]") -> Load:
    output = wrk.communicate()[0]
    if wrk.returncode != 0:
        sys.exit(f"error: wrk exited with status {wrk.returncode}")
    requests, seconds, failed = output.split()[-3:]
    return Load(int(requests), (int(requests) - int(failed)) / float(seconds), int(failed))


def fill(cluster: Cluster, build: Path, directory: Path, keys: int) -> float:
    """Returns records per second. The values are random Base64, which LZ4 cannot compress."""
    records = directory / "records.tsv"
    with records.open("wb") as file:
        for key in range(keys):
            file.write(b"key%010d\t%s\n" % (key, base64.b64encode(random.randbytes(192))))
    started = time.monotonic()
    subprocess.run([str(build / "decree"), "--endpoints", cluster.address(0, "rpc"), "import",
                    "--in-flight", "2048", str(records)], stdout=subprocess.DEVNULL, check=True)
    rate = keys / (time.monotonic() - started)
    records.unlink()
    return rate


def measure_rate(cluster: Cluster, name: str, keys: int, seconds: int) -> Figures:
    kind = name.split()[-1]
    slow = name.startswith("slow")
    delayed = cluster.delayed_reads()
    cluster.set_read_delay(SLOW_READ_US if slow else 0)
    load = finish_load(start_load(cluster, kind, 1000 if name.startswith("hot") else keys,
                                  16 if kind == "scan" else 64, seconds))
    cluster.set_read_delay(0)
    figures = {f"{name}/s": load.rate, f"{name}: failed requests": load.failed}
    if slow:
        figures[f"{name}: delayed reads per request"] = (
            (cluster.delayed_reads() - delayed) / max(1, load.requests))
    return figures


def measure_overload(cluster: Cluster, keys: int, seconds: int) -> Figures:
    """A slow disk under 512 connections, half of them puts, and 16 scanning clients."""
    elections = cluster.metric("decree_elections_won_total")
    cluster.set_read_delay(SLOW_READ_US)
    running = [start_load(cluster, "mixed", keys, 512, seconds),
               start_load(cluster, "scan", keys, 16, seconds)]
    loads = [finish_load(wrk) for wrk in running]
    cluster.set_read_delay(0)
    return {"overload: requests/s": loads[0].rate,
            "overload: failed requests": sum(load.failed for load in loads),
            "overload: leader changes": cluster.metric("decree_elections_won_total") - elections}


def measure_round(clusters: dict[str, Cluster], keys: int, seconds: int) -> dict[str, Figures]:
    results: dict[str, Figures] = {build: {} for build in clusters}
    for name in LOADS:
        for build, cluster in clusters.items():
            results[build] |= measure_rate(cluster, name, keys, seconds)
    for build, cluster in clusters.items():
        figures = results[build]
        for part, whole in RATIOS:
            figures[f"{part} / {whole}"] = figures[f"{part}/s"] / figures[f"{whole}/s"]
        figures |= measure_overload(cluster, keys, 4 * seconds)
        figures["peak RSS, MiB"] = cluster.peak_rss_mib()
    return results


def spread(values: list[float]) -> str:
    return f"{statistics.median(values):.5g} ({min(values):.5g} to {max(values):.5g})"


def report(rounds: list[dict[str, Figures]], builds: list[str]) -> None:
    print(f"median (min to max): {'; '.join(builds)}{'; ratio' if len(builds) > 1 else ''}")
    for name in rounds[0]["current"]:
        columns = [[result[build][name] for result in rounds] for build in builds]
        if len(builds) > 1 and name.endswith("/s") and all(columns[0]):
            columns.append([new / old for old, new in zip(*columns)])
        print(f"{name:40}" + "".join(f"{spread(column):32}" for column in columns).rstrip())


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("directory", type=Path, help="5 million keys take 5 GB per cluster")
    parser.add_argument("--build", type=Path, default=ROOT / "build", help="build to measure")
    parser.add_argument("--baseline", action="store_true", help="also measure release 0.1.0")
    parser.add_argument("--keys", type=int, default=5_000_000, help="default: 5000000")
    parser.add_argument("--rounds", type=int, default=3, help="default: 3")
    parser.add_argument("--seconds", type=int, default=5, help="of each load (default: 5)")
    args = parser.parse_args()
    if args.keys < 1000 or min(args.rounds, args.seconds) < 1:
        parser.error("--keys must be at least 1000, and --rounds and --seconds at least 1")
    args.library = args.build.resolve() / "tests/cluster/libslow_reads.so"
    if not args.library.exists() or not shutil.which("wrk"):
        parser.error(f"wrk or {args.library} is missing; run scripts/test.sh first")
    return args


def main() -> None:
    args = parse_arguments()
    builds = {"current": args.build}
    if args.baseline:
        release = subprocess.check_output([ROOT / "scripts/build-release.sh"], text=True)
        builds = {"release": Path(release.strip())} | builds
    clusters: dict[str, Cluster] = {}
    with contextlib.ExitStack() as running:
        for name, build in builds.items():
            directory = args.directory / name
            filled = directory / f"filled-{args.keys}"
            if directory.exists() and not filled.exists():
                sys.exit(f"error: {directory} holds no cluster of {args.keys} keys; remove it")
            directory.mkdir(parents=True, exist_ok=True)
            clusters[name] = running.enter_context(Cluster(directory, build, args.library))
            if not filled.exists():
                rate = fill(clusters[name], build, directory, args.keys)
                print(f"import, {name}: {rate:,.0f} records/s", flush=True)
                filled.touch()
        for cluster in clusters.values():  # warms the caches
            finish_load(start_load(cluster, "get", args.keys, 64, args.seconds))
        rounds = []
        for _ in range(args.rounds):
            rounds.append(measure_round(clusters, args.keys, args.seconds))
            clusters = dict(reversed(clusters.items()))  # cancels a drift in the machine's speed
    report(rounds, list(builds))


if __name__ == "__main__":
    main()
