"""Every door with its key and without it."""
import hashlib
import http.client
import json
import os
import select
import signal
import socket
import ssl
import subprocess

from certificates import Authority
from credentials import bearer, with_tls, with_tokens
from harness import die_with_parent, expect, http_call, wait_until
from manual_shell import Shell, manual

ROUTES = [("GET", "/v1/kv/k"), ("PUT", "/v1/kv/k"), ("DELETE", "/v1/kv/k"), ("GET", "/v1/kv"),
          ("GET", "/v1/watch"), ("POST", "/v1/batch"), ("GET", "/v1/admin/cluster"),
          ("PATCH", "/v1/admin/settings"), ("GET", "/metrics"), ("GET", "/nowhere")]


def test_a_cluster_whose_doors_all_have_tls(cluster):
    with_tls(cluster, 3)
    cluster.wait_healthy()
    large = os.urandom(1 << 20)
    first, _, third = cluster.nodes
    expect(first.call("PUT", "/v1/kv/large", large).status == 201, "a large value is written")
    expect(third.call("GET", "/v1/kv/large").body == large, "and read through another node")
    put = cluster.cli("put", "k", "v")
    expect(put.returncode == 0, f"decree put: {put}")
    expect(cluster.cli("get", "k").stdout == b"v", "decree get")
    backup = cluster.cli("backup", cluster.path("backup"))
    expect(backup.returncode == 0, f"decree backup: {backup}")
    first.kill()
    wait_until("two nodes serve on", lambda: cluster.cli("put", "k", "w").returncode == 0, 20)
    first.start()
    cluster.wait_healthy()
    cluster.expect_equal_replicas()


def test_tls_doors_without_the_key(cluster):
    ca = with_tls(cluster)
    node = cluster.nodes[0]
    for method, target in ROUTES:
        answer = http_call(node.http, method, target, b"{}", tls=ca.context())
        expect(answer.status == 401, f"{method} {target} without a certificate: {answer}")
        expect(answer.json()["code"] == "unauthorized", f"{answer}")
    for target in ("/livez", "/readyz"):
        expect(http_call(node.http, "GET", target, tls=ca.context()).status == 200, target)
    other = Authority(cluster.path("other"))
    other.issue_to_client("client")
    foreign = other.context("client")
    foreign.load_verify_locations(ca.cert)
    try:
        answer = http_call(node.http, "GET", "/livez", tls=foreign)
        expect(False, f"a certificate of another CA was taken: {answer}")
    except OSError:
        pass
    decree = [cluster.program("decree"), "--endpoints", f"127.0.0.1:{node.rpc}", "get", "k"]
    for flags in ([], ["--tls-ca", ca.cert], ["--tls-ca", other.cert], other.flags("client")):
        done = subprocess.run(decree + flags, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.PIPE, timeout=30, check=False)
        expect(done.returncode not in (0, 3), f"decree {flags}: {done}")
    expect(node.call("GET", "/v1/kv/k").status == 404, "with the key all is well")


def test_whoever_has_no_certificate_of_a_node_does_not_join(cluster):
    ca = with_tls(cluster)
    first = cluster.nodes[0]
    flags = ["--join", f"127.0.0.1:{first.rpc}"]
    for more in ([], ca.flags("client")):
        stranger = cluster.new_node(*flags, *more)
        stranger.spawn()
        wait_until("it is told why", lambda: "certificate" in first.log(20000) or
                   "TLS handshake failed with" in first.log(20000) or
                   "certificate" in stranger.log(20000), 20)
        stranger.kill()
    nodes = first.get_json("/v1/admin/nodes")["nodes"]
    expect(len(nodes) == 1, f"nobody joined: {nodes}")


def test_plain_text_at_a_tls_port_ends_well(cluster):
    with_tls(cluster)
    node = cluster.nodes[0]
    for port in (node.http, node.rpc):
        with socket.create_connection(("127.0.0.1", port), timeout=10) as plain:
            plain.sendall(b"GET /livez HTTP/1.1\r\nHost: x\r\n\r\n")
            plain.shutdown(socket.SHUT_WR)
            while plain.recv(4096):  # an alert, then the end; a reset would raise
                pass
    expect(node.call("GET", "/livez").status == 200, "and others are served")


def test_the_last_answer_of_a_connection_ends_with_a_farewell(cluster):
    """Without one, a client could not tell a whole answer from one that was cut off."""
    with_tls(cluster)
    node = cluster.nodes[0]
    with socket.create_connection(("127.0.0.1", node.http), timeout=10) as plain:
        with cluster.tls.wrap_socket(plain, server_hostname="127.0.0.1",
                                     suppress_ragged_eofs=False) as wrapped:
            wrapped.sendall(b"GET /livez HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n")
            answer = b""
            while piece := wrapped.recv(4096):
                answer += piece
    expect(answer.endswith(b"ok\n"), f"{answer}")


