"""`decree status` warns before things fail, and guides an upgrade."""
import json
import re
import signal

from certificates import Authority
from credentials import bearer, with_tokens
from harness import expect, wait_until


def alarms(node, kind, headers=None):
    answer = node.call("GET", "/v1/admin/cluster?timeout=20s", headers=headers, timeout=30)
    expect(answer.status == 200, f"{answer}")
    return [alarm for alarm in answer.json()["alarms"] if alarm.get("kind") == kind]


def metric(node, series, headers=None):
    text = node.call("GET", "/metrics", headers=headers).body.decode()
    found = re.search(rf"(?m)^{re.escape(series)} (\S+)$", text)
    return float(found[1]) if found else None


def start_with_tls(cluster, ca, days):
    ca.issue_to_client("client")
    cluster.tls, cluster.cli_flags = ca.context("client"), ca.flags("client")
    ca.issue("node1", days=days)
    return cluster.first(1, *ca.flags("node1"))


def test_a_certificate_that_expires_within_two_weeks(cluster):
    ca = Authority(cluster.path("ca"))
    first = start_with_tls(cluster, ca, 15)
    ca.issue("node2", days=13)
    second = cluster.join(*ca.flags("node2"))
    found = wait_until("the alarm", lambda: alarms(first, "certificate_expiry"), 30)
    expect([alarm["node"] for alarm in found] == [second.id], f"{found}")
    words = "the certificate of node 2 or of its CA expires within 13 days"
    expect(words.encode() in cluster.cli("status").stdout, "the status lacks it")
    expect(second.log(1 << 20).count(words) == 1, second.log())
    ca.issue("node2")
    second.process.send_signal(signal.SIGHUP)
    wait_until("the alarm ends", lambda: not alarms(first, "certificate_expiry"), 30)


def test_a_ca_that_expires_first(cluster):
    node = start_with_tls(cluster, Authority(cluster.path("ca"), days=1), 365)
    [alarm] = wait_until("the alarm", lambda: alarms(node, "certificate_expiry"), 30)
    expect("expires within a day" in alarm["reason"], f"{alarm}")
    wait_until("it does not page", lambda: metric(node, "decree_alarms") == 0, 30)


def test_snapshots_near_a_limit(cluster):
    tokens = with_tokens(cluster)
    [node] = cluster.nodes
    boss = bearer(tokens["boss"])

    def take(name, count):
        for _ in range(count):
            answer = node.call("POST", "/v1/snapshots?ttl=1h&prefix=app/%7Bt%7D", b"",
                               bearer(tokens[name]), 30)
            expect(answer.status == 201, f"{answer}")

    def limits():
        return [alarm["limit"] for alarm in alarms(node, "snapshot_limit", boss)]

    take("app", 204)
    series = 'decree_read_snapshot_limit_usage_ratio{limit="count_per_token"}'
    wait_until("the metric", lambda: metric(node, series, boss) == 0.79, 30)
    expect(limits() == [], "an alarm below 80 %")
    take("app", 1)
    wait_until("the alarm for one token", lambda: limits() == ["count_per_token"], 30)
    for name in ("reader", "writer", "boss"):
        take(name, 205)
    wait_until("the alarm for the node", lambda: limits() == ["count", "count_per_token"], 30)
    log = node.log(1 << 20)
    expect(log.count("use 80 % of their limit on count") == 2, log)
    released = node.call("DELETE", "/v1/admin/snapshots?timeout=20s", None, boss, 30).json()
    expect(released == {"released": 820, "unanswered": []}, f"{released}")
    wait_until("the alarms end", lambda: limits() == [], 30)


def test_nodes_with_all_shards_that_hold_the_majority(cluster):
    first = cluster.of(2, 2)[0]
    cluster.join("--all-shards")
    cluster.wait_healthy()
    expect(not alarms(first, "all_shards_majority"), "one such node of three voters")
    cluster.join("--all-shards")
    wait_until("node 4 lacks voters", lambda: alarms(first, "all_shards_unmet"), 60)
    expect(not alarms(first, "all_shards_majority"), "two such nodes share one voter of three")
    first.set(replicas=1)

    def counted():
        return [metric(node, "decree_shards_all_shards_majority") for node in cluster.nodes]

    wait_until("they hold the only voter of both shards", lambda: 2 in counted(), 60)
    [alarm] = alarms(first, "all_shards_majority")
    expect("(node 3, node 4) hold most voters of shards 0, 1" in alarm["reason"], f"{alarm}")


def test_the_versions_of_nodes_and_the_last_step_of_an_upgrade(cluster):
    first = cluster.first(1, "--format-level", "7", "--auto-finalize", "off")
    second = cluster.join("--auto-finalize", "off")
    version = first.get_json("/version")["version"]

    def output(*arguments):
        return cluster.cli("--timeout", "20s", *arguments, node=first).stdout.decode()

    def versions():
        nodes = json.loads(output("-o", "json", "node", "list"))["nodes"]
        return [node["version"] for node in nodes]

    wait_until("both versions", lambda: versions() == [version] * 2, 30)
    table = [line.split() for line in output("-o", "table", "node", "list").splitlines()]
    expect([row[3] for row in table] == ["VERSION", version, version], f"{table}")
    expect(output("node", "list").split("\t")[3].endswith(f":{first.rpc}"), "plain output stays")
    wait_until("the advice", lambda: "decree upgrade finalize" in output("status"), 30)
    output("upgrade", "finalize")
    expect("finalize" not in output("status"), "the advice stays")
    second.kill()
    wait_until("one version is unknown", lambda: versions() == [version, None], 60)
