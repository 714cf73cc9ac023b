"""Import and export with real processes: expiries, etcd's dumps, limits and the auth file."""
import csv
import gzip
import json
import os
import re
import resource
import shlex
import shutil
import subprocess
import time
import urllib.parse

from harness import die_with_parent, expect, wait_until


def _ok(cluster, *arguments, **options):
    done = cluster.cli(*arguments, **options)
    expect(done.returncode == 0, f"{arguments}: {done.returncode} {done.stderr[-500:]!r}")
    return done


def _get(node, key):
    return node.call("GET", "/v1/kv/" + urllib.parse.quote(key, safe=""))


def _write(cluster, name, content):
    with open(cluster.path(name), "wb") as file:
        file.write(content)
    return cluster.path(name)


def test_exports_keep_bytes_and_expiries(cluster):
    node = cluster.first(shards=2)
    values = {"bytes": bytes(range(256)), "formula": b"=1+1", "lines": b'a,"b"\r\nc', "empty": b"",
              "balance": b"-5"}
    for key, value in values.items():
        expect(node.call("PUT", f"/v1/kv/{key}", value).status == 201, key)
    _ok(cluster, "import", "-", stdin=b'{"key":"session","value":"s","ttl":"1h"}\n'
                                      b'{"key":"expired","value":"e","expires_at":1}\n')
    expect(_get(node, "expired").status == 404, "an expired record was written")
    for name in ("out.jsonl", "out.csv", "out.jsonl.gz", "out.csv.gz"):
        expiry = _get(node, "session").headers.get("Decree-Expires-At")
        expect(expiry, "the TTL was ignored")
        _ok(cluster, "export", cluster.path(name))
        for key in (*values, "session"):
            node.call("DELETE", f"/v1/kv/{key}")
        _ok(cluster, "import", cluster.path(name))
        for key, value in values.items():
            got = _get(node, key)
            expect((got.status, got.body) == (200, value), f"{name}, {key}: {got}")
            expect(not got.headers.get("Decree-Expires-At"), f"{name}: {key} expires")
        # The expiry moves by the duration of one write, which the CLI's timeout bounds.
        shift = int(_get(node, "session").headers.get("Decree-Expires-At", 0)) - int(expiry)
        expect(abs(shift) < 60_000, f"{name}: the expiry moved by {shift} ms")
    with open(cluster.path("out.csv"), encoding="utf-8", newline="") as file:
        rows = {row["key"]: row["value"] for row in csv.DictReader(file)}
    expect((rows["formula"], rows["lines"]) == ("'=1+1", 'a,"b"\r\nc'), f"{rows}")
    expect(rows["balance"] == "-5", f"{rows}")
    with gzip.open(cluster.path("out.csv.gz"), "rt", encoding="utf-8", newline="") as file:
        expect({row["key"]: row["value"] for row in csv.DictReader(file)} == rows, "gzip differs")


def test_a_tsv_export_drops_no_ttl_unasked_and_prints_how_to_import_it(cluster):
    node = cluster.first(shards=2)
    values = {"bytes": bytes(range(256)), "=key": b"=1+1", "quoted": b'"=1+1"', "balance": b"-5",
              "path": b"C:\\temp\\new", "session": b"s"}
    for key, value in values.items():
        ttl = "?ttl=1h" if key == "session" else ""
        expect(node.call("PUT", f"/v1/kv/{key}{ttl}", value).status == 201, key)
    path = cluster.path("a b;c.tsv")
    for target in (path, "-"):
        refused = cluster.cli("export", "--format", "tsv", target)
        expect(refused.returncode == 1 and b"--drop-ttl" in refused.stderr, f"{refused}")
    expect(not [name for name in os.listdir(cluster.folder) if ".tsv" in name], "a file is left")
    said = _ok(cluster, "export", "--drop-ttl", path).stderr.decode()
    with open(path, "rb") as file:
        cells = re.split(rb"[\t\n]", file.read())
    expect(not [cell for cell in cells if cell.startswith((b"=", b'"'))], f"{cells}")
    for key in values:
        node.call("DELETE", f"/v1/kv/{key}")
    _ok(cluster, *shlex.split(re.search("`decree (import .*)`", said)[1]))
    for key, value in values.items():
        got = _get(node, key)
        expect((got.status, got.body) == (200, value), f"{key}: {got}")


