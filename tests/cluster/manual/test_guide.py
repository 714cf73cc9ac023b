"""Runs the commands of the manual (only ports, addresses and paths differ), and checks that its
reference pages are complete."""
import glob
import json
import os
import re

from certificates import Authority
from harness import expect, http_call, wait_until
from manual_shell import (ROOT, Shell, commands_of, commands_within, follow_getting_started, manual,
                          output_of, section_of)
from object_stores import FaultyS3

PAGES = ("getting-started", "http-api", "cli", "import-export", "configuration", "errors",
         "deployment", "operations", "upgrades", "backup-and-recovery", "monitoring", "security",
         "transactions", "cpp", "scheduled-backups", "rebalancing")

# Values for the placeholders of commands within sentences.
MEANT = {"--to NODE": "--to 2", "NODE": "1", "SHARD": "0", "ID": "1", "NAME": "app",
         "COMMAND": "get", "FILE": "records", "DIR": "backups", "URL": "file://$PWD/location"}


def test_backups(cluster):
    shell = Shell(cluster)
    try:
        shell.run("build/decreed --data n1 --shards 8 &")
        shell.run("for i in $(seq 20); do build/decree put user/$i value$i; done")
        shell.follow(manual("backup-and-recovery"), "## Back up")
        shell.follow(manual("backup-and-recovery"), "## Restore\n")
        before = shell.run("build/decree scan")
        shell.run("build/decree del --prefix user/")
        shell.follow(manual("backup-and-recovery"), "## Get back a deleted prefix")
        expect(shell.run("build/decree scan") == before, "the deleted keys are back")
        # In a pipe, the results are worded differently.
        whole = shell.run("build/decree backup verify backups/monday")
        expect("20 records in 8 shards: the backup is whole" in whole, whole)
        shell.run("build/decree --endpoints 127.0.0.1:4743 del --prefix user/")
        restored = shell.run("build/decree --endpoints 127.0.0.1:4743 restore backups/monday")
        expect("20 records in 1 shard, read back and equal" in restored, restored)
    finally:
        shell.end()


def test_scheduled_backups(cluster):
    shell, page = Shell(cluster), manual("scheduled-backups")
    with FaultyS3() as s3:
        shell.environment.update(s3.environment, URL=s3.url("shop"))
        try:
            shell.follow(page, "## Set up backups")
            before = shell.run("build/decree scan")
            shell.follow(page, "## Run a restore drill")
            shell.run("build/decree rebalance set move_rate_bytes_per_s 1234567")
            shell.run("build/decree token add shop")
            newest = shell.run('build/decree backups list "$URL"').splitlines()[-1].split()[0]
            translate = shell.translate
            shell.translate = lambda line: re.sub(r"--at \S+", f"--at {newest}", translate(line))
            shell.follow(page, "## Undo a delete")
            expect(shell.run("build/decree scan") == before, "the deleted keys are back")
            for node in shell.background:  # after a crash, a successor waits for a minute
                node.terminate()
                node.wait()
            shell.follow(page, "## Rebuild after losing every node")
            expect(shell.run("build/decree scan") == before, "the new cluster has the keys")
            state = shell.run("build/decree -o json rebalance status; build/decree token list")
            expect("1234567" in state and "shop" in state, f"settings and tokens: {state}")
            shell.follow(page, "### Encryption")
            shell.follow(page, "## Retention")
        finally:
            shell.end()


