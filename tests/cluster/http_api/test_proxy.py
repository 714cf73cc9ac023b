"""The HTTP API behind Debian's nginx with only proxy_pass, and the check of the Host header."""
import contextlib
import hashlib
import http.client
import json
import os
import shutil
import subprocess

from harness import die_with_parent, expect, http_call, wait_until

NGINX_CONFIG = """daemon off; master_process off; pid nginx.pid; events {}
http {
  access_log off;
  client_body_temp_path body; proxy_temp_path proxy; fastcgi_temp_path fastcgi;
  uwsgi_temp_path uwsgi; scgi_temp_path scgi;
  server {
    listen 127.0.0.1:%(port)d;
    location / { proxy_pass http://127.0.0.1:%(node)d; }
    location /db/ { proxy_pass http://127.0.0.1:%(node)d/; }
  }
}
"""


@contextlib.contextmanager
def _nginx(cluster, node):
    """Yields the port of an nginx that serves the node at / and at /db/."""
    program = shutil.which("nginx", path=os.environ["PATH"] + ":/usr/sbin")
    expect(program, "nginx is missing: run scripts/install-deps.sh --tests")
    port, folder = cluster.free_port(), cluster.path("nginx")
    os.mkdir(folder)
    with open(os.path.join(folder, "nginx.conf"), "w", encoding="utf-8") as file:
        file.write(NGINX_CONFIG % {"port": port, "node": node.http})

    def is_ready():
        expect(process.poll() is None, "nginx exited")
        with contextlib.suppress(ConnectionError):
            return http_call(port, "GET", "/readyz").status == 200
        return False

    with subprocess.Popen([program, "-p", folder, "-c", "nginx.conf", "-e", "stderr"],
                          preexec_fn=die_with_parent) as process:
        try:
            wait_until("nginx forwards requests", is_ready, 20, every=0.02)
            yield port
        finally:
            process.kill()


@contextlib.contextmanager
def _events(port, target):
    """Yields a function that reads up to the next event of a name, and returns its fields."""
    def next_event(name):
        fields = {}
        for line in response:
            if line.strip():
                field, _, value = line.decode().rstrip("\n").partition(": ")
                fields[field] = value
            elif fields.get("event") == name:
                return fields
            else:
                fields = {}
        return expect(False, f"{target} ended without the event {name}")

    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=20)) as client:
        client.request("GET", target)
        response = client.getresponse()
        expect(response.status == 200, f"{target}: {response.status}")
        yield next_event


def test_streams_and_changes_pass_through_nginx(cluster):
    node = cluster.first(2)
    with _nginx(cluster, node) as port:
        for base in ("", "/db"):
            with _events(port, f"{base}/v1/watch?prefix=fruit/") as next_event:
                put = http_call(port, "PUT", f"{base}/v1/kv/fruit%2F1", b"apple")
                expect(put.status in (200, 201), f"{base}: {put}")
                expect(json.loads(next_event("put")["data"])["key"] == "fruit/1", base)
            with _events(port, f"{base}/v1/admin/events") as next_event:
                expect(json.loads(next_event("cluster")["data"])["shards"] == 2, base)
            page = {"Origin": f"http://127.0.0.1:{port}"}
            dashboard = {**page, "X-Requested-With": "dashboard"}
            for method, route, headers, status in (
                    ("PATCH", "settings", page, 200), ("POST", "plan", dashboard, 200),
                    ("POST", "plan", page, 403),
                    ("POST", "plan", {**dashboard, "Origin": "http://other.example"}, 403)):
                answer = http_call(port, method, f"{base}/v1/admin/{route}?timeout=20s", b"{}",
                                   headers, timeout=30)
                expect(answer.status == status, f"{base} {method} {headers}: {answer}")
            expect(b"X-Requested-With" in http_call(port, "GET", f"{base}/ui/api.js").body,
                   "the dashboard does not send X-Requested-With")


def test_a_watch_resumes_from_the_cursor_parameter(cluster):
    node = cluster.first(2)
    with _events(node.http, "/v1/watch") as next_event:
        node.call("PUT", "/v1/kv/first", b"1")
        cursor = next_event("put")["id"]
    node.call("PUT", "/v1/kv/missed", b"2")
    with _events(node.http, f"/v1/watch?prefix=missed&cursor={cursor}") as next_event:
        expect(json.loads(next_event("put")["data"])["value"] == "2", "the missed change")
    # An EventSource whose first connection met a 503 reconnects with this cursor.
    with _events(node.http, "/v1/watch?cursor=1") as next_event:
        next_event("reset")


def test_allowed_hosts_from_a_configuration_file(cluster):
    with open(cluster.path("decreed.toml"), "w", encoding="utf-8") as file:
        file.write('allowed-hosts = ["kv.example", "*.svc.example"]\n')
    node = cluster.first(1, "--config", cluster.path("decreed.toml"),
                         "--advertise-http", "node1.example:0")
    for host, status in (("other.example", 403), ("kv.example:80", 200), ("a.svc.example", 200),
                         ("node1.example", 200), ("localhost", 200)):
        answer = node.call("GET", "/v1/kv?timeout=9s", headers={"Host": host})
        expect(answer.status == status, f"{host}: {answer}")
    refused = cluster.new_node("--allowed-hosts", "kv.example,http://b")
    refused.spawn()
    expect(refused.ended() == 2 and "'http://b' is not a host name" in refused.log(), refused.log())


def test_dev_refuses_other_host_names(cluster):
    command = [cluster.program("decree"), "-o", "json", "dev", "--nodes", "1", "--shards", "1"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, preexec_fn=die_with_parent,
                          env={**os.environ, "TMPDIR": cluster.folder}) as dev:
        try:
            port = int(json.loads(dev.stdout.readline())["nodes"][0]["http"].split(":")[1])
            for host, status in (("other.example", 403), (f"localhost:{port}", 200)):
                answer = http_call(port, "GET", "/v1/kv?timeout=9s", headers={"Host": host})
                expect(answer.status == status, f"{host}: {answer}")
        finally:
            dev.kill()


def test_a_tokens_prefix_holds_for_keys_with_slashes(cluster):
    with open(cluster.path("tokens"), "w", encoding="utf-8") as file:
        file.write(f"app write,prefix=app/ sha256:{hashlib.sha256(b'secret').hexdigest()}\n")
    node = cluster.first(1, "--auth-file", cluster.path("tokens"))
    token = {"Authorization": "Bearer secret"}
    for path, status in (("app/1", 201), ("app%2F1", 200), ("app/../b", 201), ("b/../app/1", 403),
                         ("/app/1", 403), ("app", 403), ("../admin/settings", 403)):
        answer = node.call("PUT", f"/v1/kv/{path}?timeout=9s", b"v", token)
        expect(answer.status == status, f"{path}: {answer}")
    keys = [item["key"] for item in node.call("GET", "/v1/kv", headers=token).json()["items"]]
    expect(keys == ["app/../b", "app/1"], f"{keys}")
    expect(node.call("GET", "/v1/kv/../../livez").status == 401, "a key is not an open route")
