"""Clients that nobody here wrote: curl, Python's own, wrk, hey, and the fetch of Node."""
import http.client
import json
import os
import re
import shutil
import subprocess

from harness import expect
from load import kv

SIZE = (1 << 20) - 7


def _run(*command, stdin=None, seconds=60):
    done = subprocess.run(command, input=stdin, capture_output=True, timeout=seconds, check=False)
    told = f"{done.returncode} {done.stderr!r} {done.stdout[:300]!r}"
    expect(done.returncode == 0, f"{command}: {told}")
    return done.stdout


def _expect_installed(program):
    expect(shutil.which(program), f"{program} is missing: scripts/install-deps.sh --tests")


def _curl(*arguments, stdin=None):
    """What it prints, and the status."""
    out = _run("curl", "-sS", "--max-time", "30", "-w", "\n%{http_code}", *arguments, stdin=stdin)
    body, _, status = out.rpartition(b"\n")
    return int(status), body


def test_curl_in_all_its_moods(cluster):
    node = cluster.first(shards=8)
    url = f"http://127.0.0.1:{node.http}"
    large = os.urandom(SIZE)
    path = cluster.path("value")
    with open(path, "wb") as file:
        file.write(large)
    expect(_curl("-T", path, url + "/v1/kv/large")[0] == 201, "an upload")
    expect(_curl(url + "/v1/kv/large") == (200, large), "comes back")
    waits = ("-H", "Expect: 100-continue", "--expect100-timeout", "20")
    status, _ = _curl(*waits, "-T", path, url + "/v1/kv/waits")
    expect(status == 201, f"an upload that waits for leave: {status}")
    status, _ = _curl("-T", "-", url + "/v1/kv/chunked", stdin=large)  # its length is not known
    expect(status == 201, f"a chunked upload: {status}")
    expect(_curl(url + "/v1/kv/chunked") == (200, large), "comes back in one piece")
    for mood in (["--http1.0"], ["--http2"], ["-r", "0-3"], ["--compressed"],
                 ["-H", "If-Modified-Since: Sun, 06 Nov 1994 08:49:37 GMT"],
                 ["-H", "Connection: close"], ["--request-target", url + "/v1/kv/large"]):
        expect(_curl(*mood, url + "/v1/kv/large") == (200, large), f"curl {mood}")
    status, head = _curl("-I", url + "/v1/kv/large")
    expect(status == 200 and b"Content-Length: %d\r\n" % SIZE in head, f"HEAD: {head}")
    expect(_curl("-I", url + "/v1/kv/none")[0] == 404, "HEAD of nothing")
    for i in range(100):
        node.call("PUT", kv(f"row/{i:03}"), b"v" * 100)
    status, packed = _curl("-H", "Accept-Encoding: gzip", url + "/v1/kv?prefix=row/")
    expect(status == 200 and packed[:2] == b"\x1f\x8b", f"gzip: {packed[:20]}")
    status, page = _curl("--compressed", url + "/v1/kv?prefix=row/")
    expect(status == 200 and len(json.loads(page)["items"]) == 100, "curl unpacks it")
    expect(_curl("--path-as-is", url + "/v1/kv/..")[0] == 404, "a key of two dots is a key")
    ops = '{"ops":[{"op":"delete","key":"large"}]}'
    expect(_curl("-d", ops, url + "/v1/batch")[0] == 200, "a form, as curl calls it")
    expect(_curl("--json", ops, url + "/v1/batch")[0] == 200, "JSON, as it is")
    several = [url + f"/v1/kv/row%2F{i:03}" for i in range(20)]
    expect(_run("curl", "-sS", "-Z", *several) == b"v" * 2000, "many at a time")


def test_pythons_own_client_with_odd_spellings(cluster):
    """One connection all the time: whatever is odd leaves it in order."""
    node = cluster.first(shards=8)
    connection = http.client.HTTPConnection("127.0.0.1", node.http, timeout=20)
    connection.connect()
    socket = connection.sock

    def expect_answers(requests, wanted):
        socket.sendall(b"".join(requests))
        reader = socket.makefile("rb")  # one for all of them: they come back to back
        for request, (status, body) in zip(requests, wanted):
            answer = http.client.HTTPResponse(_Kept(reader), method=request.split(b" ")[0].decode())
            answer.begin()
            got = (answer.status, answer.read())
            expect(got[0] == status and body in (None, got[1]), f"{request[:80]!r}: {got}")

    host = b"Host: h\r\n"
    expect_answers(
        [b"PUT /v1/kv/a HTTP/1.1\r\nhOST:h\r\ncontent-LENGTH:   5  \r\n\r\nhello",
         b"\r\n\r\nGET /v1/kv/%61 HTTP/1.1\r\n" + host + b"\r\n",
         b"GET http://other.example/v1/kv/a HTTP/1.1\r\n" + host + b"\r\n",
         b"HEAD /v1/kv/a HTTP/1.1\r\n" + host + b"\r\n",
         b"GET /v1/kv/a?&&timeout=1s& HTTP/1.1\r\n" + host + b"Accept: */*\r\n\r\n",
         b"GET /v1/kv/a#part HTTP/1.1\r\n" + host + b"\r\n",
         b"get /v1/kv/a HTTP/1.1\r\n" + host + b"\r\n",
         b"GET /v1/kv/a HTTP/1.1\r\n" + host + b"Upgrade: h2c, websocket\r\n"
         b"Connection: keep-alive, Upgrade\r\n\r\n",
         b"PUT /v1/kv/a HTTP/1.1\r\n" + host + b"Transfer-Encoding:  Chunked\r\n\r\n"
         b"0003;x=\"y\"\r\nabc\r\nA\r\n0123456789\r\n000\r\nTrailer: t\r\n\r\n",
         b"GET /v1/kv/a HTTP/1.1\r\n" + host + b"Content-Length: 3\r\n\r\nabc",
         b"DELETE /v1/kv/a HTTP/1.1\r\n" + host + b"\r\n",
         b"GET /v1/kv/a HTTP/1.1\r\n" + host + b"\r\n"],
        [(201, b""), (200, b"hello"), (200, b"hello"), (200, b""), (200, b"hello"),
         (200, b"hello"), (405, None), (200, b"hello"), (200, b""), (200, b"abc0123456789"),
         (204, b""), (404, None)])
    puts = [b"PUT /v1/kv/p%d HTTP/1.1\r\n%sContent-Length: 1\r\n\r\n%d" % (i, host, i % 10)
            for i in range(300)]
    gets = [b"GET /v1/kv/p%d HTTP/1.1\r\n%s\r\n" % (i, host) for i in range(300)]
    expect_answers(puts + gets, [(201, b"")] * 300 + [(200, b"%d" % (i % 10)) for i in range(300)])
    connection.close()


