"""What /openapi.json says of answers is true of those of a real cluster."""
import json
from contextlib import closing
from http.client import HTTPConnection

from harness import expect, wait_until
from openapi_check import Judge


def test_answers_about_keys_have_the_described_headers(cluster):
    node = cluster.first(shards=4)
    judge = Judge(node.get_json("/openapi.json"))
    key = ("/v1/kv/{key}", "/v1/kv/a")
    judge.data(node, "put", "/v1/kv/{key}", "/v1/kv/a?ttl=1h", "201", b"1")
    judge.data(node, "put", *key, "200", b"1")
    judge.data(node, "put", *key, "412", b"1", {"If-None-Match": "*"})
    judge.data(node, "get", *key, "200")
    version = node.call("GET", "/v1/kv/a").headers["ETag"]
    judge.data(node, "get", *key, "304", headers={"If-None-Match": version})
    judge.data(node, "get", *key, "412", headers={"If-Match": '"1"'})
    judge.data(node, "get", "/v1/kv", "/v1/kv?prefix=%7Bt%7D", "200")
    judge.data(node, "get", "/v1/kv", "/v1/kv", "200")
    judge.data(node, "delete", *key, "204")
    judge.data(node, "get", *key, "404")
    one = b'{"ops":[{"op":"put","key":"a","value":"1","if_absent":true}]}'
    judge.data(node, "post", "/v1/batch", "/v1/batch", "200", one)
    judge.data(node, "post", "/v1/batch", "/v1/batch", "412", one)
    mixed = (b'{"ops":[{"op":"get","key":"none"},{"op":"add","key":"n","delta":1},'
             b'{"op":"get","key":"a"},{"op":"touch","key":"a","ttl":"1h"}]}')
    judge.data(node, "post", "/v1/batch", "/v1/batch", "200", mixed)
    judge.answer(node, "post", "/v1/batch", body=mixed)
    overflow = mixed.replace(b":1}", b":9223372036854775807}")
    judge.answer(node, "post", "/v1/batch", body=overflow, status="422")
    for query in ("reverse=true", "count=true"):
        judge.data(node, "get", "/v1/kv", "/v1/kv?" + query, "200")
        judge.answer(node, "get", "/v1/kv", "/v1/kv?" + query)
    judge.data(node, "delete", "/v1/kv", "/v1/kv?prefix=a", "200")
    judge.answer(node, "delete", "/v1/kv", "/v1/kv?prefix=n")
    judge.data(node, "post", "/v1/sessions", "/v1/sessions", "200")
    target = f"/v1/kv/s?session={judge.answer(node, 'post', '/v1/sessions')['session']}&sequence="
    judge.data(node, "put", "/v1/kv/{key}", target + "2", "201", b"1")
    judge.answer(node, "put", "/v1/kv/{key}", target + "1", b"1", status="409")
    snapshot = judge.answer(node, "post", "/v1/snapshots", body=b"", status="201")["id"]
    judge.answer(node, "get", "/v1/kv", f"/v1/kv?snapshot={snapshot}")
    expect(node.call("DELETE", f"/v1/snapshots/{snapshot}").status == 204, "the release")
    judge.answer(node, "get", "/v1/kv", f"/v1/kv?snapshot={snapshot}", status="410")


def test_watch_events_are_as_described(cluster):
    node = cluster.first(shards=4)
    judge = Judge(node.get_json("/openapi.json"))
    expect(node.call("PUT", "/v1/kv/a?ttl=1h30m", b"\xff").status == 201, "a put")
    with closing(HTTPConnection(node.host, node.http, timeout=60)) as connection:
        connection.request("GET", "/v1/watch?key=a&initial=true")
        events = (json.loads(line[5:]) for line in connection.getresponse()
                  if line.startswith(b"data:"))
        seen = [next(events), next(events)]
        expect(node.call("PUT", "/v1/kv/a?ttl=100ms", b"1").status == 200, "a put")
        seen += [next(events), next(events)]
    for event in seen:
        judge.check(event, {"$ref": "#/components/schemas/WatchEvent"}, "event")
    expect("expires_at" in seen[0] and seen[1] == {} and seen[3].get("expired"), f"{seen}")


def test_answers_are_as_described(cluster):
    cluster.of(3, 8)
    first = cluster.nodes[0]
    expect(first.call("PUT", "/v1/kv/a", b"1").status == 201, "a put")
    fourth = cluster.join("--zone", "z")
    wait_until("moves have ended", lambda: first.get_json("/v1/admin/moves")["moves"] and
               cluster.healthy(), 60)
    judge = Judge(first.get_json("/openapi.json"))
    for path in ("/version", "/openapi.json", "/v1/kv", "/v1/admin/cluster", "/v1/admin/nodes",
                 "/v1/admin/shards", "/v1/admin/placement", "/v1/admin/settings",
                 "/v1/admin/decrees", "/v1/admin/moves"):
        judge.answer(fourth, "get", path)
    judge.answer(first, "get", "/v1/admin/shards/{id}", "/v1/admin/shards/3")
    judge.answer(first, "get", "/v1/admin/moves/{id}", "/v1/admin/moves/1")
    judge.answer(first, "get", "/v1/admin/nodes/{id}:inspect",
                 f"/v1/admin/nodes/{fourth.id}:inspect")
    judge.answer(first, "post", "/v1/admin/shards/{id}:check", "/v1/admin/shards/3:check")
    judge.answer(first, "post", "/v1/admin/plan")
    judge.answer(first, "patch", "/v1/admin/settings", body=b'{"threshold_percent":10}')
    token = json.dumps({"role": "read", "prefix": "a", "hash": "sha256:" + 64 * "a"}).encode()
    own = ("/v1/admin/tokens/{id}", "/v1/admin/tokens/app")
    judge.answer(first, "put", *own, token, status="201")
    judge.answer(first, "put", *own, token)
    judge.answer(first, "put", *own, token.replace(b'"prefix": "a"', b'"prefix": null'))
    judge.answer(first, "put", *own, token.replace(b'"prefix": "a"', b'"prefix": ""'), status="400")
    judge.answer(fourth, "get", "/v1/admin/tokens")
    judge.answer(first, "delete", *own)
    judge.answer(first, "delete", *own, status="404")
    judge.answer(first, "get", "/v1/kv/{key}", "/v1/kv/none", status="404")
    judge.answer(first, "put", "/v1/kv/{key}", "/v1/kv/a?ttl=never", b"", status="400")
    batch = (b'{"ops":[{"op":"put","key":"{t}a","value":"1","ttl":"1h"},'
             b'{"op":"delete","key":"{t}b"},{"op":"check","key":"{t}c","if_absent":true}]}')
    judge.answer(first, "post", "/v1/batch", body=batch)
    judge.answer(first, "post", "/v1/batch", body=batch.replace(b'"{t}b"', b'"{t}a"'))
    judge.answer(first, "post", "/v1/batch", body=batch)
    twice = batch.replace(b'"{t}b"', b'"{t}a","if_version":1')
    judge.answer(first, "post", "/v1/batch", body=twice, status="400")
    failing = b'{"ops":[{"op":"put","key":"{t}a","value":"2","if_absent":true}]}'
    judge.answer(first, "post", "/v1/batch", body=failing, status="412")
    judge.answer(first, "post", "/v1/admin/moves", body=b"{}", status="400")
    judge.answer(first, "post", "/v1/admin/shards/{id}:split", "/v1/admin/shards/placement:split",
                 status="422")
    judge.answer(first, "get", "/v1/admin/moves/{id}", "/v1/admin/moves/999999", status="404")
