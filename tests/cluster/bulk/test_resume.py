"""An import, export, backup or restore that is resumed keeps its options."""
import glob
import json
import os
import re
import subprocess
from pathlib import Path

from backups import take_backup
from harness import die_with_parent, expect

FIRST = b'{"key":"r/1","value":"old"}\n'
BAD = b'{"key":"r/bad"}\n'
FIXED = b'{"key":"r/bad","value":"fixed"}\n'
LAST = b'{"key":"r/2","value":"old"}\n'
AWKWARD = os.fsdecode(b"-h it's $HOME `id` \"a\\b\" *!\t\xff")

# Every option of a resumable command. An option with a value here must survive a resume. None marks
# one that cannot change the result of a resumed job, or that is checked in another way.
OPTIONS = {
    "": {  # The job remembers the cluster, not the way to it.
        "--endpoints": None, "--timeout": None, "--tls-ca": None, "--tls-cert": None,
        "--tls-key": None, "--token-file": None, "--output": None, "--version": None,
        "--insecure": None},
    "import": {
        "--format": ["csv"], "--header": [], "--no-header": [], "--key-column": ["1"],
        "--value-column": ["2"], "--separator": ["comma"], "--encoding": ["utf-8"],
        "--ttl-unit": ["s"], "--skip": ["1"], "--prefix": ["[[p]]"], "--if-absent": [],
        "--repeats": ["first"], "--expiry-column": ["until"],
        "--resume": None, "--in-flight": None,
        "--dry-run": None},  # excludes --resume
    "export": {
        "--format": ["csv"], "--prefix": ["r/"], "--no-snapshot": [], "--resume": None,
        "--drop-ttl": [],
        "--snapshot": None,  # the default
        "--snapshot-id": None,  # needs an ID: see bulk/test_jobs.py
        "--stale": None},  # excludes --resume
    "backup": {
        "--base": ["base"], "--full": [],
        "--take-over": None,  # only for a location, whose backups are not resumed
        "--partial": None},  # each run copies all shards again
    "restore": {
        "--resume": None, "--scratch": None, "--dry-run": None, "--abandon": None,
        # A restore saves no state. Its hint repeats these: see backup/test_locations.py.
        "--at": None, "--prefix": None, "--hex": None, "--overwrite": None,
        "--accept-loss": None, "--partial": None},  # a run that needs it is refused without it
}


def _run(cluster, *arguments, status=0, **options):
    done = cluster.cli(*arguments, **options)
    expect(done.returncode == status, f"{arguments}: {done.returncode} {done.stderr[-600:]!r}")
    return done


def _in_folder(cluster, *arguments, limit=None):
    """With `limit`, writing more than so many KiB to a file fails."""
    script = f'trap "" XFSZ; ulimit -f {limit or "unlimited"}; exec "$@"'
    node = cluster.nodes[0]
    return subprocess.run(
        ["bash", "-c", script, "bash", os.path.abspath(cluster.program("decree")), "--endpoints",
         f"{node.host}:{node.rpc}", *arguments],
        cwd=cluster.folder, capture_output=True, timeout=120, check=False,
        preexec_fn=die_with_parent)


def _break_off(cluster, *arguments):
    done = _in_folder(cluster, *arguments, limit=16)
    expect(done.returncode == 1, f"{done}")
    return done


def _paste(cluster, failed):
    hint = re.search(rb"next: .*?run `(decree .*)`", failed.stderr)
    expect(hint and hint[1].startswith(b"decree --endpoints "), f"no whole command: {failed}")
    path = os.path.dirname(os.path.abspath(cluster.program("decree"))) + ":" + os.environ["PATH"]
    done = subprocess.run(["bash", "-c", hint[1]], env={**os.environ, "PATH": path},
                          cwd=cluster.folder, capture_output=True, timeout=120, check=False)
    expect(done.returncode == 0, f"{done}")
    return done


def _fill(cluster):
    rows = b"".join(b"%s/%d\t%s\n" % (prefix, number, os.urandom(500).hex().encode())
                    for prefix in (b"r", b"s") for number in range(100))
    _run(cluster, "import", "-", stdin=rows)


def _files(cluster, pattern):
    return {path: Path(path).read_bytes() for path in glob.glob(cluster.path(pattern))}


def test_every_option_of_a_resumable_command_is_classified(cluster):
    def output(*arguments):
        return subprocess.run([cluster.program("decree"), *arguments], capture_output=True,
                              check=True, text=True, timeout=60).stdout

    def options(command):
        lines = re.findall(r"^  (-\S.*?)(?:  |$)", output(*command.split(), "--help"), re.M)
        return set(re.findall(r"--[a-z][a-z-]*", " ".join(lines))) - {"--help"}

    for command, known in OPTIONS.items():
        unknown = options(command) - set(OPTIONS[""]) - set(known)
        expect(not unknown and set(known) <= options(command), f"classify {command} {unknown}")
    for command in re.findall(r"^  ([a-z][a-z-]*)  ", output("--help"), re.M):
        expect(command in OPTIONS or "--resume" not in options(command), f"classify {command}")


