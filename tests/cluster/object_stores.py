"""S3 servers on loopback: the real MinIO and Garage, and a mock for faults.

    with Minio(cluster) as s3:                  # or Garage(cluster), or FaultyS3()
        node = cluster.new_node("--backup-to", s3.url("night"))
        node.environment.update(s3.environment)
        with s3.exported():                     # for cluster.cli
            cluster.cli("backups", "list", s3.url("night"))
"""
import base64
import contextlib
import email.utils
import hashlib
import hmac
import http.client
import http.server
import os
import shutil
import socket
import subprocess
import tempfile
import threading
import time
from urllib.parse import parse_qsl, quote, unquote, urlencode
from xml.etree import ElementTree
from xml.sax.saxutils import escape

from certificates import Authority
from harness import Failure, Skipped, die_with_parent, expect, http_call, wait_until

INSTALL = os.path.join(os.path.dirname(os.path.abspath(__file__)),
                       "../../scripts/install-s3-server.sh")
NO_MICROMAMBA = 77
ACCESS_KEY = "AKIDDECREETEST000001"
SECRET_KEY = "s3cr3t/of+the/tests/Zq81xWm4Lk07PbVn52Ty"
BUCKET = "backups"
REGION = "us-east-1"
PAGE_SIZE = 1000
# Each would make a program without keys ask a credential service.
ROLE_VARIABLES = ("AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI",
                  "AWS_CONTAINER_CREDENTIALS_FULL_URI")


def server_program(name):
    """Installs it if necessary. Only outside CI may a test be skipped for its lack."""
    done = subprocess.run([INSTALL, name], stdin=subprocess.DEVNULL, capture_output=True, text=True,
                          timeout=600, check=False)
    if done.returncode == NO_MICROMAMBA and os.environ.get("CI") != "true":
        raise Skipped(done.stderr.strip())
    expect(done.returncode == 0, f"cannot install {name}: {done.stderr}")
    return done.stdout.strip()


class S3Server:
    """What a user of any server needs. Object names are whole keys, such as "night/index/1"."""

    access_key, secret_key = ACCESS_KEY, SECRET_KEY

    def __init__(self, port):
        self.port = port
        self.scheme = "http"
        # Empty values keep the settings of the tests' user out.
        self.environment = {"AWS_ACCESS_KEY_ID": self.access_key,
                            "AWS_SECRET_ACCESS_KEY": self.secret_key,
                            "AWS_SESSION_TOKEN": "", "AWS_REGION": REGION, "AWS_PROFILE": "",
                            "AWS_CA_BUNDLE": "", "AWS_SHARED_CREDENTIALS_FILE": os.devnull,
                            **dict.fromkeys(ROLE_VARIABLES, "")}

    def url(self, path="store", bucket=BUCKET, **parameters):
        """A location. `parameters` are further ones, such as key_file."""
        parameters = {"endpoint": f"{self.scheme}://127.0.0.1:{self.port}", **parameters}
        return f"s3://{bucket}/{quote(path)}?{urlencode(parameters, safe=':/', quote_via=quote)}"

    @contextlib.contextmanager
    def exported(self, **changes):
        """Gives the credentials to the programs that start meanwhile."""
        before = dict(os.environ)
        os.environ.update({**self.environment, **changes})
        try:
            yield self
        finally:
            os.environ.clear()
            os.environ.update(before)