def test_the_walk(cluster):
    shell = Shell(cluster)
    try:
        follow_getting_started(shell)
        shell.run("seq 100 | sed 's|.*|user/&\\tvalue &|' | build/decree import -")
        page, outputs = manual("operations"), {}
        shell.follow(page, "## Add a node")
        expect(len(shell.background) == 4, "four nodes were started")

        def has_its_share():
            nodes = http_call(shell.ports["4780"], "GET", "/v1/admin/nodes").json()["nodes"]
            return len(nodes) == 4 and abs(nodes[3]["replicas"] - 6) <= 1

        wait_until("the fourth node has its share of the replicas", has_its_share, 60)
        shell.run("build/decree rebalance status --watch")
        for heading in re.findall(r"(?m)^## .*\n", _text("operations")):
            if heading != "## Add a node\n" and commands_of(page, heading):
                outputs.update(shell.follow(page, heading))
        expect("all replicas are equal" in outputs["build/decree check"], f"{outputs}")
        nodes = http_call(shell.ports["4780"], "GET", "/v1/admin/nodes").json()["nodes"]
        expect([n["state"] for n in nodes] == ["up", "up", "up", "removed"], f"{nodes}")
        expect("move_done" in shell.run("build/decree log --shard 0"), "the log has the moves")
    finally:
        shell.end()


def test_rebalancing(cluster):
    shell, page = Shell(cluster), manual("rebalancing")
    try:
        _start_three_nodes(shell)
        shell.run("seq 10000 | sed 's|.*|user/&\\tname &|' | build/decree import -")
        _translate_move_id(shell)
        outputs = shell.follow(page, "## Watch a rebalance", any_numbers=True)
        plan = output_of(outputs, "plan --explain")
        expect("(target 6), node 4 has 0 (target 6)" in plan, plan)
        move = " ".join(output_of(outputs, "move show").split())
        expect("SHARD 0 FROM 1 TO 4 STAGE done" in move, move)

        def even():
            nodes = http_call(shell.ports["4780"], "GET", "/v1/admin/nodes").json()["nodes"]
            return [abs(node["replicas"] - 6) <= 1 for node in nodes] == [True] * 4

        wait_until("every node is within one replica of the mean", even, 60)
        [set_mark] = commands_of(page, "## Relieve large disks earlier")
        shell.run("build/" + set_mark)
    finally:
        shell.end()


def test_administration_over_http(cluster):
    shell = Shell(cluster)
    try:
        _start_three_nodes(shell)
        shell.run("build/decree rebalance off")  # so that node 4 lacks shard 0
        _join(shell, 4)
        _wait_for_status(shell, nodes_up=4)
        _translate_move_id(shell)
        outputs = shell.follow(manual("http-api"), "## Administration", any_numbers=True)
        move = json.loads(output_of(outputs, "/moves/"))
        expect((move["shard"], move["from"], move["to"]) == (0, 1, 4), f"{move}")
    finally:
        shell.end()


def test_what_kubectl_executes(cluster):
    """Local nodes with the names of the pods stand in for Kubernetes."""
    shell = Shell(cluster)
    try:
        _start_three_nodes(shell)
        _join(shell, 4, "--name decree-3")
        _wait_for_status(shell, nodes_up=4)
        for command in commands_of(manual("deployment"), "## Containers and Kubernetes"):
            if command.startswith("kubectl exec"):
                shell.run("build/" + command.partition(" -- ")[2])
        _wait_for_status(shell, nodes_total=3, shards_healthy=8)
    finally:
        shell.end()


def test_three_machines_that_start_together(cluster):
    shell = Shell(cluster)
    try:
        ca = Authority(cluster.folder)
        ca.issue("node", names="IP:127.0.0.1,IP:127.0.0.2,IP:127.0.0.3")
        ca.issue_to_client("client")
        [command] = commands_of(manual("deployment"), "## Three machines")
        for machine in "123":
            own = "build/" + command.replace("/var/lib/decree", f"machine{machine}")
            for door in ("--listen", "--http"):
                own = own.replace(f"{door} 10.0.0.1", f"{door} 127.0.0.{machine}")
            shell.launch(shell.translate(own.replace("10.0.0.", "127.0.0.")))

        def together():
            try:
                answer = http_call(shell.ports["4780"], "GET", "/v1/admin/cluster",
                                   tls=ca.context("client"))
            except OSError:
                return False
            return answer.status == 200 and answer.json()["nodes_up"] == 3

        wait_until("one cluster of three", together, 60)
    finally:
        shell.end()


