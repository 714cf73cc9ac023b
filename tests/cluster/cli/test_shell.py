"""`decree` among pipes, devices and links, as a shell uses it."""
import gzip
import os
import subprocess

from harness import expect


def _run(cluster, line):
    """In a shell, where $D is the program with its cluster: status and both outputs."""
    program = f"{cluster.program('decree')} --endpoints 127.0.0.1:{cluster.nodes[0].rpc}"
    done = subprocess.run(["bash", "-c", line.replace("$D", program)], cwd=cluster.folder,
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, check=False,
                          stderr=subprocess.PIPE, timeout=60)
    return done.returncode, done.stdout, done.stderr


def test_what_cannot_be_written_is_an_error(cluster):
    cluster.first(shards=4)
    expect(_run(cluster, "$D put k v")[0] == 0, "put")
    for command in ("$D get k >/dev/full", "$D -o json status >/dev/full", "$D get k >&-"):
        status, _, error = _run(cluster, command)
        expect(status == 1 and b"cannot write" in error, f"{command}: {status} {error!r}")
    status, out, error = _run(cluster, "seq 20000 | sed 's/.*/k&\\tv/' | $D import - 2>/dev/null;"
                                       " $D scan | head -1")
    expect((status, out, error) == (0, b"k\tv\n", b""), f"a reader that leaves: {out!r} {error!r}")
    for command in ("$D put k - <&-", "$D put k - </tmp"):
        status, _, error = _run(cluster, command)
        expect(status == 1 and b"cannot read" in error, f"{command}: {status} {error!r}")


def test_an_export_keeps_what_its_target_is(cluster):
    cluster.first(shards=4)
    _run(cluster, "$D put k v")
    line = b'{"key":"k","value":"v"}\n'
    expect(_run(cluster, "$D export >(cat) 2>/dev/null | cat")[1] == line, "a pipe with a name")
    status, out, error = _run(cluster, "mkfifo pipe; (cat pipe >read &) ; $D export pipe; "
                                       "test -p pipe && until test -s read; do :; done; cat read")
    expect((status, out) == (0, line), f"a pipe: {status} {out!r} {error!r}")
    _run(cluster, "touch real; chmod 600 real; ln -s real link; $D export link")
    expect(os.path.islink(cluster.path("link")), "a link stays one")
    with open(cluster.path("real"), "rb") as file:
        expect(file.read() == line, "and its target is written")
    expect(os.stat(cluster.path("real")).st_mode & 0o777 == 0o600, "for nobody else to read")
    status, _, error = _run(cluster, "mkdir folder; $D export folder")
    expect(status == 1 and b"is a directory" in error, f"a directory: {error!r}")


def test_numbers_and_times_that_are_none_are_usage_errors(cluster):
    cluster.first(shards=4)
    for command in ("$D put --if-version -1 k v", "$D scan --limit -1", "$D put --ttl '' k v",
                    "$D scan --limit 99999999999999999999", "$D del k --if-version x"):
        status, _, error = _run(cluster, command)
        expect(status == 2 and error, f"{command}: {status} {error!r}")
    expect(_run(cluster, "$D get k")[0] == 3, "nothing was written")


def test_arguments_that_the_parser_could_interpret_stay_as_they_are(cluster):
    cluster.first(shards=1)
    for text in ("[[11]]", "[[]]", "[[1]]", "[1,2]", "{}", '"q"', "%%", "--a=[[11]]"):
        expect(cluster.cli("put", "--", text, text).returncode == 0, text)
        rows = cluster.cli("scan", f"--prefix={text}").stdout.decode()
        expect(rows == f"{text}\t{text}\n", f"{text}: {rows}")


def test_imports_of_what_editors_and_gzip_made(cluster):
    cluster.first(shards=4)
    with gzip.open(cluster.path("records.gz"), "wb") as file:
        file.write(b'{"key":"a","value":"1"}\n')
    status, _, error = _run(cluster, "$D import records.gz")
    expect(status == 0 and b"1 records" in error, f"{status} {error!r}")
    with open(cluster.path("marked"), "wb") as file:
        file.write(b'\xef\xbb\xbf{"key":"a","value":"1"}\n')
    expect(_run(cluster, "$D import marked")[0] == 0, "with a byte order mark")
    status, out, _ = _run(cluster, "$D -o table scan")
    expect(out.split() == [b"KEY", b"VERSION", b"VALUE", b"a", b"2", b"1"], f"a table: {out!r}")
