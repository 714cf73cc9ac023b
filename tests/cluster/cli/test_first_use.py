"""Small things that a new user meets first."""
import gzip
import json
import subprocess
import urllib.request

from harness import expect, http_call
from splits import run


def preview(cluster, content, *flags, status=0):
    done = run(cluster, "import", "--dry-run", *flags, "-", stdin=content, status=status)
    return (done.stdout + done.stderr).decode()


def test_an_import_says_how_it_read_an_ambiguous_file(cluster):
    cluster.first(1, "--log-level", "INFO")
    for content, said in (
            (b"0,1\na,x\nb,y\n", 'the first record is "0", "1"; pass --header'),
            (b"Q1\t\ncity/1\tOslo is cold\n", 'the first record is "Q1"; pass --skip 1'),
            (b'{"key":"k","value":"v","expires_at":"2099-06-15T12:00:00Z"}\n', "2099-06-1")):
        expect(said in preview(cluster, content), preview(cluster, content))
    said = preview(cluster, b'[{"key":"k","flags":null,"value":"T3Nsbw=="}]', status=1)
    expect("pass --format consul" in said, said)


def test_rows_of_a_table_are_stored_as_json(cluster):
    cluster.first(1)
    for column in ("id", "2"):
        flags = ("--key-column", column, "--value-column", ".")
        run(cluster, "import", *flags, "-", stdin=b'name,id,age\n"A, ""B""",007,36\n')
        stored = json.loads(run(cluster, "get", "007").stdout)
        expect(stored == {"name": 'A, "B"', "id": "007", "age": "36"}, str(stored))
        run(cluster, "del", "007")
    for content, said in ((b"a,id,a\n1,2,3\n", "two columns"), (b"a,id\n\xe9,2\n", "UTF-8"),
                          (b"a,id,b\n1,2,3\n4,5\n", "only 2 columns")):
        expect(said in preview(cluster, content, *flags, status=1), said)


def test_a_gzip_file_without_compression_is_decompressed(cluster):
    cluster.first(1)
    lines = "".join(f"key/{i:05}\tthe value {i}\n" for i in range(60_000)).encode()
    said = preview(cluster, gzip.compress(lines, 0, mtime=0))
    expect("decompressed gzip" in said and "60,000 records" in said, said)


def test_line_separators_do_not_cut_a_line_of_json(cluster):
    node, text = cluster.first(1), "a\u2028b\u2029c\u0085d\u2028"
    run(cluster, "put", text, text)
    with urllib.request.urlopen(f"http://127.0.0.1:{node.http}/v1/watch?initial=true") as stream:
        event = next(line for line in stream if line.startswith(b"data:"))[5:]
    for output in (event, run(cluster, "export", "-").stdout):
        record = json.loads(output.decode().splitlines()[0])
        expect(record["key"] == record["value"] == text, str(record))


def test_a_development_cluster_takes_the_given_ports(cluster):
    rpc, http = cluster.free_port(), cluster.free_port()
    command = [cluster.program("decree"), "-o", "json", "dev", "--nodes", "1", "--shards", "1",
               "--data", cluster.path("dev"), "--port", str(rpc), "--http-port", str(http)]
    with subprocess.Popen(command, stdout=subprocess.PIPE) as dev:
        try:
            node = json.loads(dev.stdout.readline())["nodes"][0]
            expect(node["rpc"] == f"127.0.0.1:{rpc}", str(node))
            expect(http_call(http, "GET", "/livez").status == 200, "the HTTP port is not served")
        finally:
            dev.terminate()
