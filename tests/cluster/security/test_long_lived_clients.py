"""Native clients that outlive their certificates, tokens and even their cluster."""
import contextlib
import os
import shutil
import signal
import subprocess
from pathlib import Path

from certificates import Authority
from credentials import with_tls, with_tokens
from harness import expect, wait_until


@contextlib.contextmanager
def watching(cluster, *flags):
    """Yields `decree watch` once it has begun, and a function that returns its output so far."""
    output = Path(cluster.path("watch.out"))
    with output.open("wb") as file, subprocess.Popen(
            [cluster.program("decree"), "--endpoints", f"127.0.0.1:{cluster.nodes[0].rpc}", *flags,
             "-o", "json", "watch", "--initial"], stdin=subprocess.DEVNULL, stdout=file,
            stderr=file) as process:
        try:
            wait_until("the watch begins", lambda: "synced" in output.read_text(), 60)
            yield process, output.read_text
        finally:
            process.kill()


def expect_event(cluster, output, key):
    wait_until("a put succeeds", lambda: cluster.cli("put", key, "v").returncode == 0, 60)
    wait_until("the watch prints", lambda: key in output() or "error" in output(), 60)
    expect(key in output(), output())


def test_a_new_ca_and_certificate_are_read_for_the_next_connection(cluster):
    with_tls(cluster)
    with watching(cluster, *cluster.cli_flags) as (_, output):
        cluster.nodes[0].kill()
        renewed = Authority(cluster.path("ca"))
        renewed.issue("node1")
        renewed.issue_to_client("client")
        cluster.nodes[0].start()
        expect_event(cluster, output, "renewed")


def test_a_new_token_is_used_on_an_open_connection_and_limits_its_watch(cluster):
    tokens = with_tokens(cluster)
    node, auth_file = cluster.nodes[0], Path(cluster.path("tokens"))
    cluster.cli_flags = ["--token-file", cluster.path("boss.token")]
    with watching(cluster, "--token-file", cluster.path("reader.token")) as (_, output):
        shutil.copy(cluster.path("app.token"), cluster.path("reader.token"))
        auth_file.write_text(auth_file.read_text().replace("reader ", "# "))
        os.kill(node.process.pid, signal.SIGHUP)
        old = {"Authorization": f"Bearer {tokens['reader']}"}
        wait_until("it is revoked", lambda: node.call("GET", "/metrics", headers=old).status == 401)
        expect(cluster.cli("put", "secret{t}", "v").returncode == 0, "a put outside the prefix")
        expect_event(cluster, output, "app/{t}")
        expect("secret" not in output(), output())
    cluster.cli_flags = ["--token-file", cluster.path("app.token")]
    refused = cluster.cli("watch", "--prefix", "secret")
    expect(b"only keys that begin with 'app/'" in refused.stderr, f"{refused}")


def test_a_watch_ends_when_another_cluster_has_taken_the_address(cluster):
    node = cluster.first(4)
    with watching(cluster) as (process, output):
        node.kill()
        shutil.rmtree(node.folder)
        node.start()
        expect(process.wait(60) != 0 and "wrong_cluster" in output(), output())
