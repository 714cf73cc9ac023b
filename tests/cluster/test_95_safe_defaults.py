"""Without any option, nothing reaches a stranger, and an empty value changes nothing."""
import gzip

from credentials import bearer, with_tokens
from harness import expect


def test_a_foreign_host_name_gets_nothing_without_authentication(cluster):
    node = cluster.first(1)
    node.call("PUT", "/v1/kv/k", b"secret")
    for target in ("/v1/kv/k", "/v1/kv", "/v1/watch", "/v1/admin/nodes", "/metrics"):
        answer = node.call("GET", target, headers={"Host": "rebound.example"})
        expect(answer.status == 403 and b"--allowed-hosts" in answer.body, f"{target}: {answer}")
    for host in ("localhost:4780", "node1", "[::1]:4780"):
        expect(node.call("GET", "/v1/kv/k", headers={"Host": host}).body == b"secret", host)


def test_any_host_name_serves_with_a_token(cluster):
    headers = {"Host": "kv.example", **bearer(with_tokens(cluster)["reader"])}
    answer = cluster.nodes[0].call("GET", "/v1/kv", headers=headers)
    expect(answer.status == 200, f"{answer}")


def test_no_response_can_be_embedded_in_a_foreign_page(cluster):
    node = cluster.first(1)
    node.call("PUT", "/v1/kv/k", b"var secret = 1")
    for target in ("/v1/kv/k", "/v1/kv/absent", "/v1/kv", "/v1/admin/nodes", "/metrics", "/ui/"):
        headers = node.call("GET", target).headers
        expect((headers["X-Content-Type-Options"], headers["Cross-Origin-Resource-Policy"])
               == ("nosniff", "same-origin"), f"{target}: {headers}")


def test_an_encoded_value_is_not_stored(cluster):
    node = cluster.first(1)
    answer = node.call("PUT", "/v1/kv/k", gzip.compress(b"v"), {"Content-Encoding": "gzip"})
    expect(answer.status == 415 and node.call("GET", "/v1/kv/k").status == 404, f"{answer}")
