"""Strict readiness, a node's own certificate, and file ownership."""
import os
import re
import shutil
import signal
import subprocess
import time

from certificates import Authority
from credentials import with_tls
from harness import Skipped, expect, wait_until


def _strict(node):
    return node.call("GET", "/readyz?strict=true").status


def test_strict_readiness_guards_a_rollout(cluster):
    first, _, third = nodes = cluster.of(3, 2)
    first.set(rebalance="off", repair="off")
    wait_until("all are ready", lambda: all(_strict(node) == 200 for node in nodes), 30)
    third.kill()
    expect(_strict(first) == 503, "a voter is down")
    for target in ("/readyz", "/readyz?strict=false"):
        expect(first.call("GET", target).status == 200, f"{target} is unaffected")
    expect(first.call("PUT", "/v1/kv/k?timeout=20s", b"v").status == 201, "a put")
    third.start()
    wait_until("it has caught up", lambda: _strict(third) == 200, 30)
    third.kill()
    shutil.rmtree(third.folder)
    third.start()
    expect(third.call("GET", "/readyz").status == 200 and _strict(third) == 503,
           "a node that lost its data does not have its predecessor's replicas")


def _sign_again(path, key, issuer, days):
    """The same subject, key and extensions, with another issuer or lifetime."""
    request = subprocess.run(
        ["openssl", "x509", "-x509toreq", "-in", path, "-key", key, "-copy_extensions", "copy",
         "-ext", "basicConstraints,extendedKeyUsage,subjectAltName"],
        check=True, capture_output=True, timeout=30).stdout
    subprocess.run(
        ["openssl", "x509", "-req", "-CA", issuer.cert, "-CAkey", issuer.key, "-days", str(days),
         "-copy_extensions", "copy", "-out", path],
        input=request, check=True, capture_output=True, timeout=30)


def _expire(ca, name):
    _sign_again(ca.path(f"{name}.crt"), ca.path(f"{name}.key"), ca, -1)


def test_a_reload_keeps_the_certificate_if_the_new_one_is_unusable(cluster):
    ca = with_tls(cluster)
    [node] = cluster.nodes
    for spoil, reason in ((lambda: _expire(ca, "node1"), "has expired"),
                          (lambda: ca.issue("node1", names="DNS:other"), "host 127.0.0.1"),
                          (lambda: ca.issue("node1", usage="serverAuth"), "clientAuth")):
        spoil()
        os.kill(node.process.pid, signal.SIGHUP)
        wait_until(f"the reload fails: {reason}", lambda reason=reason: re.search(
            f"keeping the previous.*{reason}", node.log()), 10)
        expect(node.call("GET", "/livez").status == 200, "the old certificate still serves")


def test_a_start_warns_of_an_unusable_certificate(cluster):
    ca = Authority(cluster.path("ca"))
    ca.issue("node", names="DNS:other")
    _expire(ca, "node")
    log = cluster.first(1, *ca.flags("node")).log(1 << 20)
    for reason in ("has expired", "advertised host 127.0.0.1"):
        expect(re.search(f"level=warn.*node.crt.*{reason}", log), f"no warning: {reason}")


def test_an_intermediate_ca_is_a_trust_anchor_and_its_expiry_counts(cluster):
    root, ca = Authority(cluster.path("root")), Authority(cluster.path("ca"), "intermediate")
    _sign_again(ca.cert, ca.key, root, 1)
    ca.issue("node")  # for two days
    first = cluster.first(1, *ca.flags("node"))
    cluster.join(*ca.flags("node"))
    cluster.tls = ca.context("node")
    cluster.tls.load_verify_locations(root.cert)
    page = first.call("GET", "/metrics").body.decode()
    expiry = re.search(r"(?m)^decree_tls_certificate_expiry_timestamp_seconds (\d+)", page)[1]
    expect(int(expiry) <= time.time() + 86400, "the metric has the expiry of the CA")
    root.issue("outsider")
    done = cluster.cli("--tls-ca", ca.cert, *root.flags("outsider")[:4], "--timeout", "300ms",
                       "put", "k", "v")
    expect(done.returncode == 5, f"what only the root signed is not admitted: {done}")


def test_a_node_sends_the_chain_in_its_certificate_file(cluster):
    root, ca = Authority(cluster.path("root")), Authority(cluster.path("ca"), "intermediate")
    _sign_again(ca.cert, ca.key, root, 1)
    ca.issue("node")
    with open(ca.cert, "rb") as issuer, open(ca.path("node.crt"), "ab") as chain:
        chain.write(issuer.read())
    flags = [*ca.flags("node")[:4], "--tls-ca", root.cert]
    cluster.first(1, *flags)
    done = cluster.cli(*flags, "put", "k", "v")
    expect(done.returncode == 0, f"a client that trusts only the root: {done}")


def test_an_unreadable_key_is_reported_with_the_reason(cluster):
    ca = Authority(cluster.path("ca"))
    ca.issue("node")
    os.unlink(ca.path("node.key"))
    node = cluster.new_node(*ca.flags("node"))
    node.spawn()
    expect(node.ended() == 2 and "node.key': No such file" in node.log(), node.log())


def test_a_recovery_by_another_user_warns(cluster):
    if os.geteuid() != 0:
        raise Skipped("only root can give a directory away")
    node = cluster.first(1)
    node.kill()

    def errors():
        return subprocess.run(
            [node.program, "--data", node.folder, "--recover", "all", "--lost", "2", "--left", "1"],
            capture_output=True, text=True, timeout=60, check=False).stderr

    expect("chown" not in errors(), "the owner is not warned")
    os.chown(node.folder, 61234, 61235)
    expect(f"chown -R 61234:61235 {node.folder}" in errors(), "another user is")
