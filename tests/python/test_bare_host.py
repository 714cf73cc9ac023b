"""A host name without a port reaches Decree at either of two ports, and nothing else."""
import contextlib
import socket
from types import SimpleNamespace
from unittest import mock

from clients import connect, decree, equal, raises
from credentials import with_tls, with_tokens
from harness import expect
from mock_proxy import proxy


def bare(default, of_scheme, endpoints="127.0.0.1", timeout=120, **options):
    """The two servers stand for those at the ports 4780 and 80."""
    equal(decree._endpoint.DEFAULT_PORT, 4780)
    with mock.patch.multiple("decree._endpoint", DEFAULT_PORT=default.http,
                             SCHEME_PORTS=dict.fromkeys(("http", "https"), of_scheme.http)):
        return decree.Client(endpoints, timeout=timeout, **options)


def test_one_store_at_either_port_or_both(cluster):
    node, closed = cluster.first(1), SimpleNamespace(http=cluster.free_port())
    with proxy(lambda request: request.relay(node)) as front, \
            socket.create_server(("127.0.0.1", 0)) as listener:
        silent = SimpleNamespace(http=listener.getsockname()[1])
        for total, ports in enumerate(((node, closed), (closed, node), (closed, front),
                                       (node, front), (silent, node), (node, silent)), 1):
            with bare(*ports) as db:
                equal(db.add("n"), total)


def test_two_stores_are_both_named(cluster):
    first, second = cluster.first(1), cluster.first(1)
    names = [node.get_json("/v1/admin/cluster", 60)["cluster_id"] for node in (first, second)]
    with bare(first, second) as db, mock.patch("decree._delivery._FIRST_ATTEMPT_S", 60):
        for call in (db.get, db.add, db.watch):
            with raises(decree.Refused, code="wrong_cluster") as caught:
                call("n")
            for word in (*names, first.http, second.http):
                expect(str(word) in str(caught[0]), caught[0])
    with bare(first, second, "http://127.0.0.1") as db, connect(second) as direct:
        equal((db.add("n"), direct.add("n")), (1, 2))


def test_another_program_gets_no_token_and_is_passed_over(cluster):
    token, [node], seen = with_tokens(cluster)["writer"], cluster.nodes, set()
    closed = SimpleNamespace(http=cluster.free_port())

    def handle(request):
        seen.add(request.headers["Authorization"])
        request.respond(status, b'{"code":"not_found"}', '"1"')

    with proxy(handle) as other, contextlib.ExitStack() as stack:
        clients = [stack.enter_context(bare(*ports, token=token))
                   for ports in ((node, other), (other, node))]
        node.kill()
        for status in (404, 401, 200):
            for db in clients:
                with raises(decree.Unavailable):
                    db.get("n", timeout=0.3)
        node.start()
        with bare(closed, other, ["127.0.0.1", f"127.0.0.1:{node.http}"], token=token) as third:
            equal([db.add("n") for db in (*clients, third)], [1, 2, 3])
    equal(seen, {None})


def test_a_proxy_gets_the_credentials_that_it_demands_unless_a_node_answers(cluster):
    def handle(request):
        seen.append(request.headers["Authorization"])
        if seen[-1] == wanted:
            return request.relay(node)
        request.wfile.write(f"HTTP/1.0 401\r\nWWW-Authenticate: {wanted[:6]}\r\n\r\n".encode())

    node, closed, seen = cluster.first(1), SimpleNamespace(http=cluster.free_port()), []
    with proxy(handle) as front:
        for wanted, host in (("Basic YTpi", "a:b@127.0.0.1"), ("Bearer t", "127.0.0.1")):
            with bare(closed, front, host, token="t") as db:
                equal(db.add(wanted), 1)
        seen.clear()
        for ports in ((node, front), (front, node)):
            with bare(*ports, token="t") as db, mock.patch("decree._delivery._FIRST_ATTEMPT_S", 60):
                equal((db.count(), set(seen)), (2, {None}))


def test_a_proxy_that_passes_only_some_keys(cluster):
    def handle(request):
        request.relay(node) if request.path.startswith("/v1/kv/app") else request.respond(403, b"")

    node, closed = cluster.first(1), SimpleNamespace(http=cluster.free_port())
    with proxy(handle) as front, bare(closed, front) as writer, bare(closed, front) as reader:
        equal(writer.put("app", "v"), reader.get("app").version)


def test_tls_passes_over_a_plain_default_port(cluster):
    with_tls(cluster)
    with bare(cluster.first(1), cluster.nodes[0], tls=cluster.tls) as db:
        equal(db.add("n"), 1)