def test_an_import_if_absent_leaves_existing_keys_alone(cluster):
    cluster.first(shards=4)
    kept = {f"k{i}": "newer" for i in (*range(0, 3000, 97), *range(1000, 1300))}
    dump = {f"k{i}": "older" for i in range(3000)}

    def lines(records):
        return "".join(f"{key}\t{value}\n" for key, value in records.items()).encode()

    _ok(cluster, "import", "-", stdin=lines(kept))
    done = _ok(cluster, "-o", "json", "import", "--if-absent", "--repeats", "first",
               _write(cluster, "dump.tsv", lines(dump) + b"k1\trepeated\n"))
    wanted = {"written": len(dump) - len(kept), "failed": 0, "skipped": len(kept)}
    expect(json.loads(done.stdout) == wanted, f"{done.stdout!r}")
    rows = map(json.loads, _ok(cluster, "export", "-").stdout.splitlines())
    expect({row["key"]: row["value"] for row in rows} == dump | kept, "other values")


def test_a_compressed_export_resumes_and_replaces_its_target(cluster):
    cluster.first(shards=2)
    _ok(cluster, "import", "-", stdin=gzip.compress(b"".join(b"k%d\tv\n" % i for i in range(99))))
    whole = _ok(cluster, "export", "--format", "tsv", "-").stdout
    expect(whole.count(b"\n") == 99, f"{whole!r}")
    path = _write(cluster, "out.tsv.gz", b"former")
    os.chmod(path, 0o600)
    start = whole[:len(whole) // 2].replace(b"\tv", b"\tw", 1)
    _write(cluster, "out.tsv.gz.no-snapshot.part", start)
    _ok(cluster, "export", "--no-snapshot", "--resume", path)
    with gzip.open(path) as file:
        expect(file.read() == start + whole[len(start):], "the export did not continue")
    expect(os.stat(path).st_mode & 0o777 == 0o600, "the permissions changed")
    left = [name for name in os.listdir(os.path.dirname(path)) if ".part" in name]
    expect(not left, f"{left}")


def test_an_export_through_a_link_has_the_format_of_the_given_name(cluster):
    cluster.first(shards=2)
    _ok(cluster, "put", "k", "v")
    target = _write(cluster, "target.tsv", b"former")
    for name, opened, wanted in (("link.csv.gz", gzip.open, b"k,v"), ("latest", open, b"k\tv")):
        os.symlink(target, cluster.path(name))
        _ok(cluster, "export", cluster.path(name))
        with opened(target, "rb") as file:
            expect(file.read().splitlines()[-1].startswith(wanted), f"{name} has another format")


def test_imports_what_etcdctl_prints(cluster):
    for program in ("etcd", "etcdctl"):
        expect(shutil.which(program), f"{program} is missing: scripts/install-deps.sh --tests")
    client, peer = (f"http://127.0.0.1:{cluster.free_port()}" for _ in range(2))

    def etcdctl(*arguments, stdin=b"", check=True):
        return subprocess.run([shutil.which("etcdctl"), "--endpoints", client,
                               "--command-timeout=30s", *arguments], input=stdin,
                              env={"ETCDCTL_API": "3"}, capture_output=True, check=check)

    values = {"app/name": "Zoë".encode(), "app/bytes": bytes(range(256)), "app/empty": b""}
    command = [shutil.which("etcd"), "--data-dir", cluster.path("etcd"), "--name", "e",
               "--listen-client-urls", client, "--advertise-client-urls", client,
               "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
               "--initial-cluster", f"e={peer}", "--heartbeat-interval", "20",
               "--election-timeout", "100"]
    with subprocess.Popen(command, env={}, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
                          preexec_fn=die_with_parent) as etcd:
        try:
            node = cluster.first(shards=2)
            wait_until("etcd serves", lambda: etcdctl("get", "k", check=False).returncode == 0, 60)
            empty = etcdctl("get", "", "--prefix", "-w", "json").stdout
            for key, value in values.items():
                etcdctl("put", key, *(() if value else ("",)), stdin=value)
            lease = json.loads(etcdctl("lease", "grant", "3600", "-w", "json").stdout)["ID"]
            etcdctl("put", "lock", "me", f"--lease={lease:x}")
            dump = etcdctl("get", "", "--prefix", "-w", "json").stdout
            keys = etcdctl("get", "", "--prefix", "--keys-only", "-w", "json").stdout
            limited = etcdctl("get", "", "--prefix", "--limit=1", "-w", "json").stdout
        finally:
            etcd.kill()
    _ok(cluster, "import", "-", stdin=empty)
    expect(_ok(cluster, "scan").stdout == b"", "an empty dump has no records")
    for content, flags, cause in ((dump, (), b"lease"),
                                  (limited, ("--format", "etcd"), b"--limit")):
        refused = cluster.cli("import", *flags, "-", stdin=content)
        expect(refused.returncode == 1 and cause in refused.stderr, f"{refused}")
    expect(_ok(cluster, "scan").stdout == b"", "a refused dump was written")
    said = _ok(cluster, "import", "--format", "etcd", "-", stdin=dump).stderr
    expect(b"format: etcd" in said and b"lease" in said and b"--limit" not in said, f"{said!r}")
    refused = cluster.cli("import", "-", stdin=keys)
    expect(refused.returncode == 1 and b"--keys-only" in refused.stderr, f"{refused}")
    for key, value in {**values, "lock": b"me"}.items():
        got = _get(node, key)
        expect((got.status, got.body) == (200, value), f"{key}: {got}")


def test_huge_input_is_refused_without_reading_it(cluster):
    cluster.first(shards=2)
    path = _write(cluster, "huge.tsv", b"first\t1\nbig\t")
    with open(path, "r+b") as file:
        file.truncate(600 << 20)
    endpoints = f"127.0.0.1:{cluster.nodes[0].rpc}"
    for arguments in (("import", "-"), ("batch", "-"), ("put", "k", "-")):
        with open(path, "rb", buffering=0) as file:
            done = subprocess.run([cluster.program("decree"), "--endpoints", endpoints, *arguments],
                                  stdin=file, capture_output=True, check=False)
            expect(done.returncode == 1 and b"too_large" in done.stderr, f"{done}")
            expect(file.tell() < 20 << 20, f"{arguments} read {file.tell()} bytes")


def test_a_slow_pipe_is_imported_as_it_arrives(cluster):
    node = cluster.first(shards=2)
    command = [cluster.program("decree"), "--endpoints", f"127.0.0.1:{node.rpc}", "import", "-"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stderr=subprocess.DEVNULL, bufsize=0,
                          preexec_fn=die_with_parent) as process:
        for key in ("a", "b"):
            process.stdin.write(f"{key}\t1\n".encode())
            wait_until(f"{key} is written", lambda key=key: _get(node, key).status == 200, 30)
    expect(process.returncode == 0, f"exit code {process.returncode}")


def test_a_pause_in_a_pipe_does_not_change_the_result(cluster):
    node = cluster.first(shards=2)
    command = [cluster.program("decree"), "--endpoints", f"127.0.0.1:{node.rpc}", "import", "-"]
    cases = [(b'[\n{\n"key": "consul",\n', b'"flags": 0,\n"value": "T3Nsbw=="\n}\n]\n'),
             (b"{\n", b'"map": "Lima"\n}\n')]
    processes = [subprocess.Popen(command, stdin=subprocess.PIPE, stderr=subprocess.PIPE, bufsize=0,
                                  preexec_fn=die_with_parent) for _ in cases]
    for process, (start, _) in zip(processes, cases):
        process.stdin.write(start)
    time.sleep(1)
    for process, (_, rest) in zip(processes, cases):
        said = process.communicate(rest)[1]
        expect(process.returncode == 0, f"{rest!r}: {said!r}")
    expect((_get(node, "consul").body, _get(node, "map").body) == (b"Oslo", b"Lima"), "misread")


def test_token_new_never_damages_the_auth_file(cluster):
    path = cluster.path("auth.txt")

    def token_new(name, limit=resource.RLIM_INFINITY):
        return subprocess.run(
            [cluster.program("decree"), "token", "new", name, "--role", "admin", "--auth-file",
             path], capture_output=True, check=False,
            preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_FSIZE, (limit, limit)))

    def content():
        with open(path, "rb") as file:
            return file.read()

    first = token_new("first").stdout
    edited = b"\xef\xbb\xbf# tokens\r\n" + content().rstrip() + b"  # owner"
    _write(cluster, "auth.txt", edited)
    for name, limit in (("a\nb", resource.RLIM_INFINITY), ("short", len(edited) + 10)):
        done = token_new(name, limit)
        expect(done.returncode in (1, 2) and content() == edited, f"{done} {content()!r}")
    second = token_new("second").stdout
    cluster.first(2, "--auth-file", path)
    for token in (first, second):
        saved = _write(cluster, "token", token.decode().replace("\n", "\r\n").encode("utf-16"))
        _ok(cluster, "--token-file", saved, "put", "k", "v")