def test_certificates_are_read_again(cluster):
    ca = with_tls(cluster)
    node = cluster.nodes[0]

    def serial():
        with socket.create_connection(("127.0.0.1", node.http), timeout=10) as plain:
            with cluster.tls.wrap_socket(plain, server_hostname="127.0.0.1") as wrapped:
                return wrapped.getpeercert()["serialNumber"]

    standing = http.client.HTTPSConnection("127.0.0.1", node.http, context=cluster.tls, timeout=10)
    standing.request("PUT", "/v1/kv/k", body=b"v")
    expect(standing.getresponse().read() == b"", "a connection")
    before = serial()
    ca.issue("node1")
    expect(serial() == before, "nothing changes before the signal")
    os.kill(node.process.pid, signal.SIGHUP)
    wait_until("new connections see the new certificate", lambda: serial() != before, 10)
    standing.request("GET", "/v1/kv/k")
    expect(standing.getresponse().read() == b"v", "the connection that stood stays")
    standing.close()

    renewed = serial()
    with open(ca.path("node1.crt"), "w", encoding="utf-8") as f:
        f.write("no certificate")
    os.kill(node.process.pid, signal.SIGHUP)
    wait_until("the log says what is wrong", lambda: "keeping the previous" in node.log(), 10)
    expect(serial() == renewed, "the one from before still serves")

    ca.issue("node1")
    subprocess.run(["openssl", "genpkey", "-algorithm", "ed25519", "-out", ca.path("node1.key")],
                   check=True, timeout=30)
    os.kill(node.process.pid, signal.SIGHUP)
    wait_until("a key of another kind is refused", lambda: "the private key" in node.log(), 10)
    expect(serial() == renewed, "and the one from before serves on")


def test_a_renewal_does_not_cut_a_stop_short(cluster):
    node, *others = cluster.of(3, 4)
    for other in others:  # nobody takes over: the stop takes its time
        other.process.send_signal(signal.SIGSTOP)
    node.process.send_signal(signal.SIGTERM)
    wait_until("it ends", lambda: node.process.send_signal(signal.SIGHUP) or not node.alive(), 60,
               every=0.01)
    expect(node.ended() == 0, f"in good order: {node.log()}")


def test_tenants_have_idempotency_keys_of_their_own(cluster):
    def token(name):
        return subprocess.run(
            [cluster.program("decree"), "token", "new", name, "--role", "write", "--prefix", name,
             "--auth-file", cluster.path("tokens")], stdin=subprocess.DEVNULL, check=True,
            capture_output=True, text=True, timeout=20).stdout.strip()
    tokens = {name: token(name) for name in "ab"}
    node = cluster.new_node("--shards", "2", "--auth-file", cluster.path("tokens")).start()
    for key, status in (("a1", 200), ("b1", 200), ("a2", 422)):
        answer = node.call("POST", "/v1/batch", json.dumps({"ops": [{"op": "delete", "key": key}]}),
                           {"Authorization": f"Bearer {tokens[key[0]]}", "Idempotency-Key": "1"})
        expect(answer.status == status, f"{key}: {answer}")


def test_an_open_address_with_tls_needs_no_insecure(cluster):
    ca = Authority(cluster.path("ca"))
    ca.issue("node")
    ca.issue_to_client("client")
    cluster.tls = ca.context("client")

    def start(*flags):
        node = cluster.new_node()
        node.command = lambda: [
            cluster.program("decreed"), "--data", node.folder, "--listen", "0.0.0.0:0",
            "--http", "0.0.0.0:0", "--advertise", "127.0.0.1:0", "--advertise-http",
            "127.0.0.1:0", "--ports-file", node.ports_path, *flags]
        return node

    half = start("--tls-cert", ca.path("node.crt"), "--tls-key", ca.path("node.key"))
    half.spawn()
    expect(half.ended() == 2, "encrypted alone is not enough: everybody could come in")
    expect("--auth-file" in half.log(), f"and the error says what is missing: {half.log()}")
    protected = start(*ca.flags("node"))
    protected.needs_init = True
    expect(protected.start().call("GET", "/readyz").status == 200, "protected")


