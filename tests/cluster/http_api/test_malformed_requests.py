"""Senders of nonsense beside a client that works: each gets its 4xx, and nobody else notices."""
import json
import re
import socket
import threading

from harness import expect, wait_until
from load import Load, kv

HOST = b"Host: h\r\n"


def _put(fields, body=b""):
    return b"PUT /v1/kv/bad HTTP/1.1\r\n" + HOST + fields + b"\r\n" + body


CHUNKED = b"Transfer-Encoding: chunked\r\n"
# What is sent, and how it is answered before the connection closes.
MALFORMED = [
    (_put(b"Content-Length: 3\r\n" + CHUNKED, b"0\r\n\r\n"), 400),
    (_put(CHUNKED + b"Content-Length: 3\r\n", b"0\r\n\r\n"), 400),
    *[(_put(b"Content-Length: " + length + b"\r\n", b"abc"), 400)
      for length in (b"+3", b"-1", b"0x3", b"3 3", b"3,4", b"", b"3.0", b"18446744073709551616")],
    *[(_put(CHUNKED, size + b"\r\nabc\r\n0\r\n\r\n"), 400)
      for size in (b"-3", b"", b"0x3", b" 3", b"FFFFFFFFFFFFFFFFF", b"2")],
    (_put(b"Transfer-Encoding: gzip\r\n", b"abc"), 501),
    (_put(b"Transfer-Encoding: chunked, chunked\r\n", b"0\r\n\r\n"), 501),
    (_put(b"Expect: the-worst\r\nContent-Length: 1\r\n", b"a"), 417),
    *[(b"GET /livez HTTP/1.1\r\n" + HOST + field + b"\r\n\r\n", 400)
      for field in (b"Name : v", b": v", b"no colon", b"N\x00: v", b"N: a\x00b", b"N\xc3\xa9: v",
                    b"Host: again")],
    *[(line + b"\r\n" + HOST + b"\r\n", 400)
      for line in (b"GET /livez", b"GET  /livez HTTP/1.1", b"GET /li vez HTTP/1.1", b"GET",
                   b"GET /livez HTTP/1.1 ", b"GET /livez http/1.1", b"GET /livez HTTP/2.0",
                   b"GET /li\x01vez HTTP/1.1", b"HTTP/1.1 200 OK", b"G\xffT /livez HTTP/1.1",
                   b"PRI * HTTP/2.0")],
    (b"GET /livez HTTP/1.1\n" + b"Host: h\n\n", 400),
    (b"GET /livez HTTP/1.1\r\n" + HOST + b"X: y\r\n" * 4000 + b"\r\n", 431),
    (b"GET /" + b"x" * 9000 + b" HTTP/1.1\r\n" + HOST + b"\r\n", 414),
]


def _answers(node, data):
    """Everything that comes back until the node closes."""
    with socket.create_connection(("127.0.0.1", node.http), timeout=20) as connection:
        connection.sendall(data)
        got = b""
        while True:
            piece = connection.recv(65536)
            if not piece:
                return got
            got += piece


def _statuses(answers):
    return [int(status) for status in re.findall(rb"HTTP/1\.1 (\d{3}) ", answers)]


def test_malformed_http_ends_its_own_connection_only(cluster):
    node = cluster.first(shards=8)
    wrong = []
    with Load(cluster, threads=1) as load:
        for data, status in MALFORMED:
            got = _answers(node, data)
            if _statuses(got) != [status] or b"application/problem+json" not in got:
                wrong.append(f"{data[:120]!r}: {got[:300]!r}, expected {status}")
            after = _answers(node, b"GET /livez HTTP/1.1\r\n" + HOST + b"\r\n" + data)
            if _statuses(after) != [200, status]:
                wrong.append(f"{data[:120]!r} after another request: {after[:300]!r}")
        expect(not wrong, "\n".join(wrong))
        expect(node.call("GET", kv("bad")).status == 404, "nothing of it was written")
        acknowledged = load.acknowledged
        wait_until("the load goes on", lambda: load.acknowledged > acknowledged, 20)
    load.expect_all_read_back()


