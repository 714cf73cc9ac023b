"""The commands for backup locations: backup, backup verify, backups, and restore to a time or by
prefix."""
import datetime
import json
import os
import re
import shutil
import signal
import subprocess
import time
from pathlib import Path

from backups import MIB, filled_cluster, records_in, restore_backup, take_backup
from harness import die_with_parent, expect, wait_until
from object_stores import SECRET_KEY, FaultyS3
from peer import hash64
from splits import expect_records, fill, split

DAY_MS = 86_400_000


def _spawn(cluster, *arguments, node=None):
    """In the test's folder, which has the scratch space too. Without a node, none is reachable."""
    os.makedirs(cluster.path("scratch"), exist_ok=True)
    return subprocess.Popen(
        [os.path.abspath(cluster.program("decree")), "--endpoints",
         f"127.0.0.1:{node.rpc if node else cluster.free_port()}", *arguments],
        cwd=cluster.folder, env={**os.environ, "TMPDIR": cluster.path("scratch")}, text=True,
        stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
        preexec_fn=die_with_parent)


def _finish(cluster, process, status=0, says=""):
    out, err = process.communicate(timeout=120)
    done = subprocess.CompletedProcess(process.args, process.returncode, out, err)
    expect(done.returncode == status and says in err, f"expected {status} and {says!r}: {done}")
    expect(not os.listdir(cluster.path("scratch")), f"scratch space is left: {done}")
    return done


def _run(cluster, *arguments, node=None, status=0, says=""):
    return _finish(cluster, _spawn(cluster, *arguments, node=node), status, says)


def _json(cluster, *arguments, **options):
    return json.loads(_run(cluster, "-o", "json", *arguments, **options).stdout)


def _listed(cluster, url, **options):
    return _json(cluster, "backups", "list", url, **options)["backups"]


def _location(cluster, name="location"):
    return Path(cluster.path(name)), "file://" + cluster.path(name)


def _put(node, key, value, query=""):
    answer = node.call("PUT", f"/v1/kv/{key}?timeout=20s{query}", value.encode(), timeout=30)
    expect(answer.status < 300, f"{key}: {answer}")


def _contents(cluster, node):
    lines = _run(cluster, "--timeout", "20s", "scan", node=node).stdout.splitlines()
    return dict(line.split("\t") for line in lines)


def _rfc3339(unix_ms, hours_east=0):
    zone = datetime.timezone(datetime.timedelta(hours=hours_east))
    moment = datetime.datetime.fromtimestamp(0, zone) + datetime.timedelta(milliseconds=unix_ms)
    return moment.isoformat(timespec="milliseconds").replace("+00:00", "Z")


