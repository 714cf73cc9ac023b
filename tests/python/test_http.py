"""What proxies may send is read correctly, and a damaged response is never taken for a value."""
import contextlib
import socket
import time

from clients import connect, decree, equal
from mock_proxy import proxy

HEAD = b'HTTP/1.1 200 OK\r\netag: W/"7"\r\n'
CHUNKED = HEAD + b"Transfer-Encoding: chunked\r\n\r\n"
WHOLE = HEAD + b"Content-Length: 5\r\n\r\nvalue"
ITEM = decree.Item(b"k", b"value", 7)


def test_each_framing_whole_and_byte_by_byte(_):
    def handle(request):
        request.connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        request.close_connection = b"close" in response
        for start in range(0, len(response), size):
            time.sleep(0.001)
            request.wfile.write(response[start:start + size])

    with proxy(handle) as server:
        for response in (WHOLE, HEAD + b"Connection: close\r\n\r\nvalue",
                         b"HTTP/1.1 103 Early Hints\r\n\r\n" + WHOLE,
                         CHUNKED + b"2;a=b\r\nva\r\n3\r\nlue\r\n0\r\nTrailer: 1\r\n\r\n"):
            for size in (1, 1000):
                with connect(server) as db:
                    equal([db.get("k"), db.get("k")], [ITEM, ITEM])


def test_a_damaged_response_is_retried(_):
    def handle(request):
        with contextlib.suppress(ConnectionError):
            request.wfile.write(script.pop() if script else WHOLE)

    other = CHUNKED + b"5\r\nwrong\r\n0\r\n\r\n"
    with proxy(handle) as server, connect(server) as db:
        for damaged in (*(other[:size] for size in range(len(other))), WHOLE[:-1], b"SSH-2.0\r\n",
                        b"HTTP/1.1 OK\r\n\r\n", CHUNKED + b"-1\r\nwrong", HEAD + b"x" * 200_000,
                        HEAD + b"Content-Length: -1\r\n\r\nwrong",
                        HEAD + b"Content-Length: 1\r\nContent-Length: 2\r\n\r\nwrong",
                        HEAD + b"Content-Encoding: br\r\n\r\nwrong"):
            script = [damaged]
            equal((db.get("k"), script), (ITEM, []))


def test_bytes_after_a_response_do_not_answer_the_next_request(_):
    def handle(request):
        request.close_connection = False
        request.wfile.write(WHOLE + WHOLE.replace(b"value", b"wrong"))

    with proxy(handle) as server, connect(server) as db:
        equal([db.get("k"), db.get("k")], [ITEM, ITEM])


def test_a_proxy_with_a_path_and_a_password(_):
    def handle(request):
        seen = request.path.partition("?")[0], *map(request.headers.get, ("Authorization", "Host"))
        request.respond(200, " ".join(seen).encode(), '"1"')

    with proxy(handle) as server, decree.Client(f"http://a:b%40@127.0.0.1:{server.http}/v1/") as db:
        equal(db.get("k").text, f"/v1/v1/kv/k Basic YTpiQA== 127.0.0.1:{server.http}")