MADE_UP = [  # method, target, headers, body, statuses
    *[("GET", f"/v1/kv?cursor={cursor}", {}, None, (400,))
      for cursor in ("x", "AAAA", "%00", "a" * 2000, "AWEAAAAA", "..%2F..", "-1")],
    *[("GET", f"/v1/kv?{query}", {}, None, (400,))
      for query in ("limit=0", "limit=-1", "limit=1e3",
                    "keys_only=perhaps", "prefix=%", "start=%zz", "cursr=", "%FF=1",
                    "prefix=" + "p" * 1025, "timeout=0s", "timeout=2h", "timeout=1e9s")],
    *[("PUT", "/v1/kv/a", {"If-Match": tag}, b"x", (400, 412))
      for tag in ('"made up"', "*x", '"', '""', '"1', "W/", 'W/"1"', '"0"', '"-1"', '"2","3"',
                  '"18446744073709551615"', '"99999999999999999999999"', "\xff\xfe")],
    *[("PUT", "/v1/kv/a", {"If-None-Match": tag}, b"x", (400,)) for tag in ('"1"', "", "**")],
    *[("PUT", f"/v1/kv/a?ttl={ttl}", {}, b"x", (400,))
      for ttl in ("", "0", "-1s", "1", "1y", "9999999999999999999h", "NaNs", "1s1s")],
    *[("GET", f"/v1/admin/{page}", {}, None, (400, 404))
      for page in ("shards/8", "shards/4294967296", "shards/-0", "shards/0x1", "shards/%00",
                   "moves/0", "moves/18446744073709551616", "moves/1.0", "nodes/99", "", "..",
                   "decrees?from=-1", "decrees?limit=x")],
    *[("POST", f"/v1/admin/nodes/{node}", {}, b"{}", (400, 404, 405, 409, 422))
      for node in ("99:drain", "4294967297:drain", "-1:remove", "0:drain", "1:explode", ":drain")],
    *[("POST", "/v1/batch", {}, body, (400,))
      for body in (b"", b"\x00", b"\xff\xfe{}", b"\xef\xbb\xbf{}", b'{"ops":', b'{"ops":null}',
                   b"[" * 200_000, b'{"a":' * 50_000, b'{"ops":[' + b"[" * 31 + b"]" * 31 + b"]}",
                   b'{"ops":[{"op":"put","key":"\xc3","value":""}]}',
                   b'{"ops":[{"op":"put","key":"\\ud800","value":""}]}',
                   b'{"ops":[{"op":"put","key":"k","value":"","if_version":1e999}]}',
                   b'{"ops":[{"op":"delete","key":"k"}]} trailing', b"NaN", b"'ops'")],
    *[("PATCH", "/v1/admin/settings", {}, body, (400, 422))
      for body in (b"[]", b'{"replicas":-1}', b'{"replicas":1e99}', b'{"replicas":"\xff"}',
                   b'{"no such":1}', b"[" * 100_000, b'{"rebalance":"maybe"}')],
    *[("POST", "/v1/batch", {"Content-Type": kind}, b'{"ops":[{"op":"delete","key":"k"}]}', (415,))
      for kind in ("application/xml", "multipart/form-data; boundary=b", "image/png")],
    ("PUT", "/v1/kv/a", {"Idempotency-Key": ""}, b"x", (400,)),
    ("PUT", "/v1/kv/a", {"Idempotency-Key": "k" * 256}, b"x", (400,)),
]


def test_what_is_made_up_gets_the_right_4xx(cluster):
    node = cluster.first(shards=8)
    node.call("PUT", kv("a"), b"stays")
    wrong = []
    for method, target, headers, body, statuses in MADE_UP:
        answer = node.call(method, target, body, headers)
        problem = json.loads(answer.body.decode("utf-8"))
        if answer.status not in statuses or problem.get("outcome") != "not_applied":
            wrong.append(f"{method} {target[:80]} {headers} {(body or b'')[:60]!r}: {answer}, "
                         f"expected one of {statuses}")
    expect(not wrong, "\n".join(wrong))
    expect(node.call("GET", kv("a")).body == b"stays", "nothing was written")
    expect(len(node.get_json("/v1/kv")["items"]) == 1, "nothing else is there")


def test_the_slow_and_the_half_closed_keep_nobody_waiting(cluster):
    """A hundred senders that never end, some of which closed their half, beside one that works."""
    node = cluster.first(shards=8)
    head = b"PUT /v1/kv/slow HTTP/1.1\r\n" + HOST + b"Content-Length: 1000\r\n\r\n"
    beginnings = [b"", b"G", head[:40], head, head + b"x" * 999]
    stop = threading.Event()
    senders = []
    for i in range(100):
        connection = socket.create_connection(("127.0.0.1", node.http), timeout=20)
        connection.sendall(beginnings[i % 5])
        if i % 2:
            connection.shutdown(socket.SHUT_WR)
        senders.append(connection)

    def drip():  # a byte of a header now and then is still no request
        while not stop.wait(0.2):
            for connection in senders[2::10]:
                try:
                    connection.sendall(b"x")
                except OSError:
                    pass
    dripping = threading.Thread(target=drip)
    dripping.start()
    try:
        with Load(cluster, threads=2) as load:
            wait_until("the load goes on", lambda: load.acknowledged > 200, 60)
            for i, connection in enumerate(senders):
                if i % 2:  # nothing more can come, so its connection is over
                    expect(_ends(connection), f"half-closed after {beginnings[i % 5][:20]!r}")
            late = b""
            while b"408" not in late:  # the header has five seconds, however it drips
                piece = senders[2].recv(4096)
                expect(piece, f"a slow header is told so: {late!r}")
                late += piece
        load.expect_all_read_back()
    finally:
        stop.set()
        dripping.join()
        for connection in senders:
            connection.close()
    expect(node.call("GET", kv("slow")).status == 404, "half a value is none")


def _ends(connection):
    while connection.recv(4096):
        pass
    return True
