"""Options and resumes of bulk jobs work in bulk, and an export can read an earlier snapshot."""
import glob
import json
import re
import resource
import subprocess
import time
from pathlib import Path

from backups import take_backup
from batches import op, results, scan
from harness import die_with_parent, expect, wait_until
from splits import run, split

KEYS = [f"k/{i:05}" for i in range(20_000)]
FEW = len(KEYS) // 10  # requests


def _import(cluster, node, rows, *flags):
    lines = "".join(json.dumps(row) + "\n" for row in rows).encode()
    done = run(cluster, "-o", "json", "import", *flags, "-", stdin=lines, node=node)
    return json.loads(done.stdout)


def _rows(keys, value="v", **fields):
    return [{"key": key, "value": value, **fields} for key in keys]


def _export(cluster, node, *flags):
    lines = run(cluster, "export", *flags, "-", node=node).stdout.splitlines()
    return {row["key"]: row for row in map(json.loads, lines)}


def _metric(node, name):
    page = node.call("GET", "/metrics").body.decode()
    return sum(map(float, re.findall(rf"(?m)^{name}(?:{{.*}})? (\S+)$", page)))


def _settled(node, name):
    """Metrics follow the node's reports. One that has counted a new write has all earlier ones."""
    for _ in range(2):
        before = _metric(node, "decree_disk_log_bytes_total")
        results(node, [op("delete", "absent")])
        wait_until("the node has reported",
                   lambda: _metric(node, "decree_disk_log_bytes_total") > before, 60)
    return _metric(node, name)


def _restore(cluster, node, directory, *flags):
    return json.loads(run(cluster, "-o", "json", "restore", directory, *flags, node=node).stdout)


def _delete(node, keys):
    for first in range(0, len(keys), 500):
        results(node, [op("delete", key) for key in keys[first:first + 500]])


def _versions(node):
    found, cursor = {}, ""
    while True:
        page = scan(node, f"keys_only=true&limit=10000{cursor}")
        found |= {item["key"]: item["version"] for item in page["items"]}
        if page["complete"]:
            return found
        cursor = f"&cursor={page['cursor']}"


def _expect_same_rows(found, wanted):
    expect(found.keys() == wanted.keys(), f"{sorted(found.keys() ^ wanted.keys())[:9]}")
    for key, row in wanted.items():
        shift = found[key].get("expires_at", 0) - row.get("expires_at", 0)
        expect(found[key]["value"] == row["value"] and abs(shift) < 60_000, f"{found[key]} {row}")


