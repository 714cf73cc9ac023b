"""What Prometheus reads, and the rules and the dashboard that are made of it."""
import json
import os
import re
import shutil
import signal
import subprocess

import yaml

from credentials import with_tls
from harness import expect, wait_until
from load import kv

PACKAGING = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../..", "server",
                         "packaging")
UNITS = ("_seconds", "_bytes", "_total", "_info")


def _families(text):
    """Each metric's kind and samples; what breaks the format fails here."""
    families, current = {}, None
    for line in text.splitlines():
        if line.startswith("# HELP "):
            current = line.split()[2]
            expect(current not in families and line.split(" ", 3)[3], f"told twice: {line}")
            families[current] = [None, {}]
        elif line.startswith("# TYPE "):
            expect(line.split()[2] == current, f"{line} after the help of {current}")
            families[current][0] = line.split()[3]
        else:
            series, value = line.rsplit(" ", 1)
            name = re.match(r"[a-z_]+", series).group()
            known = name == current or (families[current][0] == "histogram" and
                                        re.fullmatch(current + "_(bucket|sum|count)", name))
            expect(known and series not in families[current][1], f"{line} below {current}")
            families[current][1][series] = float(value)
    return families


def _check_histogram(name, samples):
    """Buckets grow, and the last one has all."""
    rows = {}
    for series, value in samples.items():
        if "_bucket" in series:
            rows.setdefault(re.sub(r",?le=.*", "", series), []).append(value)
    for series, counts in rows.items():
        total = samples[series.replace("_bucket", "_count").rstrip("{") +
                        ("}" if "=" in series else "")]
        expect(counts == sorted(counts) and counts[-1] == total, f"{name}: {series} {counts}")


def _told(node):
    return _families(node.call("GET", "/metrics").body.decode())


def test_metrics_keep_to_the_conventions(cluster):
    location = "file://" + cluster.path("backups")  # only then are there metrics of backups
    cluster.outfit = lambda node: node.environment.update(DECREE_BACKUP_TO=location)
    with_tls(cluster, 3)
    cluster.wait_healthy()
    nodes = cluster.nodes
    for i in range(50):
        expect(nodes[i % 3].call("PUT", kv(f"k{i}"), b"v").status == 201, "a put")

    def told():
        return [_told(node) for node in nodes]

    def written():
        series = 'decree_requests_total{op="write"}'
        return sum(families["decree_requests_total"][1][series] for families in told())

    wait_until("the writes are counted", lambda: written() >= 50, 20)
    for name in ("decree_disk_sync_duration_seconds", "decree_disk_log_bytes_total",
                 "decree_commit_duration_seconds", "decree_apply_duration_seconds",
                 "decree_request_duration_seconds", "decree_peer_sent_bytes_total",
                 "decree_peer_round_trip_seconds", "decree_moves_total",
                 "decree_move_duration_seconds", "decree_elections_won_total",
                 "decree_tls_certificate_expiry_timestamp_seconds"):
        expect(any(sum(f[name][1].values()) > 0 for f in told()), f"{name} counts nothing")
    for name in ("decree_disk_background_share", "decree_worker_delay_seconds"):
        wait_until(f"{name} has samples", lambda: any(f[name][1] for f in told()), 20)
    for name in ("running", "paused"):
        expect(all(f[f"decree_disk_background_{name}_seconds_total"][1] for f in told()), name)
    for families in told():
        for name, (kind, samples) in families.items():
            expect(kind in ("counter", "gauge", "histogram"), f"{name} is a {kind}")
            expect((kind == "counter") == name.endswith("_total"), f"{name} is a {kind}")
            expect(kind != "histogram" or name.endswith(UNITS), f"{name} has no unit")
            if kind == "histogram":
                _check_histogram(name, samples)
        expect(families["decree_peer_up"][1], "it knows its peers")
    _ask_promtool(nodes)

    def names_with_those_of_the_cluster():
        pages = told()
        tell = sum("decree_nodes_up" in families for families in pages)
        return tell == 1 and {name for families in pages for name in families}

    _check_names(wait_until("one node tells of it", names_with_those_of_the_cluster, 20))


def _ask_promtool(nodes):
    """What Prometheus itself thinks of pages and rules, where Debian's package of it is."""
    promtool = shutil.which("promtool")
    if not promtool:
        return
    pages = [node.call("GET", "/metrics").body for node in nodes]
    for command, said in [(["check", "rules", os.path.join(PACKAGING, "alerts.yaml")], b""),
                          *((["check", "metrics"], page) for page in pages)]:
        done = subprocess.run([promtool, *command], input=said, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, timeout=60, check=False)
        expect(done.returncode == 0, f"promtool {command}: {done.stdout.decode()}")


def test_there_are_as_many_series_for_many_shards(cluster):
    def names(node):
        expect(node.call("PUT", kv("k"), b"v").status == 201, "a put")
        wait_until("it tells of the cluster", lambda: "decree_nodes_up" in _told(node), 20)
        folder = re.escape(node.folder)
        return {re.sub(folder, "", series) for _, samples in _told(node).values()
                for series in samples}

    few, many = (names(cluster.new_node("--shards", n).start(180)) for n in ("8", "256"))
    expect(few == many, f"{few ^ many}")
    expect(len(few) < 400, f"{len(few)} series")


