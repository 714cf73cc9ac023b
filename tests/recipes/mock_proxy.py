"""An HTTP proxy in front of a real node, with which a test chooses the moment of a failure."""
import contextlib
import http.server
import re
import threading


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if self.path != "/v1/sessions" or self.server.sessions is None:
            self.server.handle(self)
        elif self.server.sessions:
            self.relay(self.server.sessions)
        else:
            self.respond(404, b"")

    do_DELETE = do_PUT = do_POST = do_GET

    @property
    def write_id(self):
        """What all attempts of one write have in common."""
        numbered = re.search(r"session=[^&]+&sequence=\d+", self.path)
        return numbered[0] if numbered else self.headers["Idempotency-Key"]

    def forward(self, node):
        return node.call(self.command, self.path, self.body or None, dict(self.headers), 70)

    def respond(self, status, body, etag=None):
        self.send_response(status)
        if etag:
            self.send_header("ETag", etag)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def relay(self, node):
        answer = self.forward(node)
        self.respond(answer.status, answer.body, answer.etag)

    def log_message(self, *_):
        pass


@contextlib.contextmanager
def serving(handler):
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler) as server:
        server.http = server.server_port
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        try:
            yield server
        finally:
            server.shutdown()


@contextlib.contextmanager
def proxy(handle, sessions=None):
    """Calls handle(request) for each request. If that does not respond, the connection closes.

    Requests for a session bypass it if `sessions` is a node to relay them to, or False to refuse.
    """
    with serving(Handler) as server:
        server.handle, server.sessions = handle, sessions
        yield server


def losing_answers(node):
    """Each request reaches the node, but gets first no answer, then 504, and then the real one."""
    attempts = {}

    def handle(request):
        key = request.command, request.path.partition("timeout=")[0], request.body
        attempts[key] = attempt = attempts.get(key, 0) + 1
        answer = request.forward(node)
        if attempt % 3 == 2:
            request.respond(504, b'{"outcome":"unknown"}')
        elif attempt % 3 == 0:
            request.respond(answer.status, answer.body, answer.etag)
    return proxy(handle)


def interrupting(node, part, action):
    """Runs the action just before the first request whose body contains `part`."""
    pending = [action]

    def handle(request):
        if pending and part in request.body:
            pending.pop()()
        request.relay(node)
    return proxy(handle)
