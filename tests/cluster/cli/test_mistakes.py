"""Likely mistakes with files, TLS and versions either work or are named."""
import json
import os
import subprocess
from pathlib import Path

from certificates import Authority
from credentials import with_tls
from harness import expect


def _run(cluster, program, *arguments):
    done = subprocess.run([cluster.program(program), *arguments], capture_output=True, text=True,
                          stdin=subprocess.DEVNULL, timeout=120)
    return done.returncode, done.stdout + done.stderr


def test_check_config_loads_the_files_that_exist(cluster):
    authority = Authority(cluster.path("ca"))
    for name in ("own", "other"):
        authority.issue(name)
    good, other = (dict(zip(flags[::2], flags[1::2]))
                   for flags in map(authority.flags, ("own", "other")))
    absent, invalid = cluster.path("absent"), cluster.path("invalid")
    Path(invalid).write_text("nonsense\n")

    def check(changes, status, words):
        flags = {"--data": cluster.path("data"), **good, **changes}
        found = _run(cluster, "decreed", "--check-config", *map("=".join, flags.items()))
        expect(found[0] == status and words in found[1], f"{changes}: {found}")
        return found[1]

    expect("cannot check" not in check({}, 0, "is valid"), "a warning about valid files")
    for flag in (*good, "--auth-file"):
        check({flag: absent}, 0, f"warning: cannot check {flag[2:]} '{absent}'")
        check({**dict.fromkeys(good, absent), flag: invalid}, 2, invalid)
    check({"--tls-key": other["--tls-key"]}, 2, "private key")
    for data in (invalid, f"{invalid}/below"):
        check({"--data": data}, 2, "not a directory")
    expect(not os.path.exists(cluster.path("data")), "the check created the data directory")


def test_a_plain_client_of_a_tls_node_is_told_about_tls(cluster):
    with_tls(cluster)
    found = _run(cluster, "decree", "--endpoints", f"127.0.0.1:{cluster.nodes[0].rpc}", "get", "k")
    expect(found[0] == 5 and "--tls-ca" in found[1], found)


def test_an_etag_is_a_version(cluster):
    node = cluster.first(1)
    etag = node.call("PUT", "/v1/kv/k?timeout=9s", b"1").etag
    for version, status in ((etag, 200), (etag, 412), ('""', 400), ('"', 400), (etag[1:], 400)):
        batch = {"ops": [{"op": "add", "key": "k", "delta": 1, "if_version": version}]}
        answer = node.call("POST", "/v1/batch?timeout=9s", json.dumps(batch))
        expect(answer.status == status, f"{version}: {answer}")
    for command in (("put", "k", "1"), ("add", "k", "1"), ("touch", "k", "--ttl=1h"), ("del", "k")):
        for version, status in ((etag, 4), (node.call("GET", "/v1/kv/k").etag, 0)):
            done = cluster.cli("--timeout", "20s", *command, "--if-version", version)
            expect(done.returncode == status, done)


def test_a_huge_manifest_is_refused_unread(cluster):
    os.mkdir(cluster.path("backup"))
    with open(cluster.path("backup/MANIFEST"), "wb") as manifest:
        manifest.truncate(3 << 30)
    found = _run(cluster, "decree", "backup", "verify", cluster.path("backup"))
    expect(found[0] == 1 and f"MANIFEST has {3 << 30} bytes" in found[1], found)
