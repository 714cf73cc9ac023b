"""Clusters with TLS or tokens."""
import subprocess

from certificates import Authority


def with_tls(cluster, count=1):
    """Nodes with certificates of one CA; harness and `decree` have a client's."""
    ca = Authority(cluster.path("ca"))
    ca.issue_to_client("client")
    cluster.tls, cluster.cli_flags = ca.context("client"), ca.flags("client")
    for number in range(1, count + 1):
        ca.issue(f"node{number}")
        flags = ca.flags(f"node{number}")
        cluster.first(8, *flags) if number == 1 else cluster.join(*flags)
    return ca


def with_tokens(cluster):
    """One node on loopback, and a token of each kind."""
    tokens = {}
    auth_file = cluster.path("tokens")
    for name, flags in {"reader": ["--role", "read"], "writer": ["--role", "write"],
                        "boss": ["--role", "admin"],
                        "app": ["--role", "write", "--prefix", "app/"]}.items():
        done = subprocess.run([cluster.program("decree"), "token", "new", name, *flags,
                               "--auth-file", auth_file], stdout=subprocess.PIPE, check=True,
                              stdin=subprocess.DEVNULL, timeout=20)
        tokens[name] = done.stdout.decode().strip()
        with open(cluster.path(name + ".token"), "wb") as f:
            f.write(done.stdout)
    cluster.first(8, "--auth-file", auth_file)
    return tokens


def bearer(token):
    return {"Authorization": f"Bearer {token}"}
