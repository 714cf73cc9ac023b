"""Runs an installed decreed."""
import json
import os
import signal
import subprocess
import time


class Daemon:
    """The installed decreed on ports that the kernel chose."""

    def __init__(self, prefix, work):
        self.ports_file = os.path.join(work, "ports.json")
        self.log = open(os.path.join(work, "decreed.log"), "wb")
        command = [os.path.join(prefix, "bin/decreed"), "--data", os.path.join(work, "data"),
                   "--listen", "127.0.0.1:0", "--http", "127.0.0.1:0",
                   "--ports-file", self.ports_file, "--shards", "4"]
        print("+", " ".join(command), flush=True)
        self.process = subprocess.Popen(command, stdout=self.log, stderr=self.log)

    def __enter__(self):
        deadline = time.monotonic() + 60
        while not os.path.exists(self.ports_file):
            if self.process.poll() is not None or time.monotonic() > deadline:
                self.__exit__()
                raise SystemExit(f"decreed did not start: {open(self.log.name).read()}")
            time.sleep(0.02)
        with open(self.ports_file, encoding="utf-8") as file:
            ports = json.load(file)
        self.uri = f"decree://127.0.0.1:{ports['rpc']}"
        self.http = f"http://127.0.0.1:{ports['http']}"
        return self

    def __exit__(self, *_):
        if self.process.poll() is None:
            self.process.send_signal(signal.SIGTERM)
            try:
                self.process.wait(20)
            except subprocess.TimeoutExpired:
                self.process.kill()
                self.process.wait()
        self.log.close()
