"""The HTTP load of overload.py: wrk with peers.lua. It returns {"ops", "seconds", "p50_ms",
"p99_ms", "failed"}."""
import json
import os
import subprocess

_HERE = os.path.dirname(os.path.abspath(__file__))


class Requests:
    """HTTP requests for one address, in a file that wrk reads."""

    def __init__(self, port, path, lines):
        self.port, self.path = port, path
        with open(path, "w", encoding="ascii") as file:
            file.writelines("\t".join(line) + "\n" for line in lines)


def wrk(places, connections, seconds):
    """`places` are Requests. Each gets a thread, as long as there are connections for it."""
    threads = min(len(places), connections)
    told = ";".join(f"127.0.0.1 {place.port} {place.path}" for place in places)
    done = subprocess.run(
        ["wrk", "-t", str(threads), "-c", str(connections), "-d", f"{max(1, round(seconds))}s",
         "--timeout", "10s", "-s", os.path.join(_HERE, "peers.lua"),
         f"http://127.0.0.1:{places[0].port}"],
        env={**os.environ, "PEERS_PLACES": told}, timeout=seconds + 60, check=True,
        stdout=subprocess.PIPE, text=True)
    return json.loads(done.stdout.rstrip().rsplit("\n", 1)[-1])