def test_repeated_keys_are_refused_and_a_prefix_separates_tables(cluster):
    cluster.first(shards=2)
    table = b"city,year\nOslo,1\nLima,1\nOslo,2\nLima,2\n"
    path = _write(cluster, "cities.csv", table)
    columns = ("--key-column", "city", "--value-column", "year")
    for arguments in ((path, "--dry-run"), (path, "--prefix", "a/"), ("-", "--prefix", "b/")):
        refused = cluster.cli("import", *arguments, *columns, stdin=table)
        expect(refused.returncode == 1 and b"line 4: the key" in refused.stderr, refused)
        _ok(cluster, "import", *arguments, *columns, "--repeats", "last", stdin=table)
    too_long = cluster.cli("import", path, *columns, "--prefix", "x" * 1021, "--dry-run")
    expect(too_long.returncode == 1 and b"1025 bytes" in too_long.stderr, too_long)
    rows = _ok(cluster, "scan").stdout
    expect(rows == b"a/Lima\t2\na/Oslo\t2\nb/Lima\t2\nb/Oslo\t2\n", rows)
    _ok(cluster, "import", "-", stdin=rows)


def test_an_import_resumes_only_with_its_prefix(cluster):
    cluster.first(shards=1)
    first = b'{"key":"a","value":"1"}\n'
    path = _write(cluster, "records.jsonl", first + b'{"key":"b"}\n')
    expect(cluster.cli("import", path, "--prefix", "x/").returncode == 1, "line 2 has no value")
    _write(cluster, "records.jsonl", first + b'{"key":"b","value":"2"}\n')
    for other, status in (("y/", 1), ("", 2)):
        refused = cluster.cli("import", path, "--resume", "--prefix", other)
        expect(refused.returncode == status, other)
    _ok(cluster, "import", path, "--resume", "--prefix", "x/")
    expect(_ok(cluster, "scan").stdout == b"x/a\t1\nx/b\t2\n", "the keys")


def test_an_oversized_benchmark_report_is_refused(cluster):
    cluster.first(shards=1)
    path = _write(cluster, "report.json", b"")
    os.truncate(path, 2 << 30)
    done = cluster.cli("bench", "report", path, "--html", cluster.path("report.html"))
    expect(done.returncode != 0 and b"256 MiB" in done.stderr, done)