def test_every_remembered_option_comes_back(cluster):
    cluster.first(shards=1)
    _fill(cluster)
    take_backup(cluster, cluster.path("base"))
    _fill(cluster)  # so that a backup has something to copy
    for command, known in OPTIONS.items():
        for name, value in known.items():
            if value is None:
                continue
            path = Path(cluster.path(f"{command}{name}.csv"))
            extra = ",until" if name == "--expiry-column" else ""
            if command == "import":
                path.write_text(f"key,value{extra}\n{name},1\n,2\n")
            _break_off(cluster, command, name, *value, path)
            if command == "import":
                path.write_text(f"key,value{extra}\n{name},1\nb,2\n")
            resume = [] if command == "backup" else ["--resume"]
            done = _in_folder(cluster, command, *resume, path)
            said = re.search(rf"using the options saved in .*: {name}\b".encode(), done.stderr)
            expect(done.returncode == 0 and said, f"{done}")
    expect(_run(cluster, "get", "[[p]]b").stdout == b"2", "the prefix has changed")
    left = glob.glob(cluster.path("*.decree-*")) + glob.glob(cluster.path("*/JOB"))
    expect(not left, f"{left}")


def test_a_resumed_import_keeps_newer_values(cluster):
    cluster.first(shards=1)
    _run(cluster, "put", "r/2", "newer")
    path = Path(cluster.path("f.jsonl"))
    # The first run writes a record, only skips one, has no good line before the bad one, or stops
    # at its check of the file.
    for start, tail in ((FIRST, b""), (FIRST, b""), (b"", FIRST.replace(b"r/1", b"r/3")),
                        (None, b"")):
        for repeated in ((), ("--if-absent",)):
            path.write_bytes(b"PK\3\4" if start is None else start + BAD + LAST + tail)
            _run(cluster, "import", "--if-absent", path, status=1)
            path.write_bytes((start or b"") + FIXED + LAST + tail)
            done = _run(cluster, "-o", "json", "import", "--resume", *repeated, path)
            expect(_run(cluster, "get", "r/2").stdout == b"newer", f"overwritten: {start} {done}")
            expect(json.loads(done.stdout)["skipped"] > 0, f"{done}")


def test_an_import_refuses_other_options_and_another_cluster(cluster):
    node = cluster.first(shards=1)
    other = cluster.new_node("--shards", "1").start()
    path = Path(cluster.path("f.jsonl"))
    path.write_bytes(FIRST + BAD)
    _run(cluster, "import", "--prefix", "p/", path, status=1, node=node)
    path.write_bytes(FIRST + FIXED)
    before = _files(cluster, "f.jsonl*")
    for options in (["--prefix", "p/", "--if-absent"], ["--prefix", "q/"], ["--value-column", "."]):
        refused = _run(cluster, "import", "--resume", *options, path, status=1, node=node)
        expect(b"was started with --prefix p/; nothing was changed" in refused.stderr, refused)
    done = _run(cluster, "import", "--resume", path, status=1, node=other)
    expect(b"another cluster" in done.stderr and _files(cluster, "f.jsonl*") == before, f"{done}")
    expect(_run(cluster, "scan", node=other).stdout == b"", "written to the other cluster")
    expect(_run(cluster, "scan", node=node).stdout == b"p/r/1\told\n", "written although refused")
    _paste(cluster, refused)
    expect(_run(cluster, "get", "p/r/bad", node=node).stdout == b"fixed", "not resumed")


def test_a_resume_may_add_what_an_error_asks_for(cluster):
    cluster.first(shards=1)
    path = Path(cluster.path("f.jsonl"))
    path.write_bytes(FIRST + b'{"key":"t","value":"1","ttl":3600}\n')
    expect(b"--ttl-unit" in _run(cluster, "import", path, status=1).stderr, "no advice")
    _run(cluster, "import", "--resume", "--ttl-unit", "s", path)
    path.write_bytes(b'{"id":"u1"}\n')
    _run(cluster, "import", "--resume", "--key-column", "id", path, status=1)  # writes nothing
    _run(cluster, "import", "--resume", "--key-column", "id", "--value-column", ".", path)