def _check_names(known):
    """Alerts and dashboard ask for nothing that no node tells."""
    with open(os.path.join(PACKAGING, "alerts.yaml"), encoding="utf-8") as file:
        rules = [rule for group in yaml.safe_load(file)["groups"] for rule in group["rules"]]
    with open(os.path.join(PACKAGING, "grafana.json"), encoding="utf-8") as file:
        panels = json.load(file)["panels"]
    asked = [rule["expr"] for rule in rules]
    asked += [target["expr"] for panel in panels for target in panel["targets"]]
    expect(len(rules) > 8 and len(panels) > 8, "there are some")
    for expression in asked:
        for name in re.findall(r"\b(?:decree|process)_[a-z_]+", expression):
            expect(re.sub("_bucket$", "", name) in known, f"{name} of {expression}")
    for rule in rules:
        expect({"summary", "action"} <= set(rule["annotations"]), f"{rule} says what to do")


def _is_stopped(pid):
    with open(f"/proc/{pid}/stat", encoding="utf-8") as file:
        return file.read().rsplit(")", 1)[1].split()[0] == "T"


def test_a_slow_write_that_is_never_chosen_is_told(cluster):
    """Its leader hears from no majority, and gives up."""
    flags = ["--slow-request-ms", "1", "--election-min-ms", "3000", "--election-max-ms", "4000"]
    cluster.first(4, *flags).set(rebalance="off")  # or the balancer may change the leader
    for _ in range(2):
        cluster.join(*flags)
    cluster.wait_healthy()
    put = cluster.nodes[0].call("PUT", kv("k"), b"v")
    shard = int(put.headers["Decree-Shard"])
    leader = next(node for node in cluster.nodes if node.id == int(put.headers["Decree-Node"]))
    others = [node.process.pid for node in cluster.nodes if node is not leader]
    for pid in others:
        os.kill(pid, signal.SIGSTOP)
    wait_until("the others stand still", lambda: all(_is_stopped(pid) for pid in others), 20)
    answer = leader.call("PUT", kv("k") + "?timeout=1s", b"w")
    expect(answer.status in (503, 504), f"nobody else is there: {answer}")
    wait_until("the log has its steps", lambda: re.search(
        rf"slow write: shard {shard}, batch of 1: [^;]* before it was proposed; never chosen",
        leader.log(1 << 20)), 20)


def test_no_key_and_no_value_is_logged(cluster):
    """Whatever happens to them: writes, errors, slow requests, a move, a start from the log."""
    flags = ["--slow-request-ms", "1"]
    cluster.first(8, *flags)
    for _ in range(3):
        cluster.join(*flags)
    cluster.wait_healthy()
    first = cluster.nodes[0]
    key, value = kv("SecretKey"), b"SecretValue"
    once = {"Idempotency-Key": "SecretName"}
    for method, target, body, headers, status in [
            ("PUT", key, value, once, 201), ("PUT", key, b"SecretOther", once, 422),
            ("PUT", key, value, {"If-Match": '"9999"'}, 412),
            ("PUT", key + "?ttl=x", value, {}, 400),
            ("PUT", kv("SecretKey" * 200), value, {}, 400), ("PUT", key, value * 100000, {}, 413),
            ("GET", key, None, {}, 200), ("GET", kv("SecretGone"), None, {}, 404),
            ("GET", "/v1/kv?prefix=Secret&cursor=SecretCursor", None, {}, 400),
            ("GET", "/v1/SecretPath", None, {}, 404),
            ("POST", "/v1/batch", b'{"ops":[{"op":"put","key":"SecretKey"}]}', {}, 400),
            ("DELETE", kv("SecretGone"), None, {}, 204)]:
        answer = first.call(method, target, body, headers)
        expect(answer.status == status, f"{method} {target[:40]} {headers}: {answer}")
    for command in (["put", "SecretKey", "SecretValue"], ["cas", "SecretKey", "SecretOld", "x"],
                    ["get", "SecretGone"], ["scan", "--prefix", "Secret"]):
        expect(cluster.cli(*command).returncode in (0, 3, 4), f"{command}")
    shard = cluster.shards()[int(first.call("GET", key).headers["Decree-Shard"])]
    holders = {replica["node"] for replica in shard["replicas"]}
    target = next(node.id for node in cluster.nodes if node.id not in holders)
    body = json.dumps({"shard": shard["id"], "from": shard["leader"], "to": target})
    expect(first.call("POST", "/v1/admin/moves", body).status in (202, 409), "it moves")
    cluster.wait_healthy()
    for node in cluster.nodes:
        node.kill()
        node.start()
    cluster.wait_healthy()
    expect(first.call("GET", key).body == value, "all is there")
    logs = "".join(node.log(1 << 30) for node in cluster.nodes)
    expect("slow " in logs, "there were slow requests")
    found = [line for line in logs.splitlines() if "Secret" in line]
    expect(not found, f"the log tells: {found[:3]}")
