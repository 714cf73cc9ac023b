"""What measures a cluster: decree bench put, get, ycsb and txn."""
import json
import subprocess

from harness import expect

BRIEF = ("--timeout", "30s", "--keys", "200", "--seconds", "0.2", "--warm-up", "0.1")


def _expect_sound(results):
    for one in results:
        expect(one["ops_per_s"]["least"] > 0 and one["failed"]["most"] == 0, f"{one}")
        expect(0 < one["p50_ms"]["median"] <= one["p99_ms"]["median"], f"{one}")


def test_a_running_cluster_is_measured(cluster):
    cluster.of(3)
    kinds = {"a": {"read", "update"}, "b": {"read", "update"}, "c": {"read"},
             "d": {"read", "insert"}, "e": {"scan", "insert"}, "f": {"read", "read_modify_write"}}
    for command in (["get"], ["ycsb"]):
        done = cluster.cli("-o", "json", "bench", *command, *BRIEF, "--in-flight", "16")
        expect(done.returncode == 0, f"bench {command}: {done.stdout!r} {done.stderr!r}")
        report = json.loads(done.stdout)
        expect(report["cluster"] == {"started_for_it": False, "nodes": 3, "shards": 8},
               f"{report['cluster']}")
        _expect_sound(report["results"])
    expect([one["workload"] for one in report["results"]] == list(kinds), f"{report}")
    for one in report["results"]:
        asked = set(one["runs"][0]) & set().union(*kinds.values())
        expect(asked and asked <= kinds[one["workload"]], f"{one}")


def test_ycsb_runs_over_http(cluster):
    cluster.first()
    done = cluster.cli("-o", "json", "bench", "ycsb", "a", "e", *BRIEF, "--in-flight", "4",
                       "--protocol", "http")
    expect(done.returncode == 0, f"{done}")
    report = json.loads(done.stdout)
    expect(report["settings"]["protocol"] == "http", f"{report['settings']}")
    expect([one["failed"]["most"] for one in report["results"]] == [0, 0], f"{report['results']}")


def test_transfers_are_measured_in_turns_with_puts(cluster):
    cluster.first()
    done = cluster.cli("-o", "json", "bench", "txn", *BRIEF, "--in-flight", "1,4", "--runs", "2",
                       "--accounts", "300")
    expect(done.returncode == 0, f"bench txn: {done}")
    report = json.loads(done.stdout)
    expect(report["bank"] == {"accounts": 300, "total": 300_000, "expected_total": 300_000},
           f"{report['bank']}")
    results = report["results"]
    expect([(one["workload"], one["in_flight"]) for one in results] ==
           [("put", 1), ("transfer", 1), ("put", 4), ("transfer", 4)], f"{results}")
    for puts, transfers in (results[:2], results[2:]):
        expect(transfers["failed"]["most"] == 0 < transfers["ops_per_s"]["most"], f"{transfers}")
        for put, run in zip(puts["runs"], transfers["runs"]):
            expect(abs(run["rate_to_puts"] * put["ops"] - run["ops"]) < 0.01 or not put["ops"],
                   f"{put} {run}")
            expect(run["least_served"] * transfers["in_flight"] <= run["ops"], f"{run}")
    cluster.nodes[0].kill()
    cluster.first(1)
    refused = cluster.cli("bench", "txn", *BRIEF)
    expect(refused.returncode == 2 and b"in one shard" in refused.stderr, f"{refused}")


def test_shards_of_a_running_cluster_move_while_it_is_measured(cluster):
    """It is left as it was: the same nodes, and the balancer on."""
    cluster.of(4)
    done = cluster.cli("-o", "json", "bench", "rebalance", "--keys", "200", "--moves", "3",
                       "--rate", "50", "--phase-seconds", "1", "--no-control", seconds=120)
    expect(done.returncode == 0, f"bench rebalance: {done.stdout!r} {done.stderr!r}")
    report = json.loads(done.stdout)
    expect(report["moves"]["done"] == 3 and report["history"]["linearizable"], f"{report}")
    expect([one["phase"] for one in report["phases"]] == ["warm_up", "baseline", "moves", "after"],
           f"{report['phases']}")
    expect((report["settings"]["nodes"], report["settings"]["shards"]) == (4, 8),
           f"{report['settings']}")
    settings = cluster.nodes[0].get_json("/v1/admin/settings")
    expect(settings["rebalance"] == "on", f"{settings}")


def test_where_all_nodes_hold_all_shards_they_move_between_disks(cluster):
    bench = ("-o", "json", "bench", "rebalance", "--keys", "200", "--moves", "2", "--rate", "50",
             "--phase-seconds", "1", "--no-control")
    plain = cluster.first(4)
    done = cluster.cli(*bench)
    expect(done.returncode != 0 and b"add a node or a disk" in done.stdout + done.stderr, f"{done}")
    expect(cluster.cli("scan").stdout == b"", "it is refused before anything is written")
    plain.kill()
    cluster.first(4, "--data", cluster.path("second"))
    done = cluster.cli(*bench, seconds=120)
    expect(done.returncode == 0, f"bench rebalance: {done}")
    report = json.loads(done.stdout)
    disks = report["disks"][-1]["disks"]
    expect(report["moves"]["done"] == 2 and [disk["disk"] for disk in disks] == [0, 1] and
           sum(disk["replicas"] for disk in disks) == 4, f"{report['moves']} {disks}")
    cost = report["phases"][2]["to_calm"]
    expect("p99" in cost or cost["not_judged"] == "too short to judge", f"{cost}")


def test_a_cluster_is_started_to_be_measured(cluster):
    path = cluster.path("report.json")
    done = subprocess.run(
        [cluster.program("decree"), *BRIEF[:2], "bench", "put", *BRIEF[2:], "--in-flight", "1,16",
         "--runs", "2", "--shards", "4", "--json", path],
        timeout=120, check=False, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
    expect(done.returncode == 0, f"bench put: {done.stdout!r} {done.stderr!r}")
    with open(path, encoding="utf-8") as file:
        report = json.load(file)
    expect([one["in_flight"] for one in report["results"]] == [1, 16], f"{report['results']}")
    _expect_sound(report["results"])
    for one in report["results"]:
        expect(len(one["runs"]) == 2, f"{one}")
        if "disk_bytes_per_byte_put" in one:  # the folder is on a disk that counts
            expect(one["disk_bytes_per_byte_put"]["least"] > 1, f"three copies: {one}")
    expect(report["results"][1]["server_cpu_us_per_op"]["most"] > 0, f"{report['results']}")
    expect("rocksdb" in report["machine"] and report["machine"]["fdatasync_4k_median_us"] > 0,
           f"{report['machine']}")
    expect(report["daemon"]["leases"] == "off", f"{report['daemon']}")
    expect(report["daemon"]["compare-every-s"] == 0, f"{report['daemon']}")


test_a_cluster_is_started_to_be_measured.needs_the_machine = True
