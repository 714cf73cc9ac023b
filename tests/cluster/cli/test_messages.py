"""What `decree` and `decreed` say when something is wrong, empty or incomplete."""
import fcntl
import json
import os
import pty
import re
import signal
import struct
import subprocess
import termios

from harness import expect, wait_until


def _on_terminal(cluster, *arguments, columns=80):
    """The exit status, and the lines that a terminal gets from both streams."""
    screen, terminal = pty.openpty()
    fcntl.ioctl(terminal, termios.TIOCSWINSZ, struct.pack("HHHH", 24, columns, 0, 0))
    endpoints = ",".join(f"127.0.0.1:{node.rpc}" for node in cluster.live())
    command = [cluster.program("decree"), "--endpoints", endpoints, "--timeout", "20s", *arguments]
    shown = b""
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=terminal,
                          stderr=terminal) as process:
        os.close(terminal)
        try:
            while chunk := os.read(screen, 65536):
                shown += chunk
        except OSError:  # the program has closed the terminal
            pass
        os.close(screen)
    return process.returncode, shown.decode().removesuffix("\r\n").split("\r\n")


def _run(cluster, program, *arguments, **variables):
    inherited = {name: value for name, value in os.environ.items()
                 if not name.startswith("DECREE_")}
    return subprocess.run([cluster.program(program), *arguments], capture_output=True, text=True,
                          env={**inherited, **variables}, timeout=60, check=False)


def _cli(cluster, *arguments, stdin=None):
    return cluster.cli("--timeout", "20s", *arguments, stdin=stdin)


def _unavailable(cluster, *arguments):
    """The error of the first run that exits with 5. A leader notices a lost quorum only later."""
    runs = []

    def is_refused():
        runs.append(cluster.cli("--timeout", "1s", *arguments))
        return runs[-1].returncode == 5

    wait_until(f"{arguments} is refused", is_refused, 60)
    return runs[-1].stderr.decode()


def _check_config(cluster, content):
    path = cluster.path("decreed.toml")
    with open(path, "w", encoding="utf-8") as file:
        file.write(content)
    return _run(cluster, "decreed", "--config", path, "--check-config", "--print-config")


def test_a_dead_node_and_then_a_lost_quorum(cluster):
    first, second, third = cluster.of(3, 4)
    third.kill()

    def is_dead():
        return first.get_json("/v1/admin/nodes")["nodes"][2]["state"] in ("suspect", "dead")

    wait_until("node 3 is missed", is_dead, 60)
    _, lines = _on_terminal(cluster, "node", "list")
    expect("free)" in lines[1] and re.search(r" - +- +0:\S+$", lines[3]), f"{lines}")
    expect(b" free)" in _cli(cluster, "node", "list").stdout.splitlines()[2], "plain output stays")

    status, lines = _on_terminal(cluster, "check")
    errors = [line for line in lines if "error" in line]
    # The node may be declared dead during the check, which is a second cause.
    expect(status == 5 and 1 <= len(errors) <= 2, f"{lines}")
    expect(all(line.startswith("error: ") and "node 3" in line for line in errors), f"{lines}")

    second.kill()
    told = _unavailable(cluster, "status")
    expect(told.startswith("error: unavailable: the placement group has no quorum: it needs 2 of "
                           "its 3 voters, and 1 can be reached\n  next: start the"), told)
    for command in (["get", "k"], ["put", "k", "v"], ["scan"], ["shard", "list"]):
        error, advice = _unavailable(cluster, *command).splitlines()
        expect(not re.search(r"cannot open|not_leader|unavailable.*unavailable", error), error)
        expect("`decree status`" in advice and "readyz" not in advice, advice)


def test_a_false_condition_is_named(cluster):
    cluster.first(1)
    version = int(_cli(cluster, "put", "a", "1").stdout)
    absent = b'[{"op":"get","key":"b"},{"op":"check","key":"a","if_absent":true}]'
    for command, why in ((["cas", "a", "wrong", "new"], "the value differs"),
                         (["put", "a", "1", "--if-absent"], "the key already exists"),
                         (["add", "a", "1", "--if-absent"], "the key already exists"),
                         (["batch", "-"], "operation 1: the key already exists"),
                         (["del", "a", "--if-version", "999"], f"the key is at version {version}")):
        done = _cli(cluster, *command, stdin=absent)
        expect(done.returncode == 4 and b"next: read" in done.stderr, f"{done}")
        expect(done.stderr.decode().startswith(f"error: precondition_failed: {why}"), f"{done}")
    for command in (["touch", "b", "--ttl", "1h"], ["cas", "b", "1", "2"]):
        done = _cli(cluster, *command)
        expect(done.stderr == b"error: precondition_failed: the key does not exist\n", f"{done}")


