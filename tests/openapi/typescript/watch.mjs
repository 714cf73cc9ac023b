// Prints the type of each event that the package eventsource delivers, up to the first change.
import process from "node:process";
import { clearInterval, setInterval } from "node:timers";
import { EventSource } from "eventsource";

const source = new EventSource(process.argv[2]);
// The package does not keep the process alive while it waits to reconnect.
const alive = setInterval(() => {}, 1000);
for (const type of ["progress", "put", "reset"]) {
  source.addEventListener(type, () => {
    process.stdout.write(`${type}\n`);
    if (type === "progress") return;
    source.close();
    clearInterval(alive);
  });
}
