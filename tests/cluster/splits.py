"""Fills a cluster, splits its shards and checks its records."""
from harness import expect, wait_until

RECORDS = {f"record/{i:05}": f"value {i}" for i in range(3000)}


def run(cluster, *arguments, status=0, **options):
    done = cluster.cli("--timeout", "30s", *arguments, seconds=180, **options)
    expect(done.returncode == status, f"expected exit status {status}: {done}")
    return done


def fill(cluster):
    lines = "".join(f"{key}\t{value}\n" for key, value in RECORDS.items())
    run(cluster, "import", "--format", "tsv", "-", stdin=lines.encode())


def await_sweeps(cluster):
    def at_rest():
        facts = cluster.live()[0].get_json("/v1/admin/cluster")
        return (facts["shards_sweeping"] + facts.get("shards_compacting", 0) == 0
                and cluster.healthy())
    wait_until("no shard moves or sweeps", at_rest, 120)


def split(cluster, shard, *flags):
    """Repeats a split that is refused because a replica was busy at its last report."""
    def has_split():
        await_sweeps(cluster)
        done = cluster.cli("--timeout", "30s", "shard", "split", str(shard), "--watch", *flags)
        expect(done.returncode == 0 or b"behind" in done.stderr or b"is running" in done.stderr,
               f"the split of shard {shard}: {done}")
        return done.returncode == 0
    wait_until(f"shard {shard} splits", has_split, 120)


def expect_records(cluster, node=None):
    done = run(cluster, "export", "--format", "tsv", "--prefix", "record/", "-", node=node)
    lines = sorted(done.stdout.decode().splitlines())
    expect(lines == [f"{key}\t{value}" for key, value in RECORDS.items()],
           f"the export has {len(lines)} lines, or other ones")