def test_backups_are_incremental_and_each_can_be_chosen(cluster):
    node = cluster.first(shards=2)
    _, url = _location(cluster)
    expect(_listed(cluster, url) == [], "an empty location")
    _run(cluster, "restore", url, node=node, status=3, says="holds no backup")
    expect(not os.path.exists(cluster.path("location")), "a read has created the location")
    records = records_in(1000, 2000)
    filled_cluster(cluster, records)
    # A shard's second flush rewrites its first table. That must precede the measured backups.
    take_backup(cluster, cluster.path("first flush"))
    _put(node, "later", "0")
    _run(cluster, "del", "later", node=node)
    take_backup(cluster, cluster.path("second flush"))
    _run(cluster, "compact", node=node)
    made = [take_backup(cluster, url), take_backup(cluster, url)]
    _put(node, "later", "1")
    made += [take_backup(cluster, url), take_backup(cluster, url, "--full")]
    first, idle, changed, full = (backup["bytes_uploaded"] for backup in made)
    expect(min(first, full) > MIB // 2 and max(idle, changed) < first / 10, f"{made}")
    expect("records" not in made[0] and made[1]["base"] == _rfc3339(made[0]["time"]), f"{made}")

    fields = ("time", "cluster", "store", "generation", "bytes", "one_instant")
    listed = _listed(cluster, url)
    expect([[each[name] for name in fields] for each in listed] ==
           [[each[name] for name in fields] for each in made], f"{listed} {made}")
    shown = re.findall(r"(?m)^\S+", _run(cluster, "backups", "list", url).stdout)
    times = [backup["time"] for backup in made]
    for at, wanted in (*zip(shown, times), (_rfc3339(times[2] - 1, hours_east=-5), times[1])):
        verified = _json(cluster, "backup", "verify", url, "--at", at)
        expect(verified["time"] == wanted and verified["damaged"] == [], f"{at}: {verified}")
    _run(cluster, "backup", "verify", url, "--at", _rfc3339(times[0] - 1), status=3, says=shown[0])

    _run(cluster, "restore", url, node=node, status=4, says="not empty")
    target = cluster.first(shards=4)
    done = _run(cluster, "-o", "json", "restore", url, "--at", shown[1], node=target,
                says="--take-over")
    expect(done.stderr.startswith(f"restoring the backup of {shown[1]}\n"), f"{done}")
    expect(json.loads(done.stdout)["time"] == times[1], f"{done}")
    expect(_contents(cluster, target) == records, "the keys of the second backup")
    _run(cluster, "backup", url, node=target, status=1, says="--take-over")
    expect(len(_listed(cluster, url)) == 4, "the refused backup has been stored")
    _run(cluster, "backup", url, "--take-over", node=target)
    _run(cluster, "backup", url, node=target)
    _run(cluster, "backup", url, node=node, status=1, says="--take-over")
    generations = [each["generation"] for each in _listed(cluster, url)]
    expect(generations == [1, 1, 1, 1, 2, 2], f"{generations}")


def test_init_creates_a_location_and_can_be_repeated(cluster):
    _, url = _location(cluster)
    made = [_json(cluster, "backups", "init", url)["created"] for _ in range(2)]
    expect(made == [True, False] and _listed(cluster, url) == [], f"{made}")
    _run(cluster, "backups", "init", url + "/no/parent", status=5)


def test_a_prefix_returns_from_a_directory_and_from_a_location(cluster):
    node = cluster.first(shards=4)
    saved = {"user/1": "one", "user/2": "two", "user/large": os.urandom(MIB // 2).hex()}
    for key, value in {**saved, "user": "outside", "user0": "outside"}.items():
        _put(node, key, value)
    _put(node, "user/hour", "ttl", "&ttl=1h")
    expiry = int(node.call("GET", "/v1/kv/user/hour").headers["Decree-Expires-At"])
    _put(node, "user/brief", "ttl", "&ttl=2s")
    sources = (cluster.path("directory"), _location(cluster)[1])
    made = [take_backup(cluster, source) for source in sources]
    wait_until("the key expires", lambda: node.call("GET", "/v1/kv/user/brief").status == 404)
    for source, backup in zip(sources, made):
        _run(cluster, "--timeout", "20s", "del", "--prefix", "user", node=node)
        newer = {"user/1": "newer", "user/new": "new"}
        for key, value in newer.items():
            _put(node, key, value)
        kept = _json(cluster, "restore", source, "--prefix", "user/", node=node)
        held = _json(cluster, "backup", "verify", source)["records"]  # a slow backup lacks one
        expect((kept["records"], kept["skipped"], kept["expired"], kept["time"]) ==
               (3, 1, held - 6, backup["time"]), f"{kept}")
        expect(_contents(cluster, node) == {**saved, "user/hour": "ttl", **newer}, source)
        restored = int(node.call("GET", "/v1/kv/user/hour").headers["Decree-Expires-At"])
        expect(abs(restored - expiry) < 60_000, f"the expiry moved by {restored - expiry} ms")
        replaced = _json(cluster, "restore", source, "--hex", "--prefix", b"user/".hex(),
                         "--overwrite", "--resume", node=node)
        expect((replaced["records"], replaced["skipped"]) == (4, 0), f"{replaced}")
        expect(_contents(cluster, node) == {**newer, **saved, "user/hour": "ttl"}, source)
        _run(cluster, "restore", source, "--prefix", "none/", node=node, says="no key with this")


def test_an_encrypted_location_needs_its_key(cluster):
    node = cluster.first(shards=1)
    secret = os.urandom(40).hex()
    _put(node, "k", secret)
    (path, url), (plain_path, plain_url) = _location(cluster), _location(cluster, "plain")
    for name, size in (("right", 32), ("wrong", 32), ("short", 31), ("edited", 33)):
        Path(cluster.path(name)).write_bytes(os.urandom(size))
    for place, target, readable in ((path, url + "?key_file=right", False),
                                    (plain_path, plain_url, True)):
        _run(cluster, "backup", target, node=node)
        stored = b"".join(file.read_bytes() for file in place.glob("*/*"))
        expect((b"rocksdb" in stored or secret.encode() in stored) == readable, f"{place}")
    before = sorted(Path(cluster.folder).glob("*/packs/*"))
    target = cluster.first(shards=1)
    for refused, status, says in ((url + "?key_file=wrong", 1, "another key"),
                                  (url, 1, "add key_file"),
                                  (plain_url + "?key_file=right", 1, "not encrypted"),
                                  (url + "?key_file=missing", 2, "cannot be read"),
                                  (url + "?key_file=short", 2, "must have 32"),
                                  (url + "?key_file=edited", 2, "line end")):
        for command, to in ((["restore"], target), (["backup"], node), (["backups", "list"], None),
                            (["backups", "prune", "--keep", "1d"], None)):
            done = _run(cluster, *command, refused, node=to, status=status, says=says)
            expect("token" not in done.stderr, f"advice for the cluster: {done}")
    expect(sorted(Path(cluster.folder).glob("*/packs/*")) == before, "the packs have changed")
    _run(cluster, "restore", url + "?key_file=right", node=target)
    expect(_contents(cluster, target) == {"k": secret}, "the restored key")


def _flip_a_bit(path):
    data = bytearray(path.read_bytes())
    data[len(data) // 2] ^= 1
    path.write_bytes(data)


def test_damage_is_refused_before_the_first_write(cluster):
    node = cluster.first(shards=2)
    filled_cluster(cluster, records_in(200, 1000))
    (good, good_url), (other, other_url) = _location(cluster, "good"), _location(cluster, "other")
    take_backup(cluster, good_url)
    filled_cluster(cluster, {f"other/{i}": os.urandom(2000).hex() for i in range(100)})
    take_backup(cluster, other_url)
    target = cluster.first(shards=1)
    damages = {"flipped": _flip_a_bit,
               "truncated": lambda path: os.truncate(path, path.stat().st_size // 2),
               "missing": os.unlink,
               "foreign": lambda path: shutil.copy(next(other.glob(f"{path.parent.name}/*")), path)}
    for folder in ("index", "packs"):
        for kind, damage in damages.items():
            path, url = _location(cluster, f"{kind}-{folder}")
            shutil.copytree(good, path)
            [victim] = path.glob(f"{folder}/*")
            damage(victim)
            gone = (kind, folder) == ("missing", "index")
            refusal = {"status": 3, "says": "no backup"} if gone else {"status": 1,
                                                                       "says": victim.name}
            for command in (["restore"], ["restore", "--prefix", "kept/"], ["backup", "verify"]):
                _run(cluster, *command, url, node=target, **refusal)
            if gone:
                continue
            if folder == "index" or kind in ("truncated", "missing"):  # a listing reads no pack
                listed = _listed(cluster, url, **refusal)
                expect([each["state"] for each in listed] == ["damaged"], f"{url}: {listed}")
            made = _json(cluster, "backup", url, node=node, says="were stored again")
            listed = _listed(cluster, url, **refusal)
            expect([each["state"] for each in listed] == ["damaged", "ok"] and
                   made["lost"] == [listed[0]["time"]], f"{url}: {listed} {made}")
            _run(cluster, "backup", "verify", url)
    expect(_contents(cluster, target) == {}, "a refused restore has written")
    (good / "index/notes.txt").write_text("not an index")
    expect(len(_listed(cluster, good_url, says="index/notes.txt")) == 1, "a foreign object")


def test_a_fetch_resumes_and_gives_a_backup_directory(cluster):
    node = cluster.first(shards=2)
    fill(cluster)
    split(cluster, 1)
    path, url = _location(cluster)
    take_backup(cluster, url)
    _put(node, "later", "1")
    before = set(path.glob("packs/*"))
    made = take_backup(cluster, url)
    [pack] = set(path.glob("packs/*")) - before
    pack.rename(cluster.path("aside"))
    _run(cluster, "backups", "fetch", url, "fetched", status=1, says="is missing")
    _run(cluster, "backup", "verify", "fetched", status=1, says="incomplete")
    os.rename(cluster.path("aside"), pack)
    fetched = _json(cluster, "backups", "fetch", url, "fetched")
    expect((fetched["time"], fetched["shards"], fetched["records"]) == (made["time"], 3, 3001),
           f"{fetched}")
    _run(cluster, "backups", "fetch", url, "fetched", status=4, says="does not exist yet")
    expect_records(cluster, restore_backup(cluster, cluster.path("fetched"), 1))


def _leb128(number):
    if number < 0x80:
        return bytes([number])
    return bytes([number & 0x7F | 0x80]) + _leb128(number >> 7)


def _backdate_newest(location, from_ms, to_ms):
    """Makes the newest index, and all packs, look as if they were stored at `to_ms`."""
    index = min(location.glob("index/*"))
    body = index.read_bytes()[:-16].replace(_leb128(from_ms), _leb128(to_ms))
    index.unlink()
    parts = index.name.split("-")
    parts[3] = f"{int(parts[3]) + from_ms - to_ms:015}"
    index = index.with_name("-".join(parts))
    index.write_bytes(body + b"%016x" % (hash64(body) % 2**64))
    for path in (index, *location.glob("packs/*")):
        os.utime(path, (to_ms / 1000, to_ms / 1000))


def test_pruning_keeps_the_last_backup_of_each_day(cluster):
    node = cluster.first(shards=1)
    path, url = _location(cluster)
    midnight = int(time.time() * 1000) // DAY_MS * DAY_MS
    times = [midnight - 40 * DAY_MS, midnight - 5 * DAY_MS, midnight - 5 * DAY_MS + 1000,
             midnight - 3 * DAY_MS]
    for moment in times:
        _put(node, "k", str(moment))
        _backdate_newest(path, take_backup(cluster, url, "--full")["time"], moment)
    for options, kept in ((["--keep", "50d", "--keep-all", "7d"], times),
                          (["--keep", "30d"], times[2:]), (["--keep", "1s"], times[3:])):
        deleted = len(_listed(cluster, url)) - len(kept)
        report = _json(cluster, "backups", "prune", url, *options)
        expect((report["kept_backups"], report["deleted_backups"], report["deleted_packs"]) ==
               (len(kept), deleted, deleted), f"{options}: {report}")
        expect([each["time"] for each in _listed(cluster, url)] == kept, f"{options}")
    _run(cluster, "backup", "verify", url)
    next(path.glob("packs/*")).unlink()
    _run(cluster, "backups", "prune", url, "--keep", "1d", status=1, says="is missing")


def test_mistakes_create_nothing_and_show_no_secret(cluster):
    node = cluster.first(shards=1)
    path, url = _location(cluster)
    _run(cluster, "backup", url, node=node)
    _run(cluster, "backup", "single", node=node)
    single_url = _location(cluster, "single")[1]
    before = sorted(os.listdir(cluster.folder)), sorted(os.listdir(cluster.path("single")))
    loopback = f"?endpoint=127.0.0.1:{cluster.free_port()}"
    for target in ("-", "gs://bucket/night", "vault:/srv/night", "me@vault:night",
                   "remote:bucket/night", "file://relative/path", "sftp://me:hunter2@vault/x",
                   "s3:/bucket/x" + loopback, "s3://me:hunter2@bucket/x" + loopback,
                   url + "?password=hunter2"):
        for command in (["backup"], ["restore"], ["backup", "verify"], ["backups", "list"],
                        ["backups", "fetch", url], ["restore", url, "--scratch"], ["backups"],
                        ["backup", "new", "--base"], ["backup", "list"]):
            done = _run(cluster, *command, target, node=node, status=2)
            expect("hunter2" not in done.stderr, f"{done}")
    for arguments, status, says in (
            (["backup", url, "--partial"], 2, "partial"),
            (["backup", url, "--base", "single"], 2, "--base"),
            (["backup", "new", "--take-over"], 2, "--take-over"),
            (["backup", "list", url], 2, "decree backups list"),
            (["restore", "single", "--at", "2027-01-04T10:15:00Z"], 2, "--at"),
            (["restore", url, "--at", "2027-01-04T10:15:00"], 2, "such as 2027-"),
            (["restore", url, "--overwrite"], 2, "--prefix"),
            (["restore", url, "--hex", "--prefix", "xy"], 2, "hex digits"),
            (["backups", "prune", url], 2, "--keep"),
            (["backups", "prune", url, "--keep", "30d", "--keep-all", "23h"], 2, "at least 1d"),
            (["restore", path], 3, url), (["backup", path], 4, url),
            (["backups", "list", path], 2, url),
            (["restore", single_url], 3, "by its path"), (["backup", single_url], 4, "single")):
        _run(cluster, *arguments, node=node, status=status, says=says)
    _run(cluster, "--timeout", "200ms", "backup", url + "2", status=5)
    after = sorted(os.listdir(cluster.folder)), sorted(os.listdir(cluster.path("single")))
    expect(after == before, f"{before} became {after}")


def test_local_names_work_as_in_earlier_releases(cluster):
    node = cluster.first(shards=1)
    old_url = f"s3:/bucket/night?endpoint=127.0.0.1:{cluster.free_port()}"
    for name, warns in (("night-10:30", False), ("./vault:/night", False), ("./" + old_url, False),
                        ("vault:night", True), ("list", True), ("prune", True)):
        done = _run(cluster, "backup", name, node=node)
        expect(("warning" in done.stderr) == warns, f"{done}")
        _run(cluster, "backup", "verify", name)
    _run(cluster, "restore", "vault:/night", node=node)
    _run(cluster, "backup", "next", "--base", "vault:/night", node=node)
    _run(cluster, "restore", old_url, node=node, status=2, says="write ./ before")


def test_an_interrupted_restore_cleans_up_and_resumes_with_the_same_backup(cluster):
    node = cluster.first(shards=1)
    target = cluster.first(shards=1)
    _put(node, "k", "first")
    with FaultyS3() as s3, s3.exported():
        _run(cluster, "backup", s3.url(), node=node)
        s3.affects = lambda method, name: method == "GET" and "/packs/" in name
        s3.fault = "hang"
        restore = _spawn(cluster, "restore", s3.url(), node=target)
        wait_until("the fetch hangs", lambda: s3.hanging, 60)
        expect(os.listdir(cluster.path("scratch")), "the fetch uses $TMPDIR")
        restore.send_signal(signal.SIGINT)
        hint = re.search(r"run `decree (.*)`", _finish(cluster, restore, status=130).stderr)[1]
        s3.fault = None
        _put(node, "k", "second")
        _run(cluster, "backup", s3.url(), node=node)
        subprocess.run(["bash", "-c", f'"$0" {hint} --scratch "$1"', cluster.program("decree"),
                        cluster.path("scratch")], capture_output=True, timeout=60, check=True)
        expect(_contents(cluster, target) == {"k": "first"}, hint)

        s3.affects, s3.fault = lambda method, name: True, "deny"
        for command in (["backup"], ["restore", "--prefix", "k"], ["backups", "list"]):
            done = _run(cluster, *command, s3.url(), node=node, status=1, says="AccessDenied")
            expect("--token-file" not in done.stderr and SECRET_KEY not in done.stderr, f"{done}")