def test_https_for_curl_and_browsers_that_have_no_certificate(cluster):
    """Without --tls-ca, on loopback: encrypted, and nobody is asked who he is."""
    ca = Authority(cluster.path("ca"))
    ca.issue("node")
    node = cluster.first(8, "--tls-cert", ca.path("node.crt"), "--tls-key", ca.path("node.key"))
    done = subprocess.run(["curl", "-sS", "--fail", "--cacert", ca.cert, "-X", "PUT", "-d", "v",
                           f"https://localhost:{node.http}/v1/kv/k"], check=False, timeout=20,
                          stdout=subprocess.PIPE, stderr=subprocess.PIPE)
    expect(done.returncode == 0, f"curl: {done}")
    old = ca.context()
    old.minimum_version = ssl.TLSVersion.TLSv1
    old.maximum_version = ssl.TLSVersion.TLSv1_1
    try:
        http_call(node.http, "GET", "/livez", tls=old)
        expect(False, "TLS 1.1 was taken")
    except OSError:
        pass


def test_the_recipe(cluster):
    """The commands of docs/security.md."""
    shell = Shell(cluster)
    try:
        outputs = shell.follow(manual("security"))
        expect(len(shell.background) == 3, "three nodes were started")
        got = shell.run(next(line for line in outputs if "get app/greeting" in line))
        expect(got == "hello", f"{outputs}")
        nodes = shell.run("DECREE_TLS_CA=ca.crt DECREE_TOKEN_FILE=ops.token build/decree node list")
        expect(sum("127.0.0.1" in row for row in nodes.splitlines()) == 3, nodes)
    finally:
        shell.end()


def test_tokens_at_the_http_door(cluster):
    tokens = with_tokens(cluster)
    node = cluster.nodes[0]
    for method, target in ROUTES:
        for headers in ({}, bearer("guess"), {"Authorization": "Basic Zm9vOmJhcg=="}):
            answer = node.call(method, target, b"{}", headers)
            expect(answer.status in (401, 429), f"{method} {target} {headers}: {answer}")
    expect(node.call("GET", "/livez").status == 200, "/livez stays open")
    answer = node.call("GET", "/v1/kv/k", headers=bearer("guess"))
    expect(answer.status == 429 and "Retry-After" in answer.headers, f"too many: {answer}")

    def status(name, method, target, body=b"{}"):
        return node.call(method, target, body, bearer(tokens[name])).status

    expect(status("writer", "PUT", "/v1/kv/other") == 201, "a writer writes")
    expect(status("app", "PUT", "/v1/kv/app%2F1") == 201, "one with a prefix, below it")
    expect(status("app", "PUT", "/v1/kv/other") == 403, "and not elsewhere")
    expect(status("reader", "PUT", "/v1/kv/other") == 403, "a reader does not write")
    expect(status("writer", "PATCH", "/v1/admin/settings") == 403, "a writer sets nothing")
    expect(status("boss", "PATCH", "/v1/admin/settings") == 200, "an admin does")
    page = node.call("GET", "/v1/kv", headers=bearer(tokens["app"])).json()
    expect([item["key"] for item in page["items"]] == ["app/1"], f"all that it sees: {page}")
    log = node.log(1 << 20)
    expect(not any(token in log for token in tokens.values()), "no token is in the log")


def test_tokens_at_the_native_door(cluster):
    tokens = with_tokens(cluster)
    refused = cluster.cli("get", "k").stderr
    expect(b"error: unauthorized" in refused and b"--token-file" in refused,
           f"without a token nothing is read, and it says what is missing: {refused}")

    def run(name, *arguments):
        cluster.cli_flags = ["--token-file", cluster.path(name + ".token")]
        return cluster.cli(*arguments)

    expect(run("app", "put", "app/1", "v").returncode == 0, "one with a prefix, below it")
    expect(b"unauthorized" in run("app", "put", "other", "v").stderr, "and not elsewhere")
    expect(run("writer", "put", "other", "v").returncode == 0, "a writer writes")
    expect(run("app", "scan").stdout == b"app/1\tv\n", "all that it sees")
    expect(run("reader", "get", "other").stdout == b"v", "a reader reads")
    expect(b"unauthorized" in run("reader", "put", "other", "v").stderr, "and does not write")
    expect(b"unauthorized" in run("writer", "rebalance", "off").stderr, "a writer sets nothing")
    expect(run("boss", "rebalance", "off").returncode == 0, "an admin does")
    expect(run("reader", "backup", cluster.path("backup")).returncode == 0, "a reader saves")
    refused = run("app", "backup", cluster.path("partial")).stderr
    expect(b"unauthorized" in refused and b"no reachable leader" not in refused,
           f"a token with a prefix is refused at once: {refused}")
    cluster.cli_flags = []
    done = subprocess.run(
        [cluster.program("decree"), "--endpoints", f"127.0.0.1:{cluster.nodes[0].rpc}", "get",
         "other"], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, timeout=30, check=False,
        env={**os.environ, "DECREE_TOKEN": tokens["reader"]})
    expect(done.stdout == b"v", f"a token from the environment: {done}")


