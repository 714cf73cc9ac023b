"""What a node does at its limits: out of connections, stopping with requests in flight, alone."""
import contextlib
import http.client
import os
import resource
import signal
import socket
import subprocess

from harness import die_with_parent, expect, wait_until
from load import kv

OPEN_FILES = 1024


def test_idle_connections_cost_neither_a_disk_nor_others_their_place(cluster):
    """With a small limit of open files, more connections than it allows, on both ports."""
    node = cluster.new_node("--shards", "4")
    node.preexec = _few_open_files
    node.start()
    hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (min(8192, hard), hard))
    idle = [socket.create_connection(("127.0.0.1", port), timeout=10)
            for _ in range(OPEN_FILES) for port in (node.rpc, node.http)]
    wait_until("the node says that it closes connections",
               lambda: "is rejecting new ones" in node.log(100_000), 20)
    expect(node.alive(), f"the node ended: {node.log()}")
    wait_until("the idle ones give way", lambda: _puts(node, "room"), 20)
    for i in range(200):
        expect(_puts(node, f"k{i}"), f"PUT k{i}")
    put = cluster.cli("put", "native", "too")
    expect(put.returncode == 0, f"a native client among idle ones: {put}")
    expect(node.log(100_000).count("is near its connection limit") <= 2, "a port says it once")
    for connection in idle:
        connection.close()
    expect("failed and is taken out" not in node.log(100_000), f"a disk failed: {node.log()}")


def _few_open_files():
    die_with_parent()
    resource.setrlimit(resource.RLIMIT_NOFILE, (OPEN_FILES, OPEN_FILES))


def _puts(node, key):
    try:
        return node.call("PUT", kv(key), b"x" * 1000).status in (200, 201)
    except (OSError, http.client.HTTPException):
        return False


def test_a_stop_finishes_the_requests_in_flight(cluster):
    node = cluster.first(shards=4)
    connections = [http.client.HTTPConnection("127.0.0.1", node.http, timeout=20)
                   for _ in range(100)]
    for connection in connections:
        connection.request("GET", "/livez")
        connection.getresponse().read()
    for i, connection in enumerate(connections):
        connection.request("PUT", kv(f"in flight/{i}"), body=b"x" * 20_000)
    status = node.terminate()
    answers = [_status_of(connection) for connection in connections]
    expect(status == 0, f"SIGTERM ends with 0, not {status}: {node.log()}")
    expect(answers == [201] * 100, f"answers to what was in flight: {answers}")
    node.start()
    for i in range(100):
        expect(node.call("GET", kv(f"in flight/{i}")).status == 200, f"in flight/{i} is lost")


def test_a_second_signal_ends_at_once(cluster):
    """A request that is never finished holds the first one up for ten seconds."""
    node = cluster.first(shards=4)
    with socket.create_connection(("127.0.0.1", node.http)) as slow:
        slow.sendall(b"PUT /v1/kv/a HTTP/1.1\r\nHost: a\r\nContent-Length: 9\r\n\r\nhalf")
        wait_until("it is under way", lambda: _connections(node) > 0, 20)
        os.kill(node.process.pid, signal.SIGTERM)
        wait_until("the first one is heard", lambda: "stopping" in node.log(), 20)
        expect(node.alive(), "it waits for the request")
        os.kill(node.process.pid, signal.SIGTERM)
        expect(node.ended(5) == 1, f"the second one ends it: {node.log()}")


def _connections(node):
    """Those that others have open."""
    metrics = node.call("GET", "/metrics").body.decode()
    return int(metrics.partition("\ndecree_http_connections ")[2].split()[0]) - 1


def test_the_log_level_is_read_again(cluster):
    settings = cluster.path("decreed.toml")

    def choose(level):
        with open(settings, "w", encoding="utf-8") as file:
            file.write(f'log-level = "{level}"\n')

    choose("error")
    node = cluster.first(4, "--config", settings)
    expect(node.log() == "", f"nothing has failed: {node.log()}")
    choose("info")
    os.kill(node.process.pid, signal.SIGHUP)
    wait_until("it says more", lambda: "reloaded the log level" in node.log(), 20)


def _status_of(connection):
    try:
        return connection.getresponse().status
    except (OSError, http.client.HTTPException) as error:
        return repr(error)


def test_without_a_quorum_reads_say_so(cluster):
    nodes = cluster.of(3, 4)
    expect(nodes[0].call("PUT", kv("a"), b"1").status == 201, "a put")
    cluster.expect_equal_replicas()
    unknown = cluster.cli("check", "--shard", "99")
    expect(unknown.returncode == 3, f"an unknown shard is 3: {unknown}")
    nodes[1].kill()
    nodes[2].kill()
    last = nodes[0]
    wait_until("the last node knows that it leads nothing any more",
               lambda: last.call("GET", "/v1/admin/cluster?timeout=500ms").status == 503, 20)
    for command in (["status"], ["node", "list"], ["get", "a"]):
        done = cluster.cli("--timeout", "1500ms", *command, node=last)
        expect(done.returncode == 5 and done.stderr, f"{command} without a quorum: {done}")
    _expect_interruptible(cluster, last)
    answer = last.call("GET", kv("a") + "?timeout=700ms")
    expect(answer.status == 503, f"GET without a quorum: {answer}")
    stale = last.call("GET", kv("a") + "?consistency=stale")
    expect((stale.status, stale.body) == (200, b"1"), f"a stale one needs none: {stale}")
    bound = last.call("GET", kv("a") + "?consistency=stale&max_staleness=500ms&timeout=700ms")
    expect(bound.status == 503, f"nobody knows how old it is: {bound}")
    detail = answer.json()["detail"]
    expect("has no leader" in detail or "no response from node" in detail, f"says why: {detail}")


def _expect_interruptible(cluster, node):
    """Ctrl-C while a command waits for an answer that does not come."""
    command = [cluster.program("decree"), "--endpoints", f"127.0.0.1:{node.rpc}", "export", "-"]
    process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
                               stderr=subprocess.DEVNULL, preexec_fn=die_with_parent)
    wait_until("it waits", lambda: _sockets(process.pid), 20)
    process.send_signal(signal.SIGINT)
    expect(process.wait(10) == 130, f"interrupted: {process.returncode}")


def _sockets(pid):
    for entry in os.scandir(f"/proc/{pid}/fd"):
        with contextlib.suppress(FileNotFoundError):  # closed since it was listed
            if os.readlink(entry.path).startswith("socket:"):
                return True
    return False


def test_settings_of_a_new_cluster_are_ignored_with_a_notice(cluster):
    node = cluster.first(4)
    expect("is ignored" not in node.log(), f"nothing to say yet: {node.log()}")
    expect(node.terminate() == 0, "SIGTERM")
    node.flags = ["--shards", "32"]
    node.start()
    expect("shards 32 (flag) is ignored" in node.log(5000), f"a notice: {node.log(5000)}")
    expect(node.get_json("/v1/admin/cluster")["shards"] == 4, "the cluster keeps its shards")