def test_batch_takes_what_http_takes(cluster):
    node = cluster.first(1)
    unset = dict.fromkeys(("key_b64", "value", "value_b64", "delta", "ttl", "if_version",
                           "if_absent"))
    operations = [{"op": "PUT", "value": "1"}, {"op": "Put", "value_b64": "Mg==", "ttl": "1h"},
                  {"op": "ADD", "delta": "-3"}, {"op": "Touch", "ttl": "never"},
                  {"op": "GET", "if_absent": False}, {"op": "DELETE"},
                  {"op": "cHeCk", "if_version": 0}, {"op": "get", "key": None, "key_b64": "aw=="}]
    for operation in operations:
        for fields in (operation, {**unset, **operation}):
            body = json.dumps({"ops": [{"key": "k", **fields}]}).encode()
            answer = node.call("POST", "/v1/batch?timeout=20s", body, timeout=30)
            done = _cli(cluster, "batch", "-", stdin=body)
            expect((answer.status, done.returncode) == (200, 0), f"{body}: {answer}, {done}")
            expect(done.stdout.decode().startswith(operation["op"].lower() + "\tk\t"), f"{done}")


def test_usage_errors_suggest_what_to_type(cluster):
    for arguments, words in (([], "\n  scan "), (["node"], "\n  drain "),
                             (["scan", "a"], "did you mean `decree scan --prefix a`?"),
                             (["watch", "a"], "did you mean `decree watch --prefix a`?"),
                             (["put", "k", "two", "words"], "`decree put [OPTIONS] KEY VALUE`")):
        done = _run(cluster, "decree", *arguments)
        expect(done.returncode == 2 and not done.stdout and words in done.stderr, f"{done}")
    for arguments, words in ((["--port", "4999"], "'--port'; did you mean --listen or --http?"),
                             (["--data-dir=d"], "'--data-dir'; did you mean --data?"),
                             (["--chek-config"], "did you mean --check-config?"),
                             (["--restore-if-new=s3://id:secret@b"], "= s3://...\n"),
                             (["./d"], "unexpected argument './d'")):
        done = _run(cluster, "decreed", *arguments)
        expect(done.returncode == 2 and words in done.stderr, f"{done}")


def test_a_terminal_is_told_of_empty_results_expiries_and_further_keys(cluster):
    cluster.first(1)
    for command in (["scan"], ["plan"], ["move", "list"], ["token", "list"]):
        status, lines = _on_terminal(cluster, *command)
        expect(status == 0 and len(lines) == 1 and re.fullmatch(r"\w+ [a-z].*\.", lines[0]),
               f"{command}: {lines}")
        expect(_cli(cluster, *command).stdout == b"", f"{command} prints nothing for a script")
    _cli(cluster, "put", "a", "1")
    _cli(cluster, "put", "b", "2", "--ttl", "1h")
    moment = r"\d{4}-\d\d-\d\d \d\d:\d\d:\d\d"
    _, lines = _on_terminal(cluster, "scan", "--limit", "1")
    expect(lines[0].split() == ["KEY", "VERSION", "VALUE"] and "more keys" in lines[2], f"{lines}")
    _, lines = _on_terminal(cluster, "scan", "--limit", "2")
    expect(len(lines) == 3 and "EXPIRES" in lines[0] and re.search(moment, lines[2]), f"{lines}")
    _, lines = _on_terminal(cluster, "get", "b")
    expect(lines[0] == "2" and re.fullmatch(f"note: the key expires at {moment}", lines[1]),
           f"{lines}")
    for command, output in ((["scan", "--limit", "1"], b"a\t1\n"), (["scan"], b"a\t1\nb\t2\n"),
                            (["get", "b"], b"2")):
        done = _cli(cluster, *command)
        expect((done.stdout, done.stderr) == (output, b""), f"{done}")


def test_moves_fit_the_terminal_and_show_in_the_rebalance_status(cluster):
    first = cluster.first(4, "--replicas", "1")
    _, lines = _on_terminal(cluster, "rebalance", "status")
    expect(lines[-1].startswith("No moves are active"), f"{lines}")
    for number in range(16):
        first.call("PUT", f"/v1/kv/{number}", os.urandom(1 << 20), timeout=30)
    first.set(move_rate_bytes_per_s=65536)
    cluster.join()
    wait_until("a move copies", lambda: any(
        move["bytes_total"] > 1 << 20 for move in first.get_json("/v1/admin/moves")["moves"]), 60)
    for columns in (80, 120):
        _, lines = _on_terminal(cluster, "move", "list", columns=columns)
        expect(len(lines) > 1 and max(map(len, lines)) <= columns, f"{lines}")
        expect("STAGE" in lines[0] and "ETA" in lines[0], f"{lines}")
    rows = _cli(cluster, "move", "list").stdout.splitlines()
    expect({row.count(b"\t") for row in rows} == {13}, f"plain output has all fields: {rows}")
    _, lines = _on_terminal(cluster, "rebalance", "status")
    expect(re.match(r"Rebalancing: \d+ active, \d+ moves? and .* left, ETA", lines[-2]), f"{lines}")
    rows = _cli(cluster, "rebalance", "status").stdout.splitlines()
    expect({row.count(b"\t") for row in rows} == {1}, f"plain output has only settings: {rows}")


