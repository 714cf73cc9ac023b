"""Applications that scale and are redeployed with empty disks. COPIES_ROUNDS=20 runs longer."""
import os
import random
import re
import signal
import subprocess
from pathlib import Path

from application_copies import Deployment, Users, require_example
from harness import expect, http_call, wait_until
from manual_shell import ROOT, Shell, manual, section_of
from scenario import put
from scheduled_backups import schedule, status
from transcript import examples_in

ROUNDS = int(os.environ.get("COPIES_ROUNDS", "1"))


def listed(node):
    return node.get_json("/v1/admin/nodes", 30)["nodes"]


def stop_together(nodes):
    for node in nodes:
        node.process.send_signal(signal.SIGTERM)
    failed = [node.log() for node in nodes if node.ended(120) != 0]
    expect(not failed, f"a node could not leave or back up: {failed}")


def scale_and_redeploy(cluster, members):
    """Three of the copies are caching clients in any case."""
    servers = cluster.of(3, 8)
    with Deployment(cluster, servers) as deployment:
        deployment.start(3)
        with Users(deployment) as users:
            for _ in range(ROUNDS):
                deployment.start(7, members)
                users.go_on()
                deployment.stop([random.choice(deployment.serving[3:])], crash=True)
                deployment.start(1, members)
                users.go_on()
                deployment.stop(deployment.serving[3:])
                for old in list(deployment.serving):
                    deployment.start(1)
                    deployment.stop([old])
                users.go_on()
        for token in users.sessions:
            users.check(token)
        expect(deployment.hits > 0, "no get came from a cache")
    wait_until("only the servers are left", lambda: len(listed(servers[0])) == 3, 60)
    cluster.wait_healthy()
    print(f"{users.answers.total()} requests, {len(users.sessions)} sessions, "
          f"{deployment.hits} hits")


def test_caching_clients_scale_from_3_to_10_and_back(cluster):
    scale_and_redeploy(cluster, members=False)


def test_ephemeral_members_scale_from_3_to_10_and_back(cluster):
    scale_and_redeploy(cluster, members=True)


def test_the_rate_limit_counts_the_orders_of_all_copies(cluster):
    with Deployment(cluster, [cluster.first(2)]) as deployment:
        deployment.start(2)
        token = deployment.call("POST", "/login", body=b"ann").body.decode()
        statuses = [deployment.call("POST", "/orders", token).status for _ in range(102)]
        expect(statuses == [201] * 100 + [429] * 2, f"{statuses}")


def test_a_cluster_of_ephemeral_nodes_shrinks_and_rolls(cluster):
    cluster.of(6, 8, "--ephemeral", "--leave-timeout", "90s")
    keys = [f"k{i}" for i in range(40)]
    for key in keys:
        put(cluster.nodes[0], key, key.encode())

    for _ in range(ROUNDS):
        stop_together(cluster.live()[:-3] or cluster.live()[:1])
        for old in cluster.live():
            new = cluster.join("--ephemeral", "--leave-timeout", "90s")
            wait_until("it is ready", lambda node=new: node.call(
                "GET", "/readyz?caught_up=true").status == 200, 90)
            stop_together([old])
        while len(cluster.live()) < 3:
            cluster.join("--ephemeral", "--leave-timeout", "90s")
    survivor = cluster.live()[0]
    expect([node["ephemeral"] for node in listed(survivor)] == [True] * 3, f"{listed(survivor)}")
    for key in keys:
        expect(survivor.call("GET", f"/v1/kv/{key}?timeout=20s").body == key.encode(), key)

    again = subprocess.run(cluster.nodes[0].command(), capture_output=True, timeout=60, check=False)
    expect(again.returncode != 0 and b"empty data directory" in again.stderr, f"{again}")


def test_of_ephemeral_nodes_that_all_stop_one_keeps_the_store(cluster):
    nodes = list(cluster.of(4, 8, "--ephemeral", "--leave-timeout", "90s"))
    for number in range(20):
        put(nodes[0], f"k{number}", b"v")
    stop_together(nodes)
    [last] = [node for node in nodes if "hold the whole store" in node.log()]
    count = last.start().get_json("/v1/kv?count=true&timeout=20s", 30)
    expect(count == {"count": 20}, f"{count}")


def test_an_empty_ephemeral_node_stays_for_the_replicas_of_those_that_leave(cluster):
    first = cluster.first(2, "--ephemeral")
    first.set(rebalance="off", repair="off", drain="off")
    cluster.join("--ephemeral")
    wait_until("both are ephemeral", lambda: all(node["ephemeral"] for node in listed(first)), 60)
    statuses = [first.call("POST", f"/v1/admin/nodes/{node}:drain").status for node in (1, 2)]
    expect(statuses == [202, 422], f"{statuses}")


def test_the_last_ephemeral_node_waits_until_a_silent_one_is_forgotten(cluster):
    *nodes, silent = cluster.of(4, 2, "--ephemeral", "--leave-timeout", "90s")
    silent.kill()
    wait_until("it is dead", lambda: "dead" in [node["state"] for node in listed(nodes[0])]
               or len(listed(nodes[0])) == 3, 60)
    stop_together(nodes)
    [last] = [node for node in nodes if "hold the whole store" in node.log()]
    expect(len(listed(last.start())) == 1, f"{listed(last)}")


def test_ephemeral_nodes_that_all_stop_make_a_last_backup(cluster):
    url = "file://" + cluster.path("location")
    schedule(cluster, url, every="1h")
    nodes = list(cluster.of(3, 4, "--ephemeral", "--leave-timeout", "90s"))
    wait_until("the first backup", lambda: status(nodes[0])["backup"]["time"], 90)
    for number in range(20):
        put(nodes[0], f"k{number}", b"v")
    stop_together(nodes)
    schedule(cluster, url, every="1h", restore=True)
    # Without a release of the location, the new node would wait for a minute.
    new = cluster.first(4)
    wait_until("the restore", lambda: new.call("GET", "/readyz").status == 200, 45)
    count = new.get_json("/v1/kv?count=true&timeout=20s", 30)
    expect(count == {"count": 20}, f"{count}")


def test_the_guide_quotes_the_example(_cluster):
    guide = Path(ROOT, "docs/many-copies.md").read_text(encoding="utf-8")
    source = Path(ROOT, "client/examples/session_service.cc").read_text(encoding="utf-8")
    blocks = re.findall(r"(?s)```cpp\n(.*?)```", guide)
    expect(blocks and all(block in source for block in blocks), f"{blocks}")


def test_the_commands_of_the_guide(cluster):
    require_example(cluster)
    shell, ports = Shell(cluster), {port: cluster.free_port() for port in ("8081", "8082")}
    server, *examples = examples_in(section_of(manual("many-copies"), "## Example"))
    lines = [re.sub("808[12]", lambda port: str(ports[port[0]]), line) for line, _ in examples]
    try:
        shell.run(server[0])
        for line, port in zip(lines, ports.values()):
            shell.launch(shell.translate(line.rstrip("& ")))
            wait_until("it listens", lambda port=port: http_call(port, "GET", "/me"), 20,
                       retry_on=(OSError,))
        said = shell.run("; echo; ".join(lines[2:])).split("\n")[1:]
        expect(said == [shown.strip() for _, shown in examples[3:]], f"{said}")
    finally:
        shell.end()
