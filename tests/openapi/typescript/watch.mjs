// Prints the type of each event that the package eventsource delivers, up to the first change.
import process from "node:process";
import { EventSource } from "eventsource";

const source = new EventSource(process.argv[2]);
for (const type of ["progress", "put", "reset"]) {
  source.addEventListener(type, () => {
    process.stdout.write(`${type}\n`);
    if (type !== "progress") source.close();
  });
}