def test_a_debug_bundle_behind_tls_and_tokens(cluster):
    """One connection is enough, with a name and a token: what it is told of, it need not reach."""
    ca = Authority(cluster.path("ca"))
    done = subprocess.run([cluster.program("decree"), "token", "new", "reader", "--role", "read",
                           "--auth-file", cluster.path("tokens")], stdout=subprocess.PIPE,
                          check=True, stdin=subprocess.DEVNULL, timeout=20)
    with open(cluster.path("token"), "wb") as f:
        f.write(done.stdout)
    for number in (1, 2):
        ca.issue(f"node{number}")
        flags = [*ca.flags(f"node{number}"), "--auth-file", cluster.path("tokens")]
        cluster.first(8, *flags) if number == 1 else cluster.join(*flags)
    first, second = cluster.nodes
    with open(ca.path("node2.crt"), "w", encoding="utf-8") as f:
        f.write("no certificate")
    os.kill(second.process.pid, signal.SIGHUP)
    wait_until("an error is there to tell of",
               lambda: "keeping the previous" in second.log(), 10)
    folder = cluster.path("bundle")
    done = subprocess.run(
        [cluster.program("decree"), "--endpoints", f"localhost:{first.rpc}", "--tls-ca", ca.cert,
         "--token-file", cluster.path("token"), "debug", "bundle", folder],
        stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE, timeout=60,
        check=False)
    expect(done.returncode == 0 and not done.stderr, f"nothing is missing: {done}")

    def told(name):
        with open(os.path.join(folder, name), encoding="utf-8") as f:
            return f.read()

    for node in cluster.nodes:
        begin = f"node-{node.id}-"
        expect(f'node="{node.id}"}} 1' in told(begin + "metrics.txt"), "its own metrics")
        expect("ready = true" in told(begin + "state.txt"), "its state")
        expect(f'"{node.folder}"  # flag' in told(begin + "settings.toml"), "its settings")
    expect("node2.crt" in told(f"node-{second.id}-log.txt"), "and its last errors")
    everything = "".join(told(name) for name in os.listdir(folder))
    with open(cluster.path("token"), encoding="utf-8") as f:
        expect(f.read().strip() not in everything, "no token")


def test_a_token_is_taken_back(cluster):
    tokens = with_tokens(cluster)
    node = cluster.nodes[0]
    expect(node.call("GET", "/metrics", headers=bearer(tokens["reader"])).status == 200, "known")
    with open(cluster.path("tokens"), encoding="utf-8") as f:
        lines = [line for line in f if not line.startswith("reader ")]
    with open(cluster.path("tokens"), "w", encoding="utf-8") as f:
        f.writelines(lines)
    os.kill(node.process.pid, signal.SIGHUP)
    wait_until("it is unknown", lambda: node.call(
        "GET", "/metrics", headers=bearer(tokens["reader"])).status == 401, 10)
    expect(node.call("GET", "/metrics", headers=bearer(tokens["boss"])).status == 200, "others")


class _User:
    """Somebody with a token that a decree made, and no certificate."""

    def __init__(self, cluster, ca, name, *flags):
        self.cluster, self.ca, self.name = cluster, ca, name
        self.file = cluster.path(name + ".token")
        expect(self._make(flags) == b"", "nothing else to say")

    def _make(self, flags):
        done = self.cluster.cli("token", "add", self.name, *flags, "--timeout", "20s",
                                node=self.cluster.nodes[0])
        expect(done.returncode == 0, f"token add {self.name}: {done}")
        with open(self.file, "wb") as f:
            f.write(done.stdout)
        self.token = done.stdout.decode().strip()
        self.hash = hashlib.sha256(self.token.encode()).hexdigest()
        return done.stderr

    def renew(self, *flags):
        expect(b"is revoked" in self._make(flags), "it says what that does")

    def status(self, node, method, target, body=b"v"):
        return http_call(node.http, method, target, body, bearer(self.token),
                         tls=self.ca.context()).status

    def command(self, node, *arguments):
        return [self.cluster.program("decree"), "--endpoints", f"127.0.0.1:{node.rpc}", "--tls-ca",
                self.ca.cert, "--token-file", self.file, *arguments]

    def run(self, node, *arguments):
        return subprocess.run(self.command(node, *arguments), stdin=subprocess.DEVNULL,
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE, timeout=30,
                              check=False)


