"""A queue whose jobs survive the death of a worker.

work_queue.py add TEXT...   adds one job for each text
work_queue.py work          converts the texts to upper case, until no job is left
"""
import sys
import time
from itertools import islice

from decree_http import Conflict, Json, batch
from paging import scan

PENDING = "{jobs}/pending/"


def add(text: str) -> None:
    [number] = batch({"op": "add", "key": "{jobs}/last", "delta": 1})
    # Keys sort as text, so the number is padded.
    batch({"op": "put", "key": PENDING + number["value"].zfill(19), "value": text})


def run(job: Json) -> bool:
    """Returns false if another worker has the job, or took it over."""
    name = job["key"].removeprefix(PENDING)
    claim = "{jobs}/claim/" + name
    try:
        # The check fails if the job was finished after the scan.
        held, _ = batch({"op": "put", "key": claim, "value": "", "ttl": "30s", "if_absent": True},
                        {"op": "check", "key": job["key"], "if_version": job["version"]})
        result = job["value"].upper()
        batch({"op": "delete", "key": claim, "if_version": held["version"]},
              {"op": "delete", "key": job["key"]},
              {"op": "put", "key": "{jobs}/done/" + name, "value": result})
    except Conflict:
        return False
    print(f"job {int(name)}: {result}", flush=True)
    return True


def work() -> None:
    while jobs := list(islice(scan(PENDING), 100)):
        finished = sum(run(job) for job in jobs)
        if not finished:
            time.sleep(0.5)


if __name__ == "__main__":
    if sys.argv[1:] == ["work"]:
        work()
    elif sys.argv[1:2] == ["add"]:
        for argument in sys.argv[2:]:
            add(argument)
    else:
        sys.exit(__doc__)
