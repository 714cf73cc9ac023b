"""Administration at an address of its own: what each door serves then, and who still finds it."""
import json
import os
import socket

from certificates import Authority
from harness import expect, http_call, wait_until

ADMINISTRATION = [("GET", "/v1/admin/cluster"), ("PATCH", "/v1/admin/settings"),
                  ("POST", "/v1/admin/plan"), ("GET", "/metrics"), ("GET", "/"), ("GET", "/ui/"),
                  ("GET", "/ui/main.js")]
KEYS = [("PUT", "/v1/kv/k"), ("GET", "/v1/kv/k"), ("GET", "/v1/kv"), ("DELETE", "/v1/kv/k")]
HEALTH = ["/livez", "/readyz", "/version", "/openapi.json"]


def _ports(node):
    with open(node.ports_path, encoding="utf-8") as file:
        return json.load(file)


def _expect_elsewhere(answer, option, what):
    expect(answer.status == 404 and answer.json()["code"] == "no_such_route", f"{what}: {answer}")
    expect(option in answer.json()["detail"], f"{what}: the option is named: {answer}")


def test_each_door_serves_its_own(cluster):
    node = cluster.first(8, "--admin-http", "127.0.0.1:0")
    admin = _ports(node)["admin_http"]
    expect(admin not in (0, node.http, node.rpc), f"a port of its own: {_ports(node)}")
    for method, target in ADMINISTRATION:
        answer = node.call(method, target, b"{}")
        _expect_elsewhere(answer, "--admin-http", f"{method} {target} at the door of keys")
        expect(str(admin).encode() not in answer.body, f"strangers are told no address: {answer}")
        answer = http_call(admin, method, target, b"{}")
        expect(answer.status in (200, 308), f"{method} {target}: {answer}")
    for method, target in KEYS:
        _expect_elsewhere(http_call(admin, method, target, b"v"), "--http", f"{method} {target}")
        answer = node.call(method, target, b"v")
        expect(answer.status in (200, 201, 204), f"{method} {target}: {answer}")
    for port in (node.http, admin):
        for target in HEALTH:
            expect(http_call(port, "GET", target).status == 200, f"{target} at {port}")
    expect(f"http://127.0.0.1:{admin}/ui/" in node.log(20000), f"the log says where: {node.log()}")


def test_without_it_nothing_is_told_of_it(cluster):
    node = cluster.first()
    expect(list(_ports(node)) == ["rpc", "http", "node"], f"{_ports(node)}")
    expect("admin_http" not in node.get_json("/v1/admin/nodes")["nodes"][0], "nor to others")


def test_the_command_line_finds_administration(cluster):
    first = cluster.first(8, "--admin-http", "127.0.0.1:0")
    second = cluster.join("--admin-http", "127.0.0.1:0")
    wait_until("both are up", lambda: cluster.cli("status").returncode == 0 and
               cluster.cli("-o", "json", "node", "list").stdout.count(b'"admin_http"') == 2, 20)
    nodes = json.loads(cluster.cli("-o", "json", "node", "list").stdout)["nodes"]
    for node, told in zip((first, second), nodes):
        expect(told["http"] == f"127.0.0.1:{node.http}", f"{told}")
        expect(told["admin_http"] == f"127.0.0.1:{_ports(node)['admin_http']}", f"{told}")
    expect(cluster.cli("rebalance", "off").returncode == 0, "it changes things, too")
    folder = cluster.path("bundle")
    done = cluster.cli("debug", "bundle", folder)
    expect(done.returncode == 0 and not done.stderr, f"{done}")
    for told in nodes:
        with open(os.path.join(folder, f"node-{told['id']}-metrics.txt"), encoding="utf-8") as file:
            expect(f'node="{told["id"]}"' in file.read(), "the metrics of each node")


def test_both_doors_ask_who_one_is(cluster):
    ca = Authority(cluster.path("ca"))
    ca.issue("node")
    ca.issue_to_client("client")
    cluster.tls = ca.context("client")
    node = cluster.first(8, *ca.flags("node"), "--admin-http", "127.0.0.1:0")
    admin = _ports(node)["admin_http"]
    for port in (node.http, admin):
        answer = http_call(port, "GET", "/v1/admin/cluster", tls=ca.context())
        expect(answer.status == 401, f"without a certificate, at {port}: {answer}")
    expect(http_call(admin, "GET", "/v1/admin/cluster", tls=cluster.tls).status == 200, "with one")
    _expect_elsewhere(node.call("GET", "/v1/admin/cluster"), "--admin-http", "at the other door")
    try:
        answer = http_call(admin, "GET", "/livez")
        expect(False, f"plain text was answered: {answer}")
    except OSError:
        pass


def test_an_address_that_cannot_be_is_named(cluster):
    def refusal(admin, http=0):
        node = cluster.new_node("--admin-http", admin)
        node.http = http
        node.spawn()
        return node.ended(), node.log()

    status, log = refusal("0.0.0.0:0")
    expect(status == 2 and "admin-http: 0.0.0.0:0 is not a loopback address" in log, log)
    with socket.create_server(("127.0.0.1", 0)) as other:
        port = other.getsockname()[1]
        address = f"127.0.0.1:{port}"
        status, log = refusal(address)
        expect(status == 1 and f"admin-http: cannot listen on {address}" in log, log)
        status, log = refusal(address, http=port)
        expect(status == 2 and f"admin-http: {address} is the address of http already" in log, log)


def test_both_doors_close_in_good_order(cluster):
    """Somebody watches keys at one and a monitor keeps its connection to the other."""
    node = cluster.first(8, "--admin-http", "127.0.0.1:0")
    admin = _ports(node)["admin_http"]
    with socket.create_connection(("127.0.0.1", node.http), timeout=20) as watch, \
            socket.create_connection(("127.0.0.1", admin), timeout=20) as monitor:
        for connection, target in ((watch, "/v1/watch"), (monitor, "/livez")):
            connection.sendall(f"GET {target} HTTP/1.1\r\nHost: x\r\n\r\n".encode())
            expect(connection.recv(4096).startswith(b"HTTP/1.1 200"), target)
        expect(node.terminate() == 0, f"it ends well: {node.log()}")
        for connection in (watch, monitor):
            while connection.recv(4096):  # a reset would raise
                pass