class RealS3(S3Server):
    """It starts with one empty bucket. Its port and data stay the same over restarts."""

    def __init__(self, cluster, name):
        super().__init__(cluster.free_port())
        self.name = name
        self.program = server_program(name)
        self.folder = tempfile.mkdtemp(prefix=f"{name}-", dir=cluster.folder)
        self.process = None
        self.tls = None

    def __enter__(self):
        try:
            self.start()
            self.make_bucket(BUCKET)
        except BaseException:
            self.stop()
            raise
        return self

    def __exit__(self, *_):
        self.stop()

    def _run(self, arguments, environment):
        with open(self._path("log"), "ab") as log:
            self.process = subprocess.Popen(
                [self.program, *arguments], stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                env={"PATH": os.defpath, "HOME": self.folder, **environment},
                preexec_fn=die_with_parent)
        wait_until(f"{self.name} serves requests", self._is_ready, 120,
                   retry_on=(OSError, http.client.HTTPException))

    def stop(self):
        if self.process:
            self.process.kill()
            self.process.wait()

    def put(self, name, data):
        self._succeed("PUT", f"/{BUCKET}/{name}", body=data)

    def get(self, name):
        return self._succeed("GET", f"/{BUCKET}/{name}")

    def delete(self, name):
        self._succeed("DELETE", f"/{BUCKET}/{name}")

    def list(self, prefix=""):
        """The size of each object by its name."""
        sizes, query = {}, {"list-type": "2", "prefix": prefix}
        while True:
            page = ElementTree.fromstring(self._succeed("GET", f"/{BUCKET}", query))
            for entry in page.findall("{*}Contents"):
                sizes[entry.findtext("{*}Key")] = int(entry.findtext("{*}Size"))
            if page.findtext("{*}IsTruncated") != "true":
                return sizes
            query["continuation-token"] = page.findtext("{*}NextContinuationToken")

    def _path(self, name):
        return os.path.join(self.folder, name)

    def _is_ready(self):
        if self.process.poll() is not None:
            with open(self._path("log"), encoding="utf-8", errors="replace") as log:
                raise Failure(f"{self.name} has ended: {log.read()}")
        return self._serves()

    def _succeed(self, method, path, query=None, body=b"", unsigned=None):
        answer = self._call(method, path, query, body, unsigned)
        expect(answer.status in (200, 204), f"{self.name}: {method} {path}: {answer}")
        return answer.body

    def _call(self, method, path, query=None, body=b"", unsigned=None):
        path, query = quote(path), urlencode(sorted((query or {}).items()), quote_via=quote)
        now = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
        headers = {"host": f"127.0.0.1:{self.port}",
                   "x-amz-content-sha256": hashlib.sha256(body).hexdigest(), "x-amz-date": now}
        names = ";".join(headers)
        canonical = "\n".join([method, path, query, *(f"{k}:{v}" for k, v in headers.items()), "",
                               names, headers["x-amz-content-sha256"]])
        scope = f"{now[:8]}/{REGION}/s3/aws4_request"
        to_sign = f"AWS4-HMAC-SHA256\n{now}\n{scope}\n"
        to_sign += hashlib.sha256(canonical.encode()).hexdigest()
        signature = f"AWS4{self.secret_key}".encode()
        for part in (*scope.split("/"), to_sign):
            signature = hmac.digest(signature, part.encode(), "sha256")
        headers["authorization"] = (f"AWS4-HMAC-SHA256 Credential={self.access_key}/{scope}, "
                                    f"SignedHeaders={names}, Signature={signature.hex()}")
        return http_call(self.port, method, f"{path}?{query}" if query else path, body,
                         {**headers, **(unsigned or {})}, timeout=60, tls=self.tls)


class Minio(RealS3):
    def __init__(self, cluster, tls=False):
        super().__init__(cluster, "minio")
        self.data = self._path("data")
        os.mkdir(self._path("certs"))
        if tls:
            authority = Authority(self._path("ca"))
            authority.issue("minio", usage="serverAuth", names="IP:127.0.0.1")
            shutil.copy(authority.path("minio.crt"), self._path("certs/public.crt"))
            shutil.copy(authority.path("minio.key"), self._path("certs/private.key"))
            self.scheme, self.tls = "https", authority.context()
            self.environment["AWS_CA_BUNDLE"] = authority.cert

    def start(self):
        self._run(["server", "--quiet", "--address", f"127.0.0.1:{self.port}",
                   "--certs-dir", self._path("certs"), self.data],
                  {"MINIO_UPDATE": "off", "MINIO_BROWSER": "off", "MINIO_ROOT_USER": ACCESS_KEY,
                   "MINIO_ROOT_PASSWORD": SECRET_KEY})

    def make_bucket(self, bucket):
        self._succeed("PUT", f"/{bucket}")

    def put(self, name, data, age_s=0):
        """MinIO takes an object's time from a header that its replication uses."""
        stored = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() - age_s))
        self._succeed("PUT", f"/{BUCKET}/{name}", body=data,
                      unsigned={"x-minio-source-mtime": stored} if age_s else None)

    def _serves(self):
        return self._call("GET", "/").status == 200