def test_commands_within_sentences(cluster):
    shell = Shell(cluster)
    try:
        shell.run("build/decreed --data n1 &")
        commands = [command for page in PAGES for command in commands_within(_text(page))]
        expect(len(commands) > 15, f"{commands}")
        for command in sorted(set(commands)):
            command = re.sub(r"^decree (import|export)$", r"\g<0> FILE", command)  # only named
            for word, meant in MEANT.items():
                command = command.replace(word, meant)
            shell.expect_known(re.sub(r"^decree ", "build/decree ", command))
    finally:
        shell.end()


def test_unsafe_recovery(cluster):
    survivor = cluster.of(3, 2)[0]
    expect(survivor.call("PUT", "/v1/kv/k?timeout=9s", b"v").status == 201, "a key is written")
    cluster.expect_equal_replicas()
    for node in cluster.nodes[1:]:
        node.kill()
    shell = Shell(cluster)
    shell.environment["DECREE_ENDPOINTS"] = f"127.0.0.1:{survivor.rpc}"
    shell.follow(manual("backup-and-recovery"), "### Save what survives")
    expect('"key":"k","value":"v"' in shell.run("cat rescue.jsonl"), "the export")
    survivor.kill()
    shell.follow(manual("backup-and-recovery"), "### Recover the shards")
    survivor.start()
    wait_until("the survivor serves", lambda: survivor.call("GET", "/v1/kv/k").body == b"v", 30)


def test_a_lost_zone(cluster):
    shell = Shell(cluster)
    try:
        shell.run("build/decreed --data node1 --zone a --shards 8 &")
        for number, zone in ((1, "b"), (2, "c")):
            shell.run(f"build/decreed --data node{number + 1} --zone {zone} --join 127.0.0.1:4740 "
                      f"--listen 127.0.0.1:474{number} --http 127.0.0.1:478{number} &")
        shell.run("build/decree --timeout 20s put k v")
        _wait_for_status(shell, nodes_up=3, shards_under_replicated=0, moves_active=0)
        shell.background[2].kill()
        shell.follow(manual("backup-and-recovery"), "## Recover from a lost zone")
        translate = shell.translate
        shell.translate = lambda line: translate(re.sub(r"(drain|remove) 4", r"\1 3", line))
        shell.follow(manual("operations"), "## Drain and remove a node", any_numbers=True)
        _wait_for_status(shell, nodes_up=3, nodes_total=3, shards_healthy=8)
        expect(shell.run("curl -f http://127.0.0.1:4783/v1/kv/k") == "v", "the new node serves")
    finally:
        shell.end()


def test_the_transfer(cluster):
    shell = Shell(cluster)
    try:
        shell.run("build/decreed --data n1 &")
        *_, transfer = shell.follow(manual("transactions"))
        expect('"status":412' in shell.run(transfer), "the versions have changed")
        expect(shell.run("build/decree scan") == "alice\t70\nbob\t30\n", "the balances")
    finally:
        shell.end()


def test_examples_of_the_command_line(cluster):
    """On a new store, as a reader of that page alone has it."""
    shell = Shell(cluster)
    try:
        shell.run("build/decreed --data n1 &")
        shell.follow(manual("cli"))
    finally:
        shell.end()