def test_the_advice_can_be_pasted(cluster):
    cluster.first(shards=1)
    for word in (AWKWARD, "it's a $x"):
        path = Path(cluster.path(word + ".jsonl"))
        path.write_bytes(FIRST + BAD)
        failed = _run(cluster, "import", "--if-absent", "--prefix=" + word, path, status=1)
        path.write_bytes(FIRST + FIXED)
        os.remove(f"{path}.decree-import")  # The command alone must be enough.
        expect(b"key exists: 1" in _paste(cluster, failed).stderr, "--if-absent was lost")
        expect(_run(cluster, "get", "--", word + "r/bad").stdout == b"fixed", "another prefix")
    _fill(cluster)
    _paste(cluster, _break_off(cluster, "export", "--prefix", "r/", "a b.tsv"))
    expect(Path(cluster.path("a b.tsv")).read_bytes().count(b"\n") == 100, "the export")
    _paste(cluster, _break_off(cluster, "backup", "--full", "a backup"))
    _run(cluster, "backup", "verify", cluster.path("a backup"))


def test_a_damaged_or_special_state_is_refused(cluster):
    cluster.first(shards=1)
    _run(cluster, "put", "r/2", "newer")
    path, state = Path(cluster.path("f.jsonl")), Path(cluster.path("f.jsonl.decree-import"))
    path.write_bytes(FIRST + BAD + LAST)
    _run(cluster, "import", "--if-absent", path, status=1)
    path.write_bytes(FIRST + FIXED + LAST)
    whole = state.read_bytes()
    damaged = [whole[:size] for size in range(4, len(whole), 4)] + [whole.replace(b"if-", b"fi-")]
    for make in (*(lambda path, data=data: path.write_bytes(data) for data in damaged), os.mkfifo,
                 lambda path: path.symlink_to("/dev/zero"),
                 lambda path: (path.touch(), os.truncate(path, 1 << 40))):
        state.unlink()
        make(state)
        _run(cluster, "import", "--resume", path, status=1)
    expect(_run(cluster, "scan").stdout == b"r/1\told\nr/2\tnewer\n", "something was written")
    for name in ("out.part", "out.decree-export", "out.part.id"):
        os.mkfifo(cluster.path(name))
        done = _run(cluster, "export", "--resume", cluster.path("out"), status=1)
        expect(b"not a regular file" in done.stderr, f"{done}")
        os.remove(cluster.path(name))


def test_a_resumed_export_keeps_its_options_and_its_cluster(cluster):
    node = cluster.first(shards=2)
    _fill(cluster)
    other = cluster.new_node("--shards", "2").start()
    path = Path(cluster.path("out"))
    options = ("--prefix", "r/", "--format", "csv")
    whole = _run(cluster, "export", *options, "-", node=node).stdout
    _break_off(cluster, "export", *options, path)
    before = _files(cluster, "out*")
    for conflict in (["--prefix", "s/"], ["--format", "tsv"], ["--no-snapshot"]):
        _run(cluster, "export", "--resume", *conflict, path, status=1, node=node)
    _run(cluster, "export", "--resume", *options, path, status=1, node=other)
    expect(_files(cluster, "out*") == before, "a refused resume changed files")
    _run(cluster, "export", "--resume", path, node=node)
    expect(_files(cluster, "out*") == {str(path): whole}, "the export has other records")


def test_an_export_is_not_taken_over_by_another_to_the_same_file(cluster):
    cluster.first(shards=1)
    _fill(cluster)
    path = Path(cluster.path("out.tsv"))
    _break_off(cluster, "export", path)
    _break_off(cluster, "export", "--prefix", "r/", path)
    for options, records in (([], 200), ([], 200), (["--prefix", "r/"], 100)):
        done = _run(cluster, "export", "--resume", *options, path)
        expect(path.read_bytes().count(b"\n") == records, f"{done}")
    expect(list(_files(cluster, "out*")) == [str(path)], "a partial file was not continued")


def test_a_resumed_full_backup_shares_no_files(cluster):
    cluster.first(shards=1)
    _fill(cluster)
    take_backup(cluster, cluster.path("base"))
    _break_off(cluster, "backup", "--full", "full")
    refused = _in_folder(cluster, "backup", "--base", "base", "full")
    expect(refused.returncode == 1 and b"started with --full" in refused.stderr, f"{refused}")
    take_backup(cluster, cluster.path("full"))
    # This one has linked its files when it is interrupted, and --full is added.
    take_backup(cluster, cluster.path("linked"))
    os.rename(cluster.path("linked/MANIFEST"), cluster.path("linked/UNFINISHED"))
    take_backup(cluster, cluster.path("linked"), "--full")
    for name in ("full", "linked"):
        tables = glob.glob(cluster.path(f"{name}/*/*.sst"))
        expect(tables and all(os.stat(table).st_nlink == 1 for table in tables), f"{name} shares")
