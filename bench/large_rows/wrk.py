"""HTTP load from wrk."""
import os
import random
import re
import signal
import subprocess
from pathlib import Path
from typing import NamedTuple

UNTIL_STOPPED = 24 * 3600


class Result(NamedTuple):
    requests: int
    rate: float  # of successful requests
    failed: int
    p50_ms: float
    p99_ms: float
    per_second: dict[int, int]  # successful requests by Unix second; only for "timed-put"
    seconds: float


def parse(output: str) -> Result:
    total = re.search(r"(?m)^total (\d+) (\S+) (\d+) (\d+) (\d+) (\d+)$", output)
    if not total:
        raise RuntimeError(f"wrk printed no result: {output.strip()}")
    requests, rejected, broken = int(total[1]), int(total[3]), int(total[4])
    seconds = re.findall(r"(?m)^second (\d+) (\d+)$", output)
    return Result(requests, (requests - rejected) / float(total[2]), rejected + broken,
                  int(total[5]) / 1000, int(total[6]) / 1000,
                  {int(second): int(count) for second, count in seconds}, float(total[2]))


class Load:
    """Starts at once. load.lua lists the kinds. Each of several addresses, with commas between
    them, gets a thread."""

    def __init__(self, address: str, kind: str, connections: int, seconds: int, keys: int = 1,
                 value_bytes: int = 256) -> None:
        addresses = address.split(",")
        self._process = subprocess.Popen(
            ["wrk", f"-t{len(addresses)}", f"-c{connections}", f"-d{seconds}s", "--timeout", "10s",
             "-s", str(Path(__file__).with_name("load.lua")), f"http://{addresses[0]}",
             "--", kind, str(keys), str(value_bytes), str(random.getrandbits(31))],
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
            env=os.environ | {"WRK_ADDRESSES": address})

    def __enter__(self) -> "Load":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        self._process.kill()
        self._process.wait()

    def wait(self) -> Result:
        with self:
            return parse(self._process.communicate()[0])

    def stop(self) -> Result:
        self._process.send_signal(signal.SIGINT)
        return self.wait()