class _Kept:
    """A socket whose reader outlives each answer."""

    def __init__(self, reader):
        self.reader = reader

    def makefile(self, _mode):
        return _NeverClosed(self.reader)


class _NeverClosed:
    def __init__(self, reader):
        self.reader = reader

    def __getattr__(self, name):
        return getattr(self.reader, name)

    def close(self):
        pass


WRK_SCRIPT = """
local number = 0
request = function()
  number = number + 1
  local path = "/v1/kv/wrk" .. number % 500
  local put = wrk.format("PUT", path, nil, "value " .. number)
  return put .. wrk.format("GET", path)
end
"""


def test_wrk_gets_an_answer_to_everything(cluster):
    _expect_installed("wrk")
    node = cluster.first(shards=8)
    script = cluster.path("mixed.lua")
    with open(script, "w", encoding="utf-8") as file:
        file.write(WRK_SCRIPT)
    url = f"http://127.0.0.1:{node.http}"
    plain = ("wrk", "-t1", "-c8", "-d2s", "--timeout", "20s")
    for command in ((*plain, url + "/livez"), (*plain, "-s", script, url)):
        told = _run(*command).decode()
        expect("requests in" in told and " 0 requests in" not in told, f"{command}: {told}")
        expect("Non-2xx" not in told and "Socket errors" not in told, f"{command}: {told}")
    expect(node.call("GET", kv("wrk1")).body.startswith(b"value "), "it was written")


def test_hey_gets_an_answer_to_everything(cluster):
    _expect_installed("hey")
    node = cluster.first(shards=8)
    url = f"http://127.0.0.1:{node.http}/v1/kv/hey"
    for command in (("-m", "PUT", "-d", "a value"), (), ("-disable-keepalive",)):
        told = _run("hey", "-n", "600", "-c", "20", *command, url).decode()
        answers = re.findall(r"\[(\d+)\]\t(\d+) responses", told)
        fine = sum(int(count) for status, count in answers if status[0] == "2")
        expect(fine == 600 and "Error" not in told, f"{command}: {told}")


NODE_SCRIPT = """
const url = process.argv[1];
const check = (right, what) => { if (!right) throw new Error(what); };
const bytes = new Uint8Array(100000).map((_, i) => i * 7);
(async () => {
  const key = url + '/v1/kv/' + encodeURIComponent('a/ü');
  const put = await fetch(key, {method: 'PUT', body: bytes});
  check(put.status === 201 && put.headers.get('etag'), 'put ' + put.status);
  const got = await fetch(key);
  const back = new Uint8Array(await got.arrayBuffer());
  check(back.length === bytes.length && back.every((b, i) => b === bytes[i]), 'bytes');
  const all = await Promise.all([...Array(50).keys()].map(
    i => fetch(url + '/v1/kv/n' + i, {method: 'PUT', body: 'v'.repeat(200)})));
  check(all.every(answer => answer.status === 201), 'fifty at a time');
  const page = await (await fetch(url + '/v1/kv?prefix=n')).json();  // asks for gzip by itself
  check(page.items.length === 50 && page.complete, 'a page');
  const body = JSON.stringify({ops: [{op: 'delete', key: 'n0'}]});  // goes as text/plain
  check((await fetch(url + '/v1/batch', {method: 'POST', body})).status === 200, 'a batch');
  const stream = new ReadableStream({start(c) { c.enqueue(bytes); c.enqueue(bytes); c.close(); }});
  const sent = await fetch(url + '/v1/kv/s', {method: 'PUT', body: stream, duplex: 'half'});
  check(sent.status === 201, 'a stream ' + sent.status);
})().catch(error => { console.error(error); process.exitCode = 1; });
"""


def test_fetch_of_node(cluster):
    _expect_installed("node")
    server = cluster.first(shards=8)
    _run("node", "-e", NODE_SCRIPT, f"http://127.0.0.1:{server.http}")
    expect(len(server.call("GET", kv("s")).body) == 200000, "the stream's bytes")
