// Shows the keys under config/ as they change. Start the node with
//   decreed --data DIR --cors-origins http://localhost:5173
// Then serve this directory with `python3 -m http.server --bind 127.0.0.1 5173`, and open
// http://localhost:5173.
const config = new Map();
const events = new EventSource("http://127.0.0.1:4780/v1/watch?prefix=config/&initial=true");
const on = (type, handle) => events.addEventListener(type, (e) => handle(JSON.parse(e.data)));
on("put", ({key, value}) => config.set(key, value));
on("delete", ({key}) => config.delete(key));
on("reset", () => config.clear());

const view = document.querySelector("#config");
let synced = false;
on("reset", () => synced = false);
on("synced", () => synced = true);
for (const type of ["put", "delete", "synced"]) {
  on(type, () => {
    if (synced) view.textContent = JSON.stringify(Object.fromEntries(config), null, 2);
  });
}
// An EventSource reconnects by itself, unless it was refused.
events.addEventListener("error", () => {
  if (events.readyState === EventSource.CLOSED) view.textContent = "Refused; see the console.";
});
