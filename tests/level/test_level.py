"""The abstract-level example passes that library's own suite against a real node."""
import re
import shutil
import subprocess
from pathlib import Path

from credentials import with_tokens
from harness import expect

ROOT = Path(__file__).resolve().parents[2]
EXAMPLE = ROOT / "client/examples/level"

BEYOND_THE_SUITE = """
import assert from "node:assert/strict";
import {DecreeLevel} from "./decree-level.js";

const [url, token] = process.argv.slice(1);
await assert.rejects(new DecreeLevel(url).open(), ({cause}) => cause.problem.status === 401);
const renewals = [];
globalThis.setInterval = (renew) => renewals.push(renew) && {unref() {}};
const db = new DecreeLevel(url, {prefix: "app/", token});
const keys = Array.from({length: 1500}, (_, i) => `../${1000 + i}`);
const puts = keys.map((key) => ({type: "put", key, value: key}));
await assert.rejects(db.batch(puts), {code: "LEVEL_IO_ERROR", message: /512 operations/});
while (puts.length > 0) await db.batch(puts.splice(0, 500));
assert.deepEqual(await db.values({reverse: true}).all(), [...keys].reverse());

const snapshot = db.snapshot();
await db.clear();
assert.deepEqual([await db.keys().all(), await db.keys({snapshot}).all()], [[], keys]);
const {fetch} = globalThis, sent = [];
globalThis.fetch = (...request) => sent.push(request[0]) && fetch(...request);
await renewals[1]();
assert.ok(sent[0].includes(`snapshot=${await snapshot.lease.id}`));
await db.close();
"""


def run(folder, *command):
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True, timeout=900,
                          check=False)
    failed = re.findall(r"(?m)^not ok.*\n(?:  .*\n){0,8}", done.stdout)
    expect(done.returncode == 0, f"{command}: {''.join(failed)[:4000]} {done.stdout[-1000:]} "
                                 f"{done.stderr[-4000:]}")
    return done.stdout.strip()


def run_node(cluster, arguments):
    """Runs Node in a copy of the example, with the node's URL in the place of "URL"."""
    folder = Path(shutil.copytree(EXAMPLE, cluster.path("level"),
                                  ignore=shutil.ignore_patterns("node_modules")))
    (folder / "node_modules").symlink_to(run(folder, ROOT / "scripts/npm-install.sh", EXAMPLE))
    url = f"http://127.0.0.1:{cluster.nodes[0].http}"
    return run(folder, "node", *(url if word == "URL" else word for word in arguments))


def expect_the_suite_passes(cluster, *flags):
    cluster.first(4)
    said = run_node(cluster, ["suite.js", "URL", *flags])
    tests, passed = map(int, re.search(r"# tests (\d+)\n# pass +(\d+)", said).groups())
    expect(passed == tests > 4500 and "entries from multiple snapshots" in said, said[-200:])
    print(f"{passed} of {tests} assertions")


def test_the_suite_passes_across_shards(cluster):
    expect_the_suite_passes(cluster)


def test_the_suite_passes_in_one_shard_without_implicit_snapshots(cluster):
    expect_the_suite_passes(cluster, "--tagged", "--no-implicit-snapshots")


def test_the_program_prints_what_its_comment_shows(cluster):
    cluster.first(4)
    said = run_node(cluster, ["cities.js", "URL"])
    expect(f"); // {said}\n" in (EXAMPLE / "cities.js").read_text(), said)


def test_tokens_long_ranges_limits_and_renewals(cluster):
    token = with_tokens(cluster)["app"]
    run_node(cluster, ["--input-type=module", "-e", BEYOND_THE_SUITE, "--", "URL", token])