class Garage(RealS3):
    """One node without peers. It also serves each bucket under the host name BUCKET.`domain`."""

    access_key, secret_key = "GK" + "0d" * 12, "5e" * 32  # it accepts only this form
    domain = "garage.test"

    def __init__(self, cluster):
        super().__init__(cluster, "garage")
        rpc = f"127.0.0.1:{cluster.free_port()}"
        with open(self._path("garage.toml"), "w", encoding="utf-8") as config:
            config.write(f"""
                metadata_dir = "{self._path('metadata')}"
                data_dir = "{self._path('data')}"
                db_engine = "sqlite"
                replication_factor = 1
                rpc_bind_addr = "{rpc}"
                rpc_public_addr = "{rpc}"
                rpc_secret = "{os.urandom(32).hex()}"
                [s3_api]
                api_bind_addr = "127.0.0.1:{self.port}"
                s3_region = "{REGION}"
                root_domain = ".{self.domain}"
                """)

    def start(self):
        self._run(["--config", self._path("garage.toml"), "server"], {"RUST_LOG": "warn"})

    def make_bucket(self, bucket):
        """Only once, because it also sets up the node and the key."""
        node = self._command("node", "id", "--quiet").partition("@")[0]
        self._command("layout", "assign", "--zone", "test", "--capacity", "1G", node)
        self._command("layout", "apply", "--version", "1")
        self._command("key", "import", "--yes", self.access_key, self.secret_key)
        self._command("bucket", "create", bucket)
        self._command("bucket", "allow", "--read", "--write", "--key", self.access_key, bucket)

    def _serves(self):
        self._call("GET", "/")  # it raises an error while the port is closed
        return self._try("status").returncode == 0

    def _try(self, *arguments):
        return subprocess.run([self.program, "--config", self._path("garage.toml"), *arguments],
                              stdin=subprocess.DEVNULL, capture_output=True, text=True, env={},
                              timeout=60, check=False)

    def _command(self, *arguments):
        done = self._try(*arguments)
        expect(done.returncode == 0, f"garage {arguments}: {done.stderr}")
        return done.stdout


class FaultyS3(S3Server):
    """One bucket in memory. It checks no signature. Set `fault` at any time:

    "hang"         reads requests, and answers none until the fault or `affects` changes
    "refuse"       closes each connection without an answer
    "busy"         answers 503
    "deny"         answers 403, and quotes the credentials
    "full"         answers writes with 507
    "drop_writes"  confirms writes, and stores nothing
    "corrupt"      flips one bit of each read

    It affects the requests for which `affects(method, name)` is true. `skew_s` moves its clock.
    With `object_lock`, it refuses a write without the right Content-MD5.
    """

    def __init__(self):
        self._server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), _FaultyHandler)
        self._server.store = self
        super().__init__(self._server.server_address[1])
        self.fault = None
        self.affects = lambda method, name: True
        self.skew_s = 0
        self.object_lock = False
        self.requests = []  # (method, name); a list has its prefix as its name, and "LIST"
        self.hanging = 0  # how many requests have begun to hang
        self.objects = {}  # name -> (bytes, seconds since 1970)
        self.lock = threading.Lock()

    def __enter__(self):
        threading.Thread(target=self._server.serve_forever, args=(0.05,), daemon=True).start()
        return self

    def __exit__(self, *_):
        self.fault = "refuse"
        self._server.shutdown()
        self._server.server_close()

    def now(self):
        return time.time() + self.skew_s

    def put(self, name, data):
        with self.lock:
            self.objects[name] = (data, self.now())

    def get(self, name):
        return self.objects[name][0]

    def delete(self, name):
        with self.lock:
            self.objects.pop(name, None)

    def list(self, prefix=""):
        with self.lock:
            return {name: len(data) for name, (data, _) in sorted(self.objects.items())
                    if name.startswith(prefix)}

    def age(self, seconds):
        """Makes all objects look stored so much earlier."""
        with self.lock:
            self.objects = {name: (data, stored - seconds)
                            for name, (data, stored) in self.objects.items()}


