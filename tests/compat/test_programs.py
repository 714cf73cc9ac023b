"""Programs and scripts written against the release keep working with this build."""
import json
import os
import re
import subprocess
import tomllib
from pathlib import Path

import release
from harness import expect
from release import run_cli


def _run(*command, **environment):
    done = subprocess.run(command, capture_output=True, text=True, timeout=900, check=False,
                          env={**os.environ, **environment})
    expect(done.returncode == 0, f"{command}: {done.stdout[-2000:]} {done.stderr[-2000:]}")
    return done.stdout


def test_the_released_cli_against_new_nodes(cluster):
    def old(*arguments, **options):
        return run_cli(cluster, *arguments, program=release.CLI, **options)

    cluster.of(3, 4)
    old("put", "a", "1")
    old("cas", "a", "1", "2")
    old("cas", "a", "1", "3", status=4)
    expect(old("get", "a").strip() == b"2", "get returned another value")
    old("del", "a")
    old("get", "a", status=3)
    old("batch", "-", stdin=b'{"ops":[{"op":"put","key":"b","value":"1"}]}')
    old("import", "-", stdin=b"c\t2\n")
    rows = old("scan")
    expect(rows.split() == [b"b", b"1", b"c", b"2"], f"scan returned {rows}")
    expect(len(old("export", "-").splitlines()) == 2, "the export is incomplete")
    old("rebalance", "off")
    old("move", "start", 0, "--from", 1, "--to", cluster.join().id, "--watch")
    for command in ("status", "node list", "shard list", "move list", "plan", "log", "check"):
        expect(json.loads(old("-o", "json", *command.split())), f"{command} printed nothing")
    old("backup", cluster.path("backup"))
    restored = cluster.first(2)
    old("restore", cluster.path("backup"), node=restored)
    expect(old("scan", node=restored) == rows, "the restore returned other rows")


def test_imports_and_scans_with_released_nodes(cluster):
    def expect_scan():
        expect(run_cli(cluster, "scan") == records, "the scan returned other rows")

    records = b"".join(b"k%04d\t%d\n" % (i, i) for i in range(1500))
    release.start_nodes_with(cluster, release.DAEMON)
    node = cluster.of(3, 8)[0]
    run_cli(cluster, "import", "-", stdin=records)
    expect_scan()
    expect(node.terminate() == 0, "the node did not stop cleanly")
    node.program = cluster.program("decreed")
    release.expect_running(node.start(), node.program)
    cluster.wait_healthy()
    expect_scan()
    page = node.get_json("/v1/kv?start=k0100&limit=50&timeout=20s", 30)
    expect([item["value"] for item in page["items"]] == [str(i) for i in range(100, 150)],
           f"the upgraded node returned {page}")


def test_the_released_examples_against_new_headers(cluster):
    prefix, build = cluster.path("prefix"), Path(cluster.path("examples"))
    examples = release.SOURCE / "client/examples"
    for component in ("decree_client", "decree_node"):
        _run("cmake", "--install", cluster.build, "--prefix", prefix, "--component", component)
    _run("cmake", "-S", examples, "-B", build, "-G", "Ninja", f"-DCMAKE_PREFIX_PATH={prefix}")
    _run("ninja", "-C", build, "-j2")
    node = cluster.first(4)
    for name in ("use_client", "async_client", "leader_lock", "work_queue"):
        _run(build / name, f"decree://127.0.0.1:{node.rpc}")
    for name in ("embed_node", "three_nodes"):
        _run(build / name, cluster.path(name))
    _run(examples / "http.sh", f"http://127.0.0.1:{node.http}")


def test_a_c_program_linked_to_the_released_library_runs_with_the_new_one(cluster):
    includes = [f"-I{release.SOURCE / part}/include" for part in ("kv", "client", "server")]
    uri = f"decree://127.0.0.1:{cluster.first(4).rpc}/?timeout=30s"
    library = "server/c_api/libdecree.so.1"
    old, new = release.BUILD / library, Path(cluster.build) / library
    symbols = [set(_run("nm", "-Dj", "--defined-only", path).split()) for path in (old, new)]
    expect(symbols[0] <= symbols[1], f"{library} lost {symbols[0] - symbols[1]}")
    program = cluster.path("accounts")
    _run("cc", *includes, release.SOURCE / "client/examples/c/accounts.c", old, "-o", program)
    loaded = _run("ldd", program, LD_LIBRARY_PATH=str(new.parent))
    expect(str(new) in loaded, f"the program does not load {new}: {loaded}")
    _run(program, uri, LD_LIBRARY_PATH=str(new.parent))


def _commands(help_text):
    return re.findall(r"(?m)^  ([a-z][\w-]*)  +[A-Z]", help_text)


def _expect_flags_kept(old, new, *command):
    before, after = (_run(program, *command, "--help") for program in (old, new))
    flags = [set(re.findall(r"(?m)^ +(?:-\w, ?)?(--[\w-]+)", text)) for text in (before, after)]
    if command == ("shard", "split"):
        flags[0].remove("--force")  # as the changelog says
    expect(flags[0] and flags[0] <= flags[1], f"{command} lost {flags[0] - flags[1]}")
    names = _commands(before)
    expect(names or command or old == release.DAEMON, f"no command found in {before}")
    for name in names:
        expect(re.search(rf"(?m)^ +{name}\b", after), f"{command} lost the command {name}")
        _expect_flags_kept(old, new, *command, name)


def test_no_command_or_flag_is_removed(cluster):
    _expect_flags_kept(release.CLI, cluster.program("decree"))
    _expect_flags_kept(release.DAEMON, cluster.program("decreed"))


def test_a_printed_configuration_keeps_its_meaning(cluster):
    path = Path(cluster.path("decreed.toml"))
    path.write_text(_run(release.DAEMON, "--data", cluster.path("data"), "--shards", "16",
                         "--zone", "east", "--leases", "off", "--print-config"))
    after = tomllib.loads(_run(cluster.program("decreed"), "--config", path, "--print-config"))
    before = tomllib.loads(path.read_text())
    expect(before and before.items() <= after.items(), f"{before} became {after}")


def _fields(value, path):
    if isinstance(value, dict):
        for name, member in value.items():
            yield f"{path}.{name}"
            yield from _fields(member, f"{path}.{name}")
    elif isinstance(value, list):
        for item in value:
            yield from _fields(item, path)


def _interface(node):
    """The routes, schemas and metric names. Other tests hold OpenAPI to the real answers."""
    ignored = (".description", ".summary", ".enum", ".x-extensible-enum")
    names = {name for name in _fields(node.get_json("/openapi.json"), "")
             if not name.endswith(ignored)}
    return names | set(re.findall(r"# TYPE (.*)", node.call("GET", "/metrics").body.decode()))


def test_no_route_field_or_metric_is_removed(cluster):
    new = cluster.first(1)
    release.start_nodes_with(cluster, release.DAEMON)
    old = cluster.first(1)
    for node in (new, old):
        run_cli(cluster, "put", "a", "1", node=node)
    lost = _interface(old) - _interface(new)
    expect(not lost, f"removed: {sorted(lost)}")
