// Runs each argument, such as "add:visits", with the Node client, and prints its result.
// Commands that are joined by "&" run concurrently. driver.go does the same in Go.
import process from "node:process";
import {Decree} from "../../client/examples/node/decree.mjs";

const {NODES, TOKEN, TIMEOUT_MS} = process.env;
const db = new Decree(NODES.split(","), {token: TOKEN, timeoutMs: Number(TIMEOUT_MS)});

const commands = {
  add: (key) => db.add(key, 1),
  get: async (key) => (await db.get(key)).value,
  put: (key) => db.put(key, "text").then(() => "stored"),
  create: (key) => db.put(key, "", {if_absent: true}).then(() => "created"),
  async watch(prefix) {
    for await (const {type, key, value} of db.watch({prefix, initial: true})) {
      if (value === "end") return "end";
      console.log([type, key, value].join(" ").trim());
    }
  },
};

for (const step of process.argv.slice(2)) {
  await Promise.all(step.split("&").map(async (command) => {
    const [name, key] = command.split(":");
    console.log(`${await commands[name](key).catch((error) => `error ${error.code}`)}`);
  }));
}