class _FaultyHandler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def handle(self):
        with contextlib.suppress(ConnectionError):
            super().handle()

    def serve(self):
        store = self.server.store
        size = int(self.headers.get("Content-Length", 0))
        body = self.rfile.read(size)
        path, _, query = self.path.partition("?")
        bucket, _, name = unquote(path[1:]).partition("/")
        query = dict(parse_qsl(query))
        method, name = (self.command, name) if name else ("LIST", query.get("prefix", ""))
        store.requests.append((method, name))
        if store.fault == "hang" and store.affects(method, name):
            with store.lock:
                store.hanging += 1
            while store.fault == "hang" and store.affects(method, name):
                time.sleep(0.02)
        fault = store.fault if store.affects(method, name) else None
        if fault == "refuse" or len(body) < size:
            self.close_connection = True
            with contextlib.suppress(OSError):
                self.connection.shutdown(socket.SHUT_RDWR)
        elif fault == "busy":
            self._refuse(503, "SlowDown", "Please reduce your request rate.")
        elif fault == "deny":
            self._refuse(403, "AccessDenied", f"{ACCESS_KEY} with {SECRET_KEY} is not allowed.")
        elif fault == "full" and method == "PUT":
            self._refuse(507, "XMinioStorageFull", "The storage is full.")
        elif bucket != BUCKET:
            self._refuse(404, "NoSuchBucket", "The specified bucket does not exist.")
        elif method == "LIST":
            self._list(name, query)
        elif method == "GET":
            self._read(name, fault == "corrupt")
        elif method == "PUT" and store.object_lock and not self._has_md5_of(body):
            self._refuse(400, "InvalidRequest", "Content-MD5 is required with Object Lock.")
        elif method == "PUT":
            if fault != "drop_writes":
                store.put(name, body)
            self._answer(200)
        else:
            store.delete(name)
            self._answer(204)

    do_GET = do_PUT = do_DELETE = serve

    def _has_md5_of(self, body):
        return base64.b64decode(self.headers.get("Content-MD5", "")) == hashlib.md5(body).digest()

    def _list(self, prefix, query):
        store, after = self.server.store, query.get("continuation-token", "")
        with store.lock:
            found = sorted(item for item in store.objects.items()
                           if item[0].startswith(prefix) and item[0] > after)
        page = found[:int(query.get("max-keys", PAGE_SIZE))]
        xml = f"<IsTruncated>{str(len(page) < len(found)).lower()}</IsTruncated>"
        if len(page) < len(found):
            xml += f"<NextContinuationToken>{escape(page[-1][0])}</NextContinuationToken>"
        for name, (data, stored) in page:
            modified = time.strftime("%Y-%m-%dT%H:%M:%S.000Z", time.gmtime(stored))
            xml += (f"<Contents><Key>{escape(name)}</Key><Size>{len(data)}</Size>"
                    f"<LastModified>{modified}</LastModified></Contents>")
        self._answer(200, f"<ListBucketResult>{xml}</ListBucketResult>".encode())

    def _read(self, name, corrupt):
        data, _ = self.server.store.objects.get(name, (None, 0))
        first, last = map(int, self.headers["Range"].removeprefix("bytes=").split("-"))
        if data is None:
            self._refuse(404, "NoSuchKey", "The specified key does not exist.")
        elif first >= len(data):
            self._refuse(416, "InvalidRange", "The requested range is not satisfiable.")
        else:
            part = bytearray(data[first:last + 1])
            part[len(part) // 2] ^= corrupt
            self._answer(206, part, f"bytes {first}-{first + len(part) - 1}/{len(data)}")

    def _refuse(self, status, code, message):
        self._answer(status,
                     f"<Error><Code>{code}</Code><Message>{message}</Message></Error>".encode())

    def _answer(self, status, body=b"", content_range=None):
        self.send_response_only(status)
        self.send_header("Date", email.utils.formatdate(self.server.store.now(), usegmt=True))
        self.send_header("Content-Length", str(len(body)))
        if content_range:
            self.send_header("Content-Range", content_range)
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass
