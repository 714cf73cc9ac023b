"""What hosted S3 services do, through the real commands and against mocks on loopback."""
import contextlib
import http.server
import json
import threading
import time

from backups import filled_cluster, records_in, take_backup
from harness import expect
from object_stores import ACCESS_KEY, SECRET_KEY, FaultyS3

OUTAGE_S = 3  # longer than the retries at first contact


@contextlib.contextmanager
def container_agent(token):
    """Yields the URL of a service that gives credentials to whoever sends the token."""
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            allowed = self.headers["Authorization"] == token
            self.send_response_only(200 if allowed else 403)
            self.end_headers()
            answer = {"AccessKeyId": ACCESS_KEY, "SecretAccessKey": SECRET_KEY, "Token": "t",
                      "Expiration": "2099-01-01T00:00:00Z"}
            self.wfile.write(json.dumps(answer if allowed else "unknown token").encode())

    with http.server.HTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_address[1]}/v1/credentials"
        finally:
            server.shutdown()


def test_an_upload_outlasts_an_outage(cluster):
    cluster.first(1)
    filled_cluster(cluster, {"k": "v"})
    refused = []

    def is_down(method, name):
        """From the first write of an index on."""
        now = time.monotonic()
        down = now < refused[0] + OUTAGE_S if refused else method == "PUT" and "/index/" in name
        if down:
            refused.append(now)
        return down

    with FaultyS3() as s3, s3.exported():
        s3.affects, s3.fault = is_down, "refuse"
        take_backup(cluster, s3.url())
        packs = [name for method, name in s3.requests if method == "PUT" and "/packs/" in name]
        expect(refused and sorted(packs) == list(s3.list("store/packs/")), f"{s3.requests}")


def test_a_bucket_with_object_lock_takes_backups(cluster):
    cluster.first(1)
    filled_cluster(cluster, records_in(100, 16384))  # for a large pack beside the small index
    with FaultyS3() as s3, s3.exported():
        s3.object_lock = True
        take_backup(cluster, s3.url())
        expect(s3.list("store/index/"), "no backup is stored")


def test_a_containers_role_replaces_keys(cluster):
    cluster.first(1)
    with FaultyS3() as s3, container_agent("right") as agent:
        role = {"AWS_ACCESS_KEY_ID": "", "AWS_SECRET_ACCESS_KEY": "",
                "AWS_CONTAINER_CREDENTIALS_FULL_URI": agent,
                "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": ""}
        with s3.exported(**role, AWS_CONTAINER_AUTHORIZATION_TOKEN="wrong"):
            done = cluster.cli("backup", s3.url())
        expect(done.returncode == 1 and b"container's role" in done.stderr, f"{done}")
        expect(not s3.requests, f"requests without credentials: {s3.requests}")
        with s3.exported(**role, AWS_CONTAINER_AUTHORIZATION_TOKEN="right"):
            take_backup(cluster, s3.url())
