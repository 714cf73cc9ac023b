"""What each release stored opens whole: see tests/testdata/recordings/README.md."""
import json
import os
import subprocess
from pathlib import Path

import recordings
from batches import op
from harness import expect, wait_until
from load import kv
from recordings import call, contents, expect_same

GROUP = "hurt"  # the clocks are set by a preloaded library
RELEASES = [f"0.{minor}.0" for minor in range(1, 8)]
HALF_FINALIZED = ["0.7.0-placement-behind", "0.7.0-meta-behind"]
ONE_YEAR_S = 365 * 24 * 3600


def _settled(keys):
    """Those that were written before the load during which the nodes were killed."""
    return {key: record for key, record in keys.items() if not key.startswith("load/")}


def _expect_every_feature(node):
    """Without any `upgrade finalize`."""
    wait_until("the cluster is at level 7 or above",
               lambda: node.get_json("/v1/admin/cluster")["format_level"] >= 7, 60)
    ops = [op("add", f"new/{i}", delta=1) for i in range(16)]
    session = node.call("POST", "/v1/sessions").json()["session"]
    for _ in range(2):
        call(node, "POST", f"/v1/batch?session={session}&sequence=1", json.dumps({"ops": ops}))
    snapshot = call(node, "POST", "/v1/snapshots").json()["id"]
    call(node, "POST", "/v1/batch", json.dumps({"ops": ops}))
    for query, value in ((f"&snapshot={snapshot}", "1"), ("", "2")):
        items = call(node, "GET", "/v1/kv?prefix=new/" + query).json()["items"]
        expect([item["value"] for item in items] == [value] * len(ops), f"{query}: {items}")
    wait_until("moves are verified by checksums",
               lambda: node.get_json("/v1/admin/settings")["move_verify"] == "checksums", 30)
    expect(node.get_json("/v1/admin/settings")["split"] == "off", "the upgrade turned split on")


def _start_without(cluster, name, late):
    """A majority starts first, so a vote that only the late node holds is not chosen."""
    expected = recordings.unpack(name, cluster.folder)
    with recordings.own_network():
        nodes = recordings.recorded_nodes(cluster, expected)
        majority = [node for node in nodes if node.number != late]
        recordings.start_together(majority)
        recordings.repeat_writes(majority[0], expected["writes"])
        found = recordings.repeat_batches(majority[1], expected["batches"])
        expect_same("keys", found, expected["keys"])
        served = contents(majority[0])
        third = nodes[late - 1].start(60)
        recordings.finish_move(cluster, expected["move"], late)
        recordings.await_key_count(cluster, len(expected["keys"]))
        expect_same("keys", contents(third), served)
        cluster.expect_equal_replicas()
        _expect_every_feature(third)
        cluster.expect_equal_replicas()


def _replay(cluster, name, seconds_later=60):
    """One replica of each group has rows that the release wrote. The others replay those slots."""
    expected = recordings.unpack(name, cluster.folder)
    with recordings.own_network():
        nodes = recordings.recorded_nodes(cluster, expected, seconds_later)
        recordings.start_together(nodes)
        expect_same("keys", _settled(contents(nodes[0])), _settled(expected["keys"]))

        def compare():
            done = cluster.cli("--timeout", "30s", "-o", "json", "check", seconds=120)
            report = json.loads(done.stdout or "{}")
            expect(not report.get("different"), f"the replicas differ: {report}")
            return done.returncode == 0
        wait_until("all replicas are compared", compare, 60)


def _recover(cluster, name, survivor):
    """The survivor may lack batches of the load, but nothing from before. Alone, it cannot tell how
    long it was down, so its keys live that much longer."""
    expected = recordings.unpack(name, cluster.folder)
    with recordings.own_network():
        node = recordings.recorded_nodes(cluster, expected)[survivor - 1]
        lost = ",".join(str(number) for number in (1, 2, 3) if number != survivor)
        done = subprocess.run(
            [node.program, "--data", node.folder, *node.flags, "--recover", "all", "--lost", lost,
             "--left", str(survivor), "--accept-loss"], env=os.environ | node.environment,
            capture_output=True, timeout=120, check=False)
        expect(done.returncode == 0, f"{done}")
        found = contents(node.start(60))
        for key, record in _settled(found).items():
            expiry = expected["keys"].get(key, record)[2]
            if expiry and 0 <= record[2] - expiry < 600_000:
                record[2] = expiry
        expect_same("keys", _settled(found), _settled(expected["keys"]))
        wrong = [key for key in found if found[key][0] != expected["keys"].get(key, [None])[0]]
        expect(not wrong, f"values that no client wrote: {wrong}")
        _expect_every_feature(node)
        cluster.expect_equal_replicas()


