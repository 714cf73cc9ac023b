"""`decree compact` in a cluster that is partly upgraded."""
import release
from harness import expect, wait_until


def test_a_node_of_the_release_compacts_or_is_reported_as_skipped(cluster):
    skipped = release.VERSION == "0.1.0"
    release.start_nodes_with(cluster, release.DAEMON)
    first = cluster.first(2)
    done = cluster.cli("--timeout", "20s", "compact")
    if skipped:
        expect(done.returncode == 1 and b"placement leader runs a release" in done.stderr,
               f"{done}")
    else:
        expect(done.returncode == 0, f"{done}")
    # With two nodes, the first stays the only voter and so leads the placement group.
    cluster.join()
    wait_until("node 2 has a replica of each shard",
               lambda: all(len(shard["replicas"]) == 2 for shard in cluster.shards()), 40)
    cluster.wait_healthy()
    expect(first.terminate() == 0, "the stop failed")
    first.program = cluster.program("decreed")
    first.start()
    cluster.wait_healthy()
    done = cluster.cli("--timeout", "20s", "compact", node=first)
    if skipped:
        expect(done.returncode == 1 and done.stdout.startswith(b"compacted 2 of 4 replicas") and
               b"2 replicas on node 2 skipped: node 2 runs a release without" in done.stderr,
               f"{done}")
    else:
        expect(done.returncode == 0 and done.stdout.startswith(b"compacted 4 "), f"{done}")
