"""Runs the examples that need a cluster, for install_test.py, which builds them elsewhere."""
import contextlib
import itertools
import subprocess
import sys
from concurrent import futures
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "cluster"))
from harness import Cluster, expect  # noqa: E402
from splits import split  # noqa: E402


def _expect_ok(member, command=""):
    print(command, file=member.stdin, flush=True)
    answer = member.stdout.readline()
    expect(answer == "ok\n", f"{command}: {answer}")


@contextlib.contextmanager
def _members(cluster, examples):
    ports = [cluster.free_port() for _ in range(3)]
    addresses = [f"127.0.0.1:{port}" for port in ports]
    with contextlib.ExitStack() as stack:
        members = [stack.enter_context(subprocess.Popen(
            [f"{examples}/cluster_member", cluster.path(str(port)), address, *addresses],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
            for port, address in zip(ports, addresses)]
        for member in members:
            _expect_ok(member)
        yield members
    expect([member.returncode for member in members] == [0] * 3, "a member did not stop cleanly")


def check_identical_programs(build, examples):
    with Cluster(build) as cluster:
        with _members(cluster, examples) as members:
            for number, member in enumerate(members):
                _expect_ok(member, f"put key{number}")
                _expect_ok(member, f"backup {cluster.path(f'backup{number}')}")
        with _members(cluster, examples) as members:
            _expect_ok(members[1], f"restore {cluster.path('backup2')}")
            for member, number in itertools.product(members, range(3)):
                _expect_ok(member, f"get key{number}")


def _cause_faults(cluster):
    for shard, node in enumerate(cluster.nodes):
        node.kill()
        node.start()
        split(cluster, shard)


def check_seats(build, examples):
    """Sells out one show after the other until each node was killed and three shards have split."""
    with Cluster(build) as cluster:
        uri = "decree://" + ",".join(f"127.0.0.1:{node.rpc}" for node in cluster.of(3, 4))
        shows = []

        def sell():
            while not shows or not ended:
                for prefix in (f"{{show{len(shows)}}}/", f"show{len(shows)}/"):
                    done = subprocess.run([f"{examples}/seats", uri, prefix], capture_output=True,
                                          check=False)
                    expect(done.stdout == b"sold 3 of 3 seats\n", str(done))
                    shows.append(prefix)

        ended = False
        with futures.ThreadPoolExecutor(1) as pool:
            selling = pool.submit(sell)
            try:
                _cause_faults(cluster)
            finally:
                ended = True
            selling.result()
        seats = cluster.nodes[0].get_json("/v1/kv?count=true")["count"]
        expect(seats == 3 * len(shows), f"{seats} seats are stored for {len(shows)} shows")
        print(f"{len(shows)} shows sold 3 of 3 seats")
