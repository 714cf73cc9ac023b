// Runs abstract-level's own tests: node suite.js [URL [--tagged] [--no-implicit-snapshots]]
// They leave keys that contain "level-test/" behind, so use a scratch node.
import {randomUUID} from "node:crypto";
import process from "node:process";
import suite from "abstract-level/test/index.js";
import test from "tape";
import {DecreeLevel} from "./decree-level.js";

const [url = "http://127.0.0.1:4780", ...flags] = process.argv.slice(2);
const implicitSnapshots = !flags.includes("--no-implicit-snapshots");

suite({
  test,
  factory(options) {
    const name = `level-test/${randomUUID()}`;
    const prefix = flags.includes("--tagged") ? `{${name}}/` : `${name}/`;
    return new DecreeLevel(url, {...options, prefix, implicitSnapshots});
  },
});
