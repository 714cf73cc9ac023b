// The Node program of docs/other-languages.md: NODES=URL,URL node main.mjs
import process from "node:process";
import {Decree} from "./decree.mjs";

const urls = (process.env.NODES ?? "http://127.0.0.1:4780").split(",");

const db = new Decree(urls, {token: process.env.TOKEN});
console.log(`visit ${await db.add("visits", 1)}`);

await db.put("user/1", "Ada");
try {
  await db.put("user/1", "Grace", {if_absent: true});
} catch (error) {
  if (error.code !== "precondition_failed") throw error;
  console.log("user/1 is", (await db.get("user/1")).value);
}

for await (const event of db.watch({prefix: "user/", initial: true})) {
  if (event.type === "put") console.log("put", event.key, event.value);
  else console.log(event.type);
}