def test_examples_of_the_reference_pages(cluster):
    [settings] = re.findall(r"(?ms)^```toml\n(.*?)^```", _text("configuration"))
    with open(cluster.path("decreed.toml"), "w", encoding="utf-8") as file:
        file.write(settings)
    shell = Shell(cluster)
    try:
        shell.run("build/decreed --data n1 &")
        outputs = {}
        for heading in re.findall(r"(?m)^## .*\n", _text("http-api")):
            # Administration needs four nodes, and has its own test.
            if heading != "## Administration\n" and commands_of(manual("http-api"), heading):
                outputs.update(shell.follow(manual("http-api"), heading))
        for page in ("errors", "configuration", "monitoring"):
            outputs.update(shell.follow(manual(page)))
        for command, wanted in (("prefix=user/", '"key":"user/1","value":"Ada"'),
                                ("/v1/batch", '"created":true'),
                                ("--print-config", 'zone = "rack-1"'),
                                ("/metrics", "decree_ready 1")):
            expect(wanted in output_of(outputs, command), f"{command}: {outputs}")
        shell.follow(manual("import-export"))
        expect('"value":"Lima","expires_at":' in shell.run("cat cities.jsonl"), "the TTL")
        changed = json.loads(shell.run("build/decree -o json rebalance status"))
        expect(changed["move_rate_bytes_per_s"] == 32 << 20, f"{changed}")
        _expect_documented("configuration", changed, at_least=10)
    finally:
        shell.end()


def test_the_reference_pages_are_complete(cluster):
    shell = Shell(cluster)
    flags = re.findall(r"--[a-z][a-z-]+", shell.run("build/decreed --help"))
    _expect_documented("configuration", flags, at_least=37)
    commands = re.findall(r"at='decree ([a-z -]+)'", shell.run("build/decree completion bash"))
    _expect_documented("cli", commands, at_least=50)

    enumerators = re.search(r"(?s)enum class Errc .*?kOk = 0,(.*?)\};",
                            _sources("kv/include/decree/result.h"))[1]
    codes = [re.sub(r"\B([A-Z])", r"_\1", name).lower()
             for name in re.findall(r"\bk(\w+) = ", enumerators)]
    server = _sources("server/**/*.cc")
    codes += re.findall(r'\{\s*[45]\d\d,\s*"([a-z_]+)"', server)
    _expect_documented("errors", codes, at_least=26)
    # From the source, because a node exports some metrics only with TLS or as placement leader.
    metrics = re.findall(r'"((?:decree|process)_[a-z_]+)', server)
    _expect_documented("monitoring", metrics, at_least=50)
    alarms = re.search(r"x-extensible-enum: \[(all_shards_majority[^]]*)",
                       _sources("server/openapi.yaml"))[1]
    _expect_documented("monitoring", re.findall(r"\w+", alarms), at_least=18)


def _start_three_nodes(shell):
    shell.run("build/decreed --data node1 --shards 8 &")
    for node in (2, 3):
        _join(shell, node)
    _wait_for_status(shell, nodes_up=3, shards_healthy=8, failures_tolerated=1, moves_active=0)


def _join(shell, node, flags=""):
    shell.run(f"build/decreed --data node{node} {flags} --listen 127.0.0.1:474{node - 1} "
              f"--http 127.0.0.1:478{node - 1} --join 127.0.0.1:4740 &")


def _translate_move_id(shell):
    """The manual's move 19 stands for the newest one."""
    translate = shell.translate

    def newest(_):
        moves = http_call(shell.ports["4780"], "GET", "/v1/admin/moves").json()["moves"]
        return str(max(move["id"] for move in moves))

    shell.translate = lambda line: translate(re.sub(r"(?<=[ /])19$", newest, line))


def _wait_for_status(shell, **wanted):
    def reached():
        return wanted.items() <= http_call(shell.ports["4780"], "GET",
                                           "/v1/admin/cluster").json().items()

    wait_until(f"the status has {wanted}", reached, 60)


def _text(page):
    return section_of(manual(page), "")


def _sources(pattern):
    paths = glob.glob(os.path.join(glob.escape(ROOT), pattern), recursive=True)
    return "".join(section_of(path, "") for path in paths)


def _expect_documented(page, names, at_least):
    """Each name begins a code span. `at_least` catches a search that no longer finds the names."""
    names, text = sorted(set(names)), _text(page)
    expect(len(names) >= at_least, f"only {len(names)} names found for {page}.md: {names}")
    missing = [name for name in names if not re.search(f"`{re.escape(name)}[` {{]", text)]
    expect(not missing, f"docs/{page}.md does not mention {missing}")
