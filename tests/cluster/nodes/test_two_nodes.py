"""With two nodes, each shard has one voter and one learner."""
import subprocess

from harness import expect, wait_until
from splits import RECORDS, expect_records, fill, run


def two_copies(cluster):
    nodes = cluster.of(2, 4)

    def copied():
        shards = [*cluster.shards(), nodes[0].get_json("/v1/admin/shards/placement")]
        return all(len(shard["replicas"]) == 2 for shard in shards) and cluster.healthy()
    wait_until("both nodes hold every shard", copied, 60)
    fill(cluster)
    run(cluster, "check")  # waits until every replica has applied the records
    return nodes


def test_each_node_can_stop_for_maintenance(cluster):
    for node in two_copies(cluster):
        said = run(cluster, "node", "drain", str(node.id), "--for", "10m", "--wait",
                   "--force").stdout
        expect(b"only after their votes have moved" in said, said)
        node.kill()
        fill(cluster)
        expect_records(cluster)
        node.start()
        run(cluster, "node", "undrain", str(node.id))
    cluster.expect_equal_replicas()


def test_maintenance_warns_if_no_replica_can_take_the_vote(cluster):
    cluster.first(1)
    drain = ("node", "drain", "1", "--for", "1s")
    expect(b"pass --force" in run(cluster, *drain, status=1).stderr, "it is refused by default")
    done = run(cluster, *drain, "--dry-run")
    expect(b"does not keep all quorums" in done.stdout and b"--force" in done.stderr, f"{done}")
    done = run(cluster, *drain, "--wait", "--force", status=1)
    expect(b"will be unavailable" in done.stdout and b"still led" in done.stderr, f"{done}")


def test_the_learner_serves_stale_reads_and_can_be_recovered(cluster):
    first, second = two_copies(cluster)
    first.kill()
    key, value = next(iter(RECORDS.items()))
    expect(second.call("GET", f"/v1/kv/{key}?timeout=300ms").status == 503, "there is no quorum")
    answer = second.call("GET", f"/v1/kv/{key}?consistency=stale&timeout=9s")
    expect(answer.body.decode() == value, f"a stale read: {answer}")
    expect(run(cluster, "get", "--stale", key).stdout.decode() == value, "decree get --stale")
    counted = second.get_json("/v1/kv?count=true&consistency=stale")
    expect(counted["count"] == len(RECORDS), f"a stale count: {counted}")
    exported = cluster.cli("export", "--stale", "--format", "tsv", "-", seconds=180)
    expect(len(exported.stdout.splitlines()) == len(RECORDS), f"{exported.stderr}")

    second.terminate(60)
    done = subprocess.run(
        [*second.command(), "--recover", "all", "--lost", "1", "--left", "2", "--accept-loss"],
        capture_output=True, text=True, timeout=60, check=False)
    expect(done.stdout.count("drops its voters on node 1") == 5, f"{done}")
    second.start()
    expect_records(cluster)
    cluster.join()
    cluster.join()
    cluster.wait_healthy(120)
    cluster.expect_equal_replicas()
