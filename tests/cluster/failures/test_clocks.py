"""Wrong wall clocks with real processes: TTLs, expiry times, backups, the alarm and the metric."""
import json
import re
import subprocess
import time

from harness import expect, wait_until
from machines import hurtable, set_faults

TWO_HOURS = 7200


def expect_an_hour_left(node, key, written):
    answer = node.call("GET", f"/v1/kv/{key}?timeout=9s")
    expect(answer.status == 200, f"{key}: {answer}")
    expiry = int(answer.headers["Decree-Expires-At"]) / 1000
    expect(abs(expiry - written - 3600) < 120, f"{key} expires after {expiry - written:.0f} s")


def test_keys_written_after_a_correction_survive_a_restart_and_a_restore(cluster):
    hurtable(cluster)
    node = cluster.new_node("--shards", "2")
    set_faults(node, wall_offset_s=-TWO_HOURS)
    node.start()
    expect(node.call("PUT", "/v1/kv/early?ttl=1h", b"v").status == 201, "a put")
    set_faults(node)
    written = time.time()
    expect(node.call("PUT", "/v1/kv/late?ttl=1h", b"v").status == 201, "a put")
    expect_an_hour_left(node, "late", written)
    expect(node.terminate() == 0, "a clean stop")
    node.start()
    expect_an_hour_left(node, "late", written)
    made = cluster.cli("backup", cluster.path("backup"))
    expect(made.returncode == 0, f"backup: {made.stderr}")
    node.kill()

    target = cluster.first(2)
    set_faults(node, wall_offset_s=TWO_HOURS)  # now the clock of the machine that restores
    restored = subprocess.run(
        [cluster.program("decree"), "--endpoints", f"127.0.0.1:{target.rpc}", "restore",
         cluster.path("backup")], env=node.environment, capture_output=True, check=False)
    expect(restored.returncode == 0, f"restore: {restored.stderr}")
    expect_an_hour_left(target, "late", written)


def test_import_follows_the_clock_of_the_cluster(cluster):
    hurtable(cluster)
    target = cluster.first(2)
    machine = cluster.new_node()  # never started: only its clock is used
    for offset in (TWO_HOURS, -TWO_HOURS):
        set_faults(machine, wall_offset_s=offset)
        written = time.time()
        record = {"key": f"k{offset}", "value": "v", "expires_at": int(written + 3600) * 1000}
        imported = subprocess.run(
            [cluster.program("decree"), "--endpoints", f"127.0.0.1:{target.rpc}", "import", "-"],
            input=json.dumps(record).encode(), env=machine.environment, capture_output=True,
            check=False)
        expect(imported.returncode == 0, f"import: {imported.stderr}")
        expect_an_hour_left(target, record["key"], written)


def test_a_wrong_clock_has_an_alarm_and_a_metric(cluster):
    hurtable(cluster)
    wrong = cluster.of(3, 1)[2]
    set_faults(wrong, wall_offset_s=-TWO_HOURS)
    wait_until("an alarm", lambda: b"the clock of node 3 is 7200 s behind" in
               cluster.cli("status").stdout, 30)
    metrics = wrong.call("GET", "/metrics").body.decode()
    skew = float(re.search(r"^decree_clock_skew_seconds (.*)$", metrics, re.M).group(1))
    expect(abs(skew + TWO_HOURS) < 1, f"a skew of {skew} s")
