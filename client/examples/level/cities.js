// Uses Decree as an abstract-level database: node cities.js [URL]
import process from "node:process";
import {DecreeLevel} from "./decree-level.js";

const url = process.argv[2] ?? "http://127.0.0.1:4780";

const db = new DecreeLevel(url, {prefix: "{cities}/", valueEncoding: "json"});
await db.put("Oslo", {country: "Norway"});
const snapshot = db.snapshot();
await db.batch().del("Oslo").put("Lima", {country: "Peru"}).write();
console.log(await db.keys().all(), await db.keys({snapshot}).all()); // [ 'Lima' ] [ 'Oslo' ]
await db.clear();
await db.close();
