"""What browsers and the HTTP libraries of other languages send."""
import gzip
import json

from harness import expect

PAGE = "http://localhost:5173"
ALLOW = "access-control-allow-origin"


def _headers(answer):
    return {name.lower(): value for name, value in answer.headers.items()}


def _preflight(node, target, origin=PAGE, **more):
    return node.call("OPTIONS", target, headers={
        "Origin": origin, "Sec-Fetch-Site": "cross-site", "Access-Control-Request-Method": "PUT",
        **more})


def test_cors_is_off_by_default(cluster):
    node = cluster.first(1)
    refused = _preflight(node, "/v1/kv/a")
    expect(refused.status == 403 and b"--cors-origins" in refused.body, f"{refused}")
    expect(ALLOW not in _headers(node.call("GET", "/v1/kv/a", headers={"Origin": PAGE})), "a get")


def test_cors_covers_the_data_api_for_listed_origins(cluster):
    node = cluster.first(1, "--cors-origins", f"{PAGE}/,HTTPS://App.Example:443",
                         "--allowed-hosts", "kv.example")
    for origin in (PAGE, "https://app.example"):
        for target in ("/v1/kv/a", "/v1/kv?prefix=a", "/v1/batch", "/v1/watch"):
            answer = _preflight(node, target, origin)
            expect(answer.status == 204 and _headers(answer)[ALLOW] == origin, f"{answer}")
    put = _headers(node.call("PUT", "/v1/kv/a", b"1", {"Origin": "https://app.example"}))
    expect("ETag" in put["access-control-expose-headers"] and put["vary"] == "Origin", f"{put}")
    large = node.call("PUT", "/v1/kv/a", b"x" * (2 << 20), {"Origin": PAGE})
    expect(large.status == 413 and ALLOW in _headers(large), f"a page can read errors: {large}")

    refused = [_preflight(node, "/v1/kv/a", other) for other in
               ("http://localhost:5174", "http://app.example", "https://app.example.org", "null")]
    refused += [_preflight(node, "/v1/admin/settings"),
                _preflight(node, "/v1/kv/a", Host="other.example"),
                node.call("POST", "/v1/admin/compact", b"{}", {"Origin": PAGE})]
    for answer in refused:
        expect(answer.status == 403 and ALLOW not in _headers(answer), f"{answer}")
    for target in ("/v1/admin/cluster", "/metrics", "/ui/"):
        expect(ALLOW not in _headers(node.call("GET", target, headers={"Origin": PAGE})), target)


def test_a_preflight_needs_no_token_but_the_request_does(cluster):
    with open(cluster.path("tokens"), "w", encoding="utf-8") as file:
        file.write("")
    node = cluster.new_node("--auth-file", cluster.path("tokens"), "--cors-origins", PAGE).start()
    expect(_preflight(node, "/v1/kv/a").status == 204, "the preflight")
    answer = node.call("PUT", "/v1/kv/a", b"1", {"Origin": PAGE})
    expect(answer.status in (401, 503) and ALLOW in _headers(answer), f"{answer}")


def test_only_origins_can_be_listed(cluster):
    for entry in ("*", "null", "localhost:5173", "https://*.example.com", "http://a/app"):
        node = cluster.new_node("--cors-origins", entry)
        node.spawn()
        expect(node.ended() == 2 and f"'{entry}' is not an origin" in node.log(), node.log())


def test_null_durations_and_encodings(cluster):
    node = cluster.first(1)
    unset = dict.fromkeys(("ttl", "if_version", "if_absent", "value_b64", "delta"))
    body = json.dumps({"ops": [{"op": "put", "key": "a", "value": "1", **unset}]}).encode()
    expect(node.call("POST", "/v1/batch", body).status == 200, "null is not set")
    no_value = node.call("POST", "/v1/batch", b'{"ops":[{"op":"put","key":"a","value":null}]}')
    expect(no_value.status == 400 and node.call("GET", "/v1/kv/a").body == b"1", f"{no_value}")
    for target, misspelled in (("/v1/admin/nodes/1:drain", b'{"for":null}'),
                               ("/v1/batch", b'{"ops":[{"op":"get","key":"a","tll":null}]}')):
        expect(b"unknown field" in node.call("POST", target, misspelled).body, target)
    settings = node.call("PATCH", "/v1/admin/settings", b'{"replicas":null,"repair":"off"}').json()
    expect(settings["replicas"] == 3 and settings["repair"] == "off", f"{settings}")

    zipped = node.call("POST", "/v1/batch", gzip.compress(body), {"Content-Encoding": "gzip"})
    expect(zipped.status == 415 and b"gzip" in zipped.body, f"{zipped}")
    for ttl, accepted in (("1m0s", True), ("36500d", True), ("36501d", False), ("1h30", False)):
        answer = node.call("PUT", f"/v1/kv/a?ttl={ttl}&timeout=0m9s", b"2")
        done = cluster.cli("put", "a", "3", "--ttl", ttl)
        expect((answer.status, done.returncode) == ((200, 0) if accepted else (400, 2)),
               f"{ttl}: {answer} {done}")