def test_an_import_if_absent_logs_only_the_absent_keys(cluster):
    node, value = cluster.first(2), "v" * 200
    _import(cluster, node, _rows(KEYS[::2], "newer"))
    for written in (len(KEYS) // 2, 0):
        before = _settled(node, "decree_disk_log_bytes_total")
        answer = _import(cluster, node, _rows(KEYS, value), "--if-absent")
        expect(answer == {"written": written, "failed": 0, "skipped": len(KEYS) - written},
               f"{answer}")
        logged = _settled(node, "decree_disk_log_bytes_total") - before
        expect(logged < (1.5 * written + 0.2 * len(KEYS)) * len(value), f"{logged} bytes")
    values = [row["value"] for _, row in sorted(_export(cluster, node).items())]
    expect(values == ["newer", value] * (len(KEYS) // 2), "other values")


def test_an_import_if_absent_works_where_a_lookup_fails(cluster):
    """The existing values exceed what a batch may get."""
    node, value = cluster.new_node("--shards", "1").start(), "n" * 300_000
    _import(cluster, node, _rows(KEYS[:600:20], value))
    answer = _import(cluster, node, _rows(KEYS[:600]), "--if-absent")
    expect(answer == {"written": 570, "failed": 0, "skipped": 30}, f"{answer}")
    kept = sorted(key for key, row in _export(cluster, node).items() if row["value"] == value)
    expect(kept == KEYS[:600:20], f"{kept}")


def test_a_resumed_restore_writes_only_what_is_left(cluster):
    source, directory = cluster.first(2), cluster.path("backup")
    _import(cluster, source, _rows(KEYS[::2]) + _rows(KEYS[1::2], ttl="1h"))
    split(cluster, 1)
    take_backup(cluster, directory)
    wanted, left = _export(cluster, source), KEYS[300:9000:7] + KEYS[-900:]
    for shards in (1, 2, 8):
        node = cluster.new_node("--shards", str(shards)).start()
        _restore(cluster, node, directory)
        _delete(node, left)
        before = _versions(node)
        answer = _restore(cluster, node, directory, "--resume")
        expect((answer["records"], answer["expired"]) == (len(KEYS), 0), f"{answer}")
        requests = _settled(node, "decree_requests_total")
        expect(requests < FEW, f"{requests} requests into {shards} shards")
        expect(before.items() <= _versions(node).items(), "a key was written again")
        _expect_same_rows(_export(cluster, node), wanted)
        node.kill()


def test_a_resumed_restore_compares_more_keys_than_it_keeps_in_memory(cluster):
    source, directory = cluster.first(8), cluster.path("backup")
    keys = [f"{i:06}" for i in range(300_000)]
    run(cluster, "import", "-", stdin="".join(f"{key}\tv\n" for key in keys).encode())
    take_backup(cluster, directory)
    source.kill()
    node = cluster.new_node("--shards", "16").start()
    _restore(cluster, node, directory)
    _delete(node, keys[::301])
    expect(_restore(cluster, node, directory, "--resume")["records"] == len(keys), "records")
    expect(scan(node, "count=true")["count"] == len(keys), "keys are missing")
    for key in ("000000x", keys[-1]):
        results(node, [op("put", key, value="foreign")])
        run(cluster, "restore", "--resume", directory, node=node, status=4)
        results(node, [op("delete", key)])


def test_a_resumed_restore_gives_each_key_its_expiry(cluster):
    source, directory = cluster.first(2), cluster.path("backup")
    _import(cluster, source, _rows(["lasting"]) + _rows(["unending", "later", "sooner"], ttl="1h") +
            _rows(["ended", "gone"], ttl="12s"))
    ended_at = time.time() + 12
    expect(take_backup(cluster, directory)["records"] == 6, "the backup was too slow")
    node = cluster.new_node("--shards", "4").start()
    _restore(cluster, node, directory)
    results(node, [op("put", "lasting", value="v", ttl="1h"), op("put", "unending", value="v"),
                   op("put", "later", value="v", ttl="62m"), op("put", "ended", value="v"),
                   op("put", "sooner", value="v", ttl="58m")])
    wait_until("two keys have expired", lambda: time.time() > ended_at)
    answer = _restore(cluster, node, directory, "--resume")
    expect((answer["records"], answer["expired"]) == (4, 2), f"{answer}")
    wait_until("the copy has expired", lambda: "ended" not in _export(cluster, node), 30)
    _expect_same_rows(_export(cluster, node), _export(cluster, source))
    results(node, [op("put", "later", value="foreign", ttl="1h")])
    run(cluster, "restore", "--resume", directory, node=node, status=4)
    expect(_export(cluster, node)["later"]["value"] == "foreign", "it was overwritten")


def test_a_restore_works_in_bulk_while_keys_expire(cluster):
    source, directory = cluster.first(4), cluster.path("backup")
    _import(cluster, source, [{"key": key, "value": "v", "ttl": f"{1 + 3 * i}ms"}
                              for i, key in enumerate(KEYS)] + _rows(["lasting"]))
    saved = take_backup(cluster, directory)["records"]
    node = cluster.new_node("--shards", "2").start()
    for flags in ([], ["--resume"]):
        answer = _restore(cluster, node, directory, *flags)
        expect(answer["records"] + answer["expired"] == saved, f"{answer}")
    expect((requests := _settled(node, "decree_requests_total")) < FEW, f"{requests} requests")
    found = _export(cluster, node)
    expect("lasting" in found and _export(cluster, source).keys() <= found.keys(), "keys are lost")


def _take(node, query):
    answer = node.call("POST", f"/v1/snapshots?timeout=60s&{query}", b"", timeout=70)
    expect(answer.status == 201, f"{answer}")
    return answer.json()["id"]


def _command(cluster, *arguments):
    return [cluster.program("decree"), "--endpoints", f"127.0.0.1:{cluster.nodes[0].rpc}",
            *arguments]


def test_an_export_reads_an_earlier_snapshot_and_leaves_it(cluster):
    node, path = cluster.first(4), Path(cluster.path("out.csv"))
    _import(cluster, node, _rows([*KEYS[:3000], "{t}1", "other"], "old"))
    old = _export(cluster, node)
    whole, part, tag = (_take(node, f"ttl=1h&prefix={text}") for text in ("", "k/", "%7Bt%7D"))
    csv = run(cluster, "export", "--format", "csv", "-").stdout
    run(cluster, "del", "--prefix", "k/")
    _import(cluster, node, _rows(["k/new", "{t}1"], "new"))
    for flags, keys in (([whole], old), ([whole, "--prefix", "o"], ["other"]), ([tag], ["{t}1"]),
                        ([part], KEYS[:3000]), ([part, "--prefix", "k/0000"], KEYS[:10])):
        found = _export(cluster, node, "--snapshot-id", *flags)
        expect(found == {key: old[key] for key in keys}, f"{flags}")

    def limit_files():
        die_with_parent()
        resource.setrlimit(resource.RLIMIT_FSIZE, (9000, 9000))
    broken = subprocess.run(_command(cluster, "export", "--snapshot-id", whole, path), timeout=120,
                            capture_output=True, preexec_fn=limit_files, restore_signals=False)
    expect(b"before the snapshot ends" in broken.stderr and not path.exists(), f"{broken}")
    refused = run(cluster, "export", "--resume", "--snapshot-id", part, path, status=1)
    expect(b"cannot resume with --snapshot-id" in refused.stderr, f"{refused}")
    run(cluster, "export", "--resume", path)
    expect(path.read_bytes() == csv and glob.glob(f"{path}*") == [str(path)], "the resumed export")
    expect(_export(cluster, node, "--snapshot-id", whole) == old, "it was released")


def test_an_export_of_a_bad_snapshot_writes_nothing(cluster):
    node, path = cluster.first(2), Path(cluster.path("out.csv"))
    live, ended = _take(node, "ttl=1h&prefix=k/"), _take(node, "ttl=1h")
    expect(node.call("DELETE", f"/v1/snapshots/{ended}").status == 204, "release")
    path.write_bytes(b"former")
    for flags, status, words in (([ended], 1, b"has ended"), (["x"], 2, b"not the ID"),
                                 ([""], 2, b"is empty"), ([live, "--prefix", "k"], 2, b"'k/'"),
                                 ([live, "--snapshot"], 2, b"--snapshot"),
                                 ([live, "--stale"], 2, b"--stale")):
        for target in (path, "-"):
            done = run(cluster, "export", "--format=csv", "--snapshot-id", *flags, target,
                       status=status)
            expect(words in done.stderr and not done.stdout, f"{done}")
        expect(path.read_bytes() == b"former" and glob.glob(f"{path}*") == [str(path)], f"{flags}")


def test_an_export_keeps_a_snapshot_alive_while_its_output_blocks(cluster):
    node = cluster.first(1)
    _import(cluster, node, _rows(KEYS[:200], "v" * 100_000))  # more than it reads ahead
    snapshot = _take(node, "ttl=5s")
    with subprocess.Popen(_command(cluster, "export", "--snapshot-id", snapshot, "-"),
                          stdout=subprocess.PIPE, stderr=subprocess.DEVNULL,
                          preexec_fn=die_with_parent) as export:
        export.stdout.peek()
        time.sleep(8)
        lines = export.stdout.read().count(b"\n")
    expect((export.returncode, lines) == (0, 200), f"{export.returncode} {lines}")
    wait_until("it expires", lambda: _metric(node, "decree_read_snapshots") == 0, 60)


def test_a_backup_of_a_healthy_cluster_holds_one_instant(cluster):
    node = cluster.first(2)
    for name, flags in (("a", []), ("b", ["--partial"])):
        done = run(cluster, "-o", "json", "backup", *flags, cluster.path(name), node=node)
        expect(json.loads(done.stdout)["one_instant"] and b"instant" not in done.stderr, f"{done}")
    expect(b"one instant" in b" ".join(run(cluster, "help", "backup").stdout.split()), "the help")