def test_a_wrong_join_address_is_explained(cluster):
    first = cluster.first(1)
    joiner = cluster.new_node("--join", f"127.0.0.1:{first.http}")
    joiner.spawn()
    wait_until("the HTTP port is named",
               lambda: re.search("level=error.*it is an HTTP port", joiner.log(100_000)), 30)
    joiner.kill()
    expect("cannot be reached" not in joiner.log(100_000), joiner.log())
    other = cluster.new_node("--shards", "1").start()
    other.terminate()
    other.flags = ["--join", f"127.0.0.1:{first.rpc}"]
    other.start()
    wait_until("--join is said to be ignored",
               lambda: re.search("level=error.*is ignored.*--join", other.log(100_000)), 30)


def test_sighup_names_only_what_it_reloads(cluster):
    path = cluster.path("decreed.toml")
    with open(path, "w", encoding="utf-8") as file:
        file.write('log-level = "error"\n')
    for flags, words in (((), "there is no --config file"),
                         (("--config", path, "--log-level", "info"), "kept the log level (flag)")):
        node = cluster.first(1, *flags)
        os.kill(node.process.pid, signal.SIGHUP)
        wait_until(words, lambda n=node, w=words: w in n.log(100_000), 30)
        expect("reloaded" not in node.log(100_000), node.log())


def test_sizes_and_missing_quotes_in_the_configuration_file(cluster):
    done = _check_config(cluster, 'data = "d"\nmemory = 536_870_912\n')
    expect(done.returncode == 0 and 'memory = "536870912"' in done.stdout, f"{done}")
    for line, words in (("memory = 512", "at least 128MiB"), ("memory = 0.5", '"512MiB"'),
                        ("memory = 512MiB", 'in quotes, as in memory = "512MiB"'),
                        ("zone = /var/d # here", ":2: put the value of 'zone' in quotes"),
                        ("listen = 127.0.0.1:1", "put the value of 'listen' in quotes"),
                        ("join = [a:1, b:2]", "put the value of 'join' in quotes"),
                        ("shards = auto", 'in quotes, as in shards = "auto"'),
                        ("name = 1", "'name' must be a string in quotes"),
                        ("leases = true\nleases = true", "redefine"),
                        ("port = 1", "unknown key 'port'; did you mean 'listen' or 'http'?")):
        done = _check_config(cluster, f'data = "d"\n{line}\n')
        expect(done.returncode == 2 and words in done.stderr, f"{line}: {done}")


def test_an_unknown_variable_gets_a_warning(cluster):
    check = ("decreed", "--data", "d", "--check-config")
    done = _run(cluster, *check, DECREE_WORKER="2", DECREE_PORT="1")
    expect((done.returncode, done.stdout) == (0, "the configuration is valid\n"), f"{done}")
    expect("did you mean DECREE_WORKERS?" in done.stderr and "DECREE_PORT " in done.stderr,
           f"{done}")
    done = _run(cluster, *check, DECREE_WORKERS="2", DECREE_ENDPOINTS="a:1", DECREE_TOKEN="t",
                DECREE_SERVICE_HOST="h", DECREE_PORT="tcp://h:1", DECREE_PORT_1_TCP="tcp://h:1")
    expect((done.returncode, done.stderr) == (0, ""), f"{done}")
    node = cluster.new_node("--shards", "1")
    node.environment = {"DECREE_WORKER": "2"}
    expect(re.search("level=warn.*DECREE_WORKER ", node.start().log(100_000)), node.log())


def _node_among(cluster, *names):
    node = cluster.new_node("--shards", "1")
    os.makedirs(node.folder)
    for name in names:
        if name.endswith("/"):
            os.mkdir(os.path.join(node.folder, name))
        else:
            with open(os.path.join(node.folder, name), "w", encoding="utf-8") as file:
                file.write("of another program")
    return node


def test_a_foreign_directory_is_refused_and_left_unchanged(cluster):
    for names, status, code in ((["notes.txt", ".gitkeep"], 2, "invalid_argument"),
                                ([".bashrc"], 2, "invalid_argument"),
                                (["log/", "src/"], 2, "invalid_argument"),
                                (["CURRENT", "IDENTITY"], 2, "invalid_argument"),
                                (["log/"], 1, "corruption")):
        node = _node_among(cluster, *names)
        before = sorted(os.listdir(node.folder))
        node.spawn()
        expect(node.ended() == status and f": {code}: " in node.log(), f"{names}: {node.log()}")
        expect(sorted(os.listdir(node.folder)) == before, f"{os.listdir(node.folder)}")


def test_harmless_files_are_kept_and_hide_no_damage(cluster):
    node = _node_among(cluster, ".gitkeep", "lost+found/", ".DS_Store").start()
    node.terminate()
    os.rename(os.path.join(node.folder, ".gitkeep"), os.path.join(node.folder, "notes.txt"))
    node.start().terminate()
    os.unlink(os.path.join(node.folder, "IDENTITY"))
    node.spawn()
    expect(node.ended() == 1 and ": corruption: " in node.log(), node.log())