def test_tokens_by_decree(cluster):
    """Nodes that have no file with tokens: one command makes a token known to all of them."""
    ca = with_tls(cluster, 2)
    second = cluster.nodes[1]
    app = _User(cluster, ca, "app", "--role", "write", "--prefix", "app/")
    expect(app.status(second, "PUT", "/v1/kv/app%2F1") == 201, "at once, at the other node")
    expect(app.status(second, "PUT", "/v1/kv/other") == 403, "below its prefix only")
    expect(app.run(second, "get", "app/1").stdout == b"v", "at its native door, too")
    expect(b"unauthorized" in app.run(second, "put", "other", "v").stderr, "with the prefix")
    for target in ("/v1/kv/app%2F1", "/v1/admin/tokens"):
        bare = http_call(second.http, "GET", target, tls=ca.context())
        expect(bare.status == 401, f"{target} without a token: {bare}")
    guess = http_call(second.http, "GET", "/v1/kv/app%2F1", headers=bearer("guess"),
                      tls=ca.context())
    expect(guess.status == 401, f"with a guess: {guess}")

    boss = _User(cluster, ca, "boss", "--role", "admin")
    listed = boss.run(second, "-o", "plain", "token", "list")
    expect(listed.stdout == b"app\twrite\tapp/\nboss\tadmin\t-\n", f"the list: {listed}")
    expect(app.status(second, "GET", "/v1/admin/tokens") == 403, "which is for admins")
    log = cluster.cli("-o", "json", "log").stdout.decode()
    expect("app has the role write" in log, f"the decree log says who may what: {log}")
    told = log + "".join(node.log(1 << 20) for node in cluster.nodes)
    for secret in (app.token, app.hash, boss.token, boss.hash):
        expect(secret not in told, "neither tokens nor hashes are in any log")


def test_a_token_by_decree_is_taken_back(cluster):
    ca = with_tls(cluster, 2)
    second = cluster.nodes[1]
    app = _User(cluster, ca, "app", "--role", "write")
    old = app.token
    standing = http.client.HTTPSConnection("127.0.0.1", second.http, context=ca.context(),
                                           timeout=10)

    def ask():
        standing.request("GET", "/v1/kv/none", headers=bearer(old))
        answer = standing.getresponse()
        answer.read()
        return answer.status

    expect(ask() == 404, "a connection that stands")
    with subprocess.Popen(app.command(second, "watch"), stdin=subprocess.DEVNULL,
                          stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                          preexec_fn=die_with_parent) as watch:
        wait_until("it sees what is written", lambda: second.call("PUT", "/v1/kv/k", b"v") and
                   select.select([watch.stdout], [], [], 0)[0], 20)
        app.file += ".new"  # The watch would read a new token in its own file.
        app.renew("--role", "write")
        expect(ask() == 401, "the one before counts no more")
        expect(app.status(second, "PUT", "/v1/kv/k") == 200, "the new one does")
        _, error = watch.communicate(timeout=60)
        expect(watch.returncode not in (0, None) and b"unauthorized" in error, f"{error}")
    removed = cluster.cli("token", "remove", "app", "--timeout", "20s")
    expect(removed.returncode == 0, f"token remove: {removed}")
    expect(app.status(second, "GET", "/v1/kv/k") == 401, "nor does that, at any node")
    expect(b"unauthorized" in app.run(second, "get", "k").stderr, "nor at any door")
    again = cluster.cli("token", "remove", "app")
    expect(again.returncode == 3, f"it is gone: {again}")


def test_tokens_by_decree_survive_a_restart(cluster):
    ca = with_tls(cluster, 2)
    first, second = cluster.nodes
    app = _User(cluster, ca, "app", "--role", "read")
    for node in cluster.nodes:
        node.kill()
    second.start()
    expect(app.status(second, "GET", "/metrics") == 200, "a node alone takes what it knew")
    first.start()
    for node in cluster.nodes:
        wait_until("it reads again", lambda n=node: app.status(n, "GET", "/v1/kv/none") == 404, 30)


def test_where_nobody_is_asked_a_token_says_so(cluster):
    node = cluster.first(8)
    made = cluster.cli("token", "add", "app", "--timeout", "20s")
    expect(made.returncode == 0 and b"authentication is disabled" in made.stderr, f"{made}")
    expect(len(made.stdout.strip()) == 64, f"nothing but the token goes into a file: {made}")
    expect(node.call("PUT", "/v1/kv/k", b"v").status == 201, "and the door stays open")
