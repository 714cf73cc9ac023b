"""What a script reads: the fields of `decree -o json` as the guide lists them; and `decree dev`."""
import json
import os
import re
import signal
import subprocess

from harness import die_with_parent, expect, http_call, wait_until
from manual_shell import manual


def _documented():
    """The fields of each command, as the table in "Scripts" has them."""
    with open(manual("cli"), encoding="utf-8") as file:
        section = file.read().partition("\n## Scripts\n")[2].partition("\n## ")[0]
    fields = {}
    for commands, text in re.findall(r"^\| (`.+?) \| (.+) \|$", section, re.MULTILINE):
        always = re.sub(r"(, each|; with|: ).*?(;|$)", ";", text)
        for command in re.findall(r"`([^`]+)`", commands):
            fields[command] = set(re.findall(r"`([^`]+)`", always))
    return fields


def test_json_has_the_documented_fields(cluster):
    cluster.first(shards=4)
    restored = cluster.first(shards=2)  # a cluster of its own
    records = cluster.path("records.jsonl")
    with open(records, "w", encoding="utf-8") as file:
        file.write('{"key":"a","value":"1"}\n')
    batch = cluster.path("batch.json")
    with open(batch, "w", encoding="utf-8") as file:
        file.write('{"ops":[{"op":"put","key":"b","value":"1"}]}')
    backup = cluster.path("backup")
    location = "file://" + cluster.path("location")
    cluster.cli("backup", location, node=cluster.nodes[0])
    snapshot = cluster.nodes[0].call("POST", "/v1/snapshots", b"").json()["id"]
    commands = {"snapshot release": [snapshot],
                "put": ["k", "v"], "cas": ["k", "v", "w"], "get": ["k"], "scan": [],
                "batch": [batch], "import": [records], "export": [cluster.path("out.jsonl")],
                "check": [], "backup": [backup], "backup verify": [backup], "restore": [backup],
                "del": ["k"], "token new": ["app"], "token add": ["app"], "compact": [],
                "upgrade finalize": [], "add": ["n", "1"], "touch": ["n", "--ttl", "1h"],
                "scan --count": [], "del --prefix": ["n"], "node list": [],
                "backups list": [location], "backups fetch": [location, cluster.path("fetched")],
                "backups prune": [location, "--keep", "1d"], "backups init": [location],
                "restore --abandon": []}
    documented = _documented()
    expect(set(documented) == {*commands, "watch", "dev"}, f"{documented}")
    for command, arguments in commands.items():
        node = restored if command.startswith("restore") else cluster.nodes[0]
        if command == "restore --abandon":
            after = node.get_json("/v1/admin/store")["restore"]["attempt"]
            node.call("POST", "/v1/admin/store:begin-restore", json.dumps({"after": after}))
        done = cluster.cli("-o", "json", *command.split(), *arguments, node=node)
        expect(done.returncode == 0, f"{command}: {done}")
        answer = json.loads(done.stdout)
        expect(set(answer) == documented[command], f"{command}: {answer} {documented[command]}")


def test_a_cluster_to_try_things(cluster):
    """`decree dev`: three nodes in one process, until Ctrl-C."""
    environment = {**os.environ, "TMPDIR": cluster.folder}
    process = subprocess.Popen([cluster.program("decree"), "-o", "json", "dev", "--shards", "4"],
                               stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, env=environment,
                               preexec_fn=die_with_parent)
    try:
        answer = json.loads(process.stdout.readline())
        expect(set(answer) == _documented()["dev"], f"{answer}")
        ports = [int(node["http"].rpartition(":")[2]) for node in answer["nodes"]]
        expect(len(ports) == 3 and os.path.isdir(answer["data"]), f"{answer}")
        put = http_call(ports[0], "PUT", "/v1/kv/a", b"1")
        expect(put.status == 201, f"{put}")
        expect(http_call(ports[2], "GET", "/v1/kv/a").body == b"1", "another node answers, too")
        expect(http_call(ports[1], "GET", "/ui/").status == 200, "the dashboard")
        wait_until("three copies of each", lambda: http_call(
            ports[0], "GET", "/v1/admin/cluster").json()["shards_under_replicated"] == 0, 60)
    finally:
        process.send_signal(signal.SIGINT)
        status = process.wait(60)
        process.stdout.close()
    expect(status == 130, f"Ctrl-C ends it with 130: {status}")
    expect(not os.path.exists(answer["data"]), "and nothing is left")
