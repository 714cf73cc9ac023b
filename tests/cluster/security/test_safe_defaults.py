"""Without any option, nothing reaches a stranger, and an empty value changes nothing."""
import gzip
import json
import os
import select
import socket
import subprocess
from pathlib import Path

from credentials import bearer, with_tokens
from harness import expect


def test_a_foreign_host_name_gets_nothing_without_authentication(cluster):
    node = cluster.first(1)
    node.call("PUT", "/v1/kv/k", b"secret")
    for target in ("/v1/kv/k", "/v1/kv", "/v1/watch", "/v1/admin/nodes", "/metrics"):
        answer = node.call("GET", target, headers={"Host": "rebound.example"})
        expect(answer.status == 403 and b"--allowed-hosts" in answer.body, f"{target}: {answer}")
    for host in ("localhost:4780", "node1", "[::1]:4780"):
        expect(node.call("GET", "/v1/kv/k", headers={"Host": host}).body == b"secret", host)


def test_any_host_name_serves_with_a_token(cluster):
    headers = {"Host": "kv.example", **bearer(with_tokens(cluster)["reader"])}
    answer = cluster.nodes[0].call("GET", "/v1/kv", headers=headers)
    expect(answer.status == 200, f"{answer}")


def test_no_response_can_be_embedded_in_a_foreign_page(cluster):
    node = cluster.first(1)
    node.call("PUT", "/v1/kv/k", b"var secret = 1")
    for target in ("/v1/kv/k", "/v1/kv/absent", "/v1/kv", "/v1/admin/nodes", "/metrics", "/ui/"):
        headers = node.call("GET", target).headers
        expect((headers["X-Content-Type-Options"], headers["Cross-Origin-Resource-Policy"])
               == ("nosniff", "same-origin"), f"{target}: {headers}")


def test_an_encoded_value_is_not_stored(cluster):
    node = cluster.first(1)
    answer = node.call("PUT", "/v1/kv/k", gzip.compress(b"v"), {"Content-Encoding": "gzip"})
    expect(answer.status == 415 and node.call("GET", "/v1/kv/k").status == 404, f"{answer}")


def _open_to_others(*paths):
    return [str(path) for path in paths if path.exists() and path.stat().st_mode & 0o077]


def test_rows_are_private_wherever_they_are_written(cluster):
    os.umask(0o022)
    node = cluster.first(2)
    cluster.cli("put", "k", "secret")
    out = Path(cluster.path("out"))
    (out / "existing").mkdir(parents=True)
    for command in (("compact",), ("backup", out / "existing"), ("backup", out / "new"),
                    ("backup", f"file://{out}/location"), ("export", out / "all.jsonl"),
                    ("export", out / "all.csv.gz"), ("debug", "bundle", out / "bundle")):
        done = cluster.cli(*map(str, command))
        expect(done.returncode == 0, f"{done}")
    node.terminate()
    data = Path(node.folder)
    found = _open_to_others(data, *data.rglob("*"), *out.rglob("*"))
    expect(found == [str(out / "existing")] and any(data.rglob("*.sst")), f"{found}")


def test_a_start_closes_the_directories_of_an_earlier_release(cluster):
    node = cluster.first(1)
    node.terminate()
    parts = [path for path in Path(node.folder).iterdir() if path.is_dir()]
    for path in (node.folder, *parts):
        os.chmod(path, 0o755)
    node.start()
    expect(len(parts) >= 3 and not _open_to_others(*parts), f"{_open_to_others(*parts)}")
    expect(_open_to_others(Path(node.folder)), "the mode of the user's own directory has changed")


def _expect_empty(cluster, name, program, *arguments, **variables):
    done = subprocess.run([cluster.program(program), *arguments], env={**os.environ, **variables},
                          stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=20)
    expect(done.returncode == 2 and f"{name} is empty" in done.stderr, f"{done}")


def test_an_empty_option_widens_no_command(cluster):
    endpoints = ("--endpoints", f"127.0.0.1:{cluster.first(1).rpc}")
    expect(cluster.cli("put", "k", "").returncode == 0, "a value may be empty")
    cluster.cli("backup", cluster.path("backup"))
    for *command, option in (("token", "add", "app", "--prefix"),
                             ("token", "new", "app", "--prefix"), ("export", "-", "--prefix"),
                             ("restore", cluster.path("backup"), "--overwrite", "--prefix"),
                             ("node", "drain", "1", "--for"), ("get", "k", "--tls-ca")):
        _expect_empty(cluster, option, "decree", *endpoints, *command, option, "")
        _expect_empty(cluster, option, "decree", *endpoints, *command, option + "=")
    _expect_empty(cluster, "FILE", "decree", *endpoints, "export", "")
    for name in ("DECREE_TLS_CA", "DECREE_TOKEN", "DECREE_TOKEN_FILE"):
        _expect_empty(cluster, name, "decree", *endpoints, "get", "k", **{name: ""})


def test_an_empty_setting_turns_nothing_off(cluster):
    check = ("decreed", "--data", cluster.path("data"), "--check-config")
    for flag in ("--auth-file", "--backup-to", "--join", "--tls-ca", "--admin-http", "--config"):
        name = "DECREE_" + flag[2:].upper().replace("-", "_")
        _expect_empty(cluster, flag, *check, flag, "")
        _expect_empty(cluster, flag, *check, flag + "=")
        _expect_empty(cluster, name, *check, **{name: ""})
    _expect_empty(cluster, "DECREE_JOIN", *check, DECREE_JOIN=",,")


def test_a_token_leaves_loopback_in_clear_text_only_on_request(cluster):
    """Linux connects 0.0.0.0 to this machine, but it is no loopback address."""
    with_tokens(cluster)
    token = ("--token-file", cluster.path("writer.token"))

    def put(endpoints, *flags):
        return subprocess.run([cluster.program("decree"), "--endpoints", endpoints, *token, *flags,
                               "put", "k", "v"], capture_output=True, text=True, timeout=20)

    with socket.create_server(("127.0.0.1", 0)) as listener:
        done = put(f"0.0.0.0:{listener.getsockname()[1]}")
        expect(done.returncode == 2 and "--insecure" in done.stderr, f"{done}")
        expect(not select.select([listener], [], [], 0)[0], "it connected")
    port = cluster.nodes[0].rpc
    for allowed in ((f"localhost:{port}",), (f"0.0.0.0:{port}", "--insecure"),
                    (f"decree://0.0.0.0:{port}/?insecure=true",)):
        done = put(*allowed)
        expect(done.returncode == 0, f"{done}")


def test_a_reused_session_number_is_refused(cluster):
    node = cluster.first(8)
    session = node.call("POST", "/v1/sessions", b"").json()["session"]

    def put(value):
        return node.call("PUT", f"/v1/kv/k?session={session}&sequence=1", value).status

    def batch(value):
        ops = [{"op": "put", "key": f"b{i}", "value": value} for i in range(8)]
        return node.call("POST", f"/v1/batch?session={session}&sequence=2&oldest=1",
                         json.dumps({"ops": ops}).encode(),
                         {"Content-Type": "application/json"}).status

    statuses = [put(b"1"), put(b"2"), put(b"1"), batch("1"), batch("2"), batch("1")]
    expect(statuses == [201, 422, 201, 200, 422, 200], f"{statuses}")
    values = {item["value"] for item in node.get_json("/v1/kv")["items"]}
    expect(values == {"1"}, f"{values}")