def _load(cluster, expected, *command, keeps_ttls=True):
    """Into a new node. Versions are new, and an expiry moves by the time that the command takes."""
    node = cluster.first(2)
    done = subprocess.run(
        [cluster.program("decree"), "--endpoints", f"{node.host}:{node.rpc}", "--timeout", "30s",
         *command], env=os.environ | node.environment, capture_output=True, check=False)
    expect(done.returncode == 0, f"{done}")
    found = {item["key"]: item for item in recordings.scan(node)}
    expect_same(f"values of {command}", {key: item["value"] for key, item in found.items()},
                {key: record[0] for key, record in expected["keys"].items()})
    for key, (_, _, expiry) in expected["keys"].items():
        wanted = expiry if keeps_ttls and expiry else 0
        expect(abs(found[key].get("expires_at", 0) - wanted) < 60_000,
               f"{command}: {found[key]} should expire at {wanted}")
    node.kill()


def _restore_and_import(cluster, name):
    expected = recordings.unpack(name, cluster.path("recording"))
    recordings.set_clocks(cluster, expected, ONE_YEAR_S)
    _load(cluster, expected, "restore", cluster.path("recording/backup"))
    exports = sorted(Path(cluster.path("recording/exports")).iterdir())
    expect(len(exports) >= 2, f"the recording has only {exports}")
    for export in exports:
        keeps_ttls = export.suffix != ".tsv" and name != "0.1.0"
        flags = ("--format", "tsv") if export.suffix == ".tsv" else ()  # these have escapes
        _load(cluster, expected, "import", *flags, str(export), keeps_ttls=keeps_ttls)


def _configure(cluster, name):
    """Only the paths and ports are overridden."""
    tokens = recordings.unpack(name, cluster.path("recording"))["tokens"]
    node = cluster.new_node("--config", cluster.path("recording/decreed.toml"),
                            "--auth-file", cluster.path("recording/tokens.txt")).start()
    bearer = {role: {"Authorization": f"Bearer {token}"} for role, token in tokens.items()}
    member = call(node, "GET", "/v1/admin/nodes", None, bearer["admin"]).json()["nodes"][0]
    shards = call(node, "GET", "/v1/admin/shards", None, bearer["admin"]).json()["shards"]
    expect((member["name"], member["zone"], len(shards)) == ("recorded", "west", 2), f"{member}")
    for role, method, key, status in (
            ("write", "PUT", "app/a", 201), ("write", "PUT", "other", 403),
            ("read", "GET", "app/a", 200), ("read", "PUT", "app/a", 403),
            (None, "GET", "app/a", 401)):
        answer = node.call(method, kv(key) + "?timeout=20s", None, bearer.get(role), timeout=30)
        expect(answer.status == status, f"{method} {key} as {role}: {answer}")


def test_an_idle_shard_ends_its_sweep(cluster):
    """Any write would end it too (U5). So would a session's expiry or a jump of the clock."""
    expected = recordings.unpack("0.3.0-idle-sweep", cluster.folder)
    recordings.set_clocks(cluster, {"killed_at": 1_799_218_010}, 2)  # from its decree log
    cluster.new_node().start()
    recordings.await_key_count(cluster, expected["keys"], 45)  # the shard also writes after 80 s
    cluster.expect_equal_replicas()


def _define(name, title, function, *arguments):
    def test(cluster):
        function(cluster, name, *arguments)
    test.__name__ = test.__qualname__ = f"test_{name.replace('.', '_').replace('-', '_')}_{title}"
    globals()[test.__name__] = test


for _name in RELEASES + HALF_FINALIZED:
    _define(_name, "replays_as_the_release_did", _replay)
    _define(_name, "replays_a_year_later", _replay, ONE_YEAR_S)
    for _node in (1, 2, 3):
        _define(_name, f"starts_without_node_{_node}", _start_without, _node)
        _define(_name, f"recovers_from_node_{_node}", _recover, _node)
for _name in RELEASES:
    _define(_name, "backup_and_exports_load", _restore_and_import)
    _define(_name, "configuration_and_tokens_load", _configure)
