"""Slow, failing and unreachable host names, and CPU limits, on the machine of mock_host.cc."""
import contextlib
import glob
import os
import socket
import subprocess

from harness import Skipped, die_with_parent, expect, wait_until

GROUP = "hurt"
FOREVER_MS = 3_600_000


class Names:
    """The answers that a group of processes gets from its name server."""

    def __init__(self, cluster, name="names"):
        library = cluster.program("tests/cluster/libmock_host.so")
        if not os.path.exists(library):
            raise Skipped("a sanitizer's build has no preloaded libraries")
        self.cluster = cluster
        self.folder = cluster.path(name)
        os.mkdir(self.folder)
        self.environment = {"LD_PRELOAD": library, "DECREE_MOCK_NAMES": self.folder}

    def serve_nodes(self):
        self.cluster.outfit = lambda node: node.environment.update(self.environment)
        return self

    def set(self, host, *addresses, delay_ms=0):
        path = os.path.join(self.folder, host)
        with open(path + ".new", "w", encoding="utf-8") as file:
            file.write(" ".join([str(delay_ms), *addresses]))
        os.rename(path + ".new", path)

    def hanging_lookups(self, host):
        with open(os.path.join(self.folder, host + ".asked"), encoding="utf-8") as file:
            return file.read().split().count(str(FOREVER_MS))

    def cli(self, endpoint, *arguments):
        done = subprocess.run(
            [self.cluster.program("decree"), "--endpoints", endpoint, "--timeout", "15s",
             *arguments], env={**os.environ, **self.environment}, stdin=subprocess.DEVNULL,
            capture_output=True, timeout=90, check=False)
        expect(done.returncode == 0, f"decree {arguments}: {done.returncode} {done.stderr!r}")
        return done.stdout.decode()


def _three_named_nodes(cluster, names):
    for number in (1, 2, 3):
        names.set(f"n{number}.test", "127.0.0.1")
        flags = ["--workers", "1", "--advertise", f"n{number}.test:0"]
        cluster.first(4, *flags) if number == 1 else cluster.join(*flags)
    cluster.wait_healthy()
    return cluster.nodes


@contextlib.contextmanager
def _silent_listener(host, port):
    """With a full backlog, the kernel drops further connection attempts."""
    with socket.create_server((host, port), backlog=0):
        with socket.create_connection((host, port), timeout=20):
            yield


def test_a_hanging_lookup_delays_neither_other_names_nor_a_stop(cluster):
    names = Names(cluster).serve_nodes()
    first, second, third = _three_named_nodes(cluster, names)
    names.set("n3.test", delay_ms=FOREVER_MS)
    names.set("n2.test")  # node 1 has to use the address that it knew
    third.kill()

    def writes():
        return first.call("PUT", "/v1/kv/k", b"v").status in (200, 201)

    wait_until("a lookup hangs", lambda: writes() and names.hanging_lookups("n3.test"), 30)
    second.kill()
    second.start()
    wait_until("two of three nodes have a quorum", writes, 30)
    expect(names.hanging_lookups("n3.test") <= 3, "each process has at most one lookup of a name")
    second.kill()
    expect(first.terminate(60) == 0, "a node stops while its lookup hangs")


def test_an_answer_that_comes_after_the_deadline_is_used(cluster):
    names = Names(cluster).serve_nodes()
    first = cluster.first(1)
    names.set("node.test", "127.0.0.1", delay_ms=2200)
    names.set("client.test", "127.0.0.1", delay_ms=1200)
    second = cluster.new_node("--join", f"node.test:{first.rpc}")
    second.spawn()
    names.cli(f"client.test:{first.rpc}", "put", "k", "v")
    second.await_ports(30)


def test_a_silent_first_address_does_not_hide_the_second(cluster):
    names = Names(cluster).serve_nodes()
    first = cluster.first(1)
    names.set("two.test", "127.0.0.2", "127.0.0.1")
    with _silent_listener("127.0.0.2", first.rpc):
        names.cli(f"two.test:{first.rpc}", "put", "k", "v")
        cluster.new_node("--join", f"two.test:{first.rpc}").start(30)


def test_a_client_that_reaches_only_its_endpoint_reaches_all_shards(cluster):
    first, second, third = _three_named_nodes(cluster, Names(cluster).serve_nodes())
    first.set(rebalance="off")
    for shard, node in enumerate((second, third)):
        def leads(shard=shard, node=node):
            first.call("POST", f"/v1/admin/shards/{shard}:transfer-leader", f'{{"to":{node.id}}}')
            return cluster.shards()[shard]["leader"] == node.id
        wait_until(f"node {node.id} leads shard {shard}", leads, 30)
    outside = Names(cluster, "outside")
    outside.set("n2.test", "127.0.0.2")  # silent, and the other names do not resolve
    endpoint = f"127.0.0.1:{first.rpc}"
    with open(cluster.path("rows.tsv"), "w", encoding="utf-8") as file:
        file.writelines(f"key{i}\tvalue{i}\n" for i in range(40))
    with _silent_listener("127.0.0.2", second.rpc):
        outside.cli(endpoint, "import", cluster.path("rows.tsv"))
        expect(outside.cli(endpoint, "get", "key7") == "value7", "a key is read")
        expect(outside.cli(endpoint, "scan").count("value") >= 40, "all keys are scanned")
        outside.cli(endpoint, "backup", cluster.path("backup"))
    expect("40 records" in outside.cli(endpoint, "backup", "verify", cluster.path("backup")),
           "the backup is complete")


def _workers(node):
    def name(path):
        with contextlib.suppress(OSError), open(path, encoding="utf-8") as file:
            return file.read()
        return ""

    threads = {name(path) for path in glob.glob(f"/proc/{node.process.pid}/task/*/comm")}
    return sum(thread.startswith("decree-w") for thread in threads)


def test_workers_follow_the_affinity_mask_and_may_change_between_starts(cluster):
    Names(cluster).serve_nodes()
    node = cluster.first(8, "--workers", "3")
    for i in range(20):
        expect(node.call("PUT", f"/v1/kv/k{i}?timeout=9s", b"v").status == 201, "a put")
    expect(_workers(node) == 3, "the flag counts")
    node.kill()
    node.flags = []
    one_cpu = {min(os.sched_getaffinity(0))}
    node.preexec = lambda: (os.sched_setaffinity(0, one_cpu), die_with_parent())
    node.start()
    expect(_workers(node) == 1, f"{_workers(node)} workers on one CPU")
    expect(len(node.get_json("/v1/kv?timeout=9s")["items"]) == 20, "all keys are there")
