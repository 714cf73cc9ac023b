"""A client generated from a node's /openapi.json compiles under tsc --strict, and works."""
import shutil
import signal
import subprocess
from pathlib import Path

from harness import expect

SOURCE = Path(__file__).resolve().parent / "typescript"
INSTALL = SOURCE.parents[2] / "scripts/npm-install.sh"


def run(folder, *command):
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True, timeout=900,
                          check=False)
    expect(done.returncode == 0, f"{command}: {done.stdout[-4000:]} {done.stderr[-4000:]}")
    return done.stdout.strip()


def test_ordinary_calls_compile_and_run(cluster):
    folder = Path(shutil.copytree(SOURCE, cluster.path("client")))
    (folder / "node_modules").symlink_to(run(folder, INSTALL, SOURCE))
    node = cluster.first(4)
    (folder / "openapi.json").write_bytes(node.call("GET", "/openapi.json").body)
    run(folder, "node_modules/.bin/openapi-typescript", "openapi.json", "-o", "decree.d.ts")
    run(folder, "node_modules/.bin/tsc", "--strict", "--target", "es2022", "--module", "nodenext",
        "client.ts")
    said = run(folder, "node", "client.js", f"http://127.0.0.1:{node.http}")
    expect(said.split() == ["keys", "batches", "scans", "watches", "administration"], said)
    # The client's own reads could hide a key or value that it changes in both directions.
    stored = node.call("GET", "/v1/kv/%7Buser%7D%2F%2B47%20%3F%23%25")
    expect(stored.body == "Müller".encode(), f"{stored}")


def test_eventsource_resumes_before_its_first_change(cluster):
    folder = Path(shutil.copytree(SOURCE, cluster.path("client")))
    (folder / "node_modules").symlink_to(run(folder, INSTALL, SOURCE))
    node = cluster.first(4)
    url = f"http://127.0.0.1:{node.http}/v1/watch?progress=true"
    with subprocess.Popen(["node", "watch.mjs", url], cwd=folder, stdout=subprocess.PIPE,
                          text=True) as watcher:
        try:
            expect(watcher.stdout.readline() == "progress\n", "the position comes first")
            watcher.send_signal(signal.SIGSTOP)  # It must not reconnect before the put.
            node.terminate()
            node.start()
            expect(node.call("PUT", "/v1/kv/k?timeout=9s", b"v").status == 201, "a put")
            watcher.send_signal(signal.SIGCONT)
            said = watcher.communicate(timeout=60)[0]
            expect(said.endswith("put\n"), said)
        finally:
            watcher.kill()
