"""The words of the scenarios' tests: clusters in which nobody hands a leader over for balance, so
that each change of a leader is an election, and patient requests."""
import contextlib
import http.client
import threading
import time

from harness import Answer, Skipped, expect
from load import kv
from machines import hurtable
from network import Network, allowed

PATIENT = "?timeout=20s"
# Long enough for a machine that has much else to do.
SLOW_ELECTIONS = ("--election-min-ms", "1500", "--election-max-ms", "2500", "--lease-ms", "1000")


@contextlib.contextmanager
def cut_network(cluster, hosts):
    """Links that can be cut, between nodes that can be hurt."""
    if not allowed():
        raise Skipped("network namespaces need root")
    with Network(range(1, hosts + 1)) as network:
        hurtable(cluster, network)
        yield network


def formed(cluster, count, shards=1, *flags):
    nodes = cluster.of(count, shards, *flags)
    nodes[0].set(rebalance="off")
    return nodes


def put(node, key, value):
    """Its version."""
    answer = node.call("PUT", kv(key) + PATIENT, value, timeout=25)
    expect(answer.status in (200, 201), f"PUT {key} at node {node.number}: {answer}")
    return int(answer.etag.strip('"'))


def ask_leader(node, key="k"):
    """A write that changes nothing, because a follower may answer a read."""
    return node.call("DELETE", kv(key) + PATIENT, None, {"If-Match": f'"{2**62}"'}, timeout=25)


def leader_of(cluster, asked, key="k"):
    """Who answers for this key, and the others."""
    answer = ask_leader(asked, key)
    expect(answer.status == 412, f"DELETE {key} at node {asked.number}: {answer}")
    leader = next(n for n in cluster.nodes if str(n.id) == answer.headers["Decree-Node"])
    return leader, [n for n in cluster.nodes if n is not leader]


def takes_over(cluster, node, key="k"):
    """Whether this node leads the key's shard; else it is asked to."""
    answer = ask_leader(cluster.nodes[0], key)
    if answer.headers.get("Decree-Node") == str(node.id):
        return True
    cluster.nodes[0].call("POST", f"/v1/admin/shards/{answer.headers['Decree-Shard']}"
                          ":transfer-leader", b'{"to":%d}' % node.id)
    return False


class Link:
    """A connection that is open before anything happens, so that what is asked is there at once."""

    def __init__(self, node):
        self.connection = http.client.HTTPConnection(node.host, node.http, timeout=30)
        self.connection.connect()

    def ask(self, method, key, value=None, timeout="20s"):
        self.connection.request(method, f"{kv(key)}?timeout={timeout}", value)

    def answer(self):
        response = self.connection.getresponse()
        answer = Answer(response.status, response.headers, response.read())
        self.connection.close()
        return answer


class Reader(threading.Thread):
    """Reads a key at one node again and again, and remembers when each read began."""

    def __init__(self, node, key):
        super().__init__()
        self.node, self.key = node, key
        self.reads = []
        self.over = False
        self.start()

    def run(self):
        while not self.over:
            began = time.monotonic()
            with contextlib.suppress(OSError):
                answer = self.node.call("GET", kv(self.key) + "?timeout=100ms", timeout=20)
                if answer.status == 200:
                    self.reads.append((began, answer.body))
            time.sleep(0.002)

    def stop(self):
        self.over = True
        self.join()
        return self.reads


def expect_no_stale_read(reads, written, new, what):
    late = [(began - written, body) for began, body in reads if began > written and body != new]
    expect(not late, f"{what}: {len(late)} stale reads, the first {late[:1]}")


def voters(cluster):
    return sum(replica["role"] == "voter"
               for shard in cluster.shards() for replica in shard["replicas"])
