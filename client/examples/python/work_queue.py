"""A queue whose jobs survive the death of a worker.

work_queue.py add TEXT...   adds one job for each text
work_queue.py work          converts the texts to upper case, until no job is left
"""
import sys
import time

from connection import db
from decree import ConditionFailed, Item, op

PENDING = "{jobs}/pending/"


def add(text: str) -> None:
    number = db.add("{jobs}/last")
    db.put(f"{PENDING}{number:019}", text)  # Keys sort as text, so the number is padded.


def run(job: Item) -> bool:
    """Returns false if another worker has the job, or took it over."""
    name = job.key.decode().removeprefix(PENDING)
    claim = "{jobs}/claim/" + name
    try:
        # The check fails if the job was finished after the scan.
        held, _ = db.batch(op.put(claim, "", ttl="30s", if_absent=True),
                           op.check(job.key, job.version))
        result = job.text.upper()
        db.batch(op.delete(claim, if_version=held.version), op.delete(job.key),
                 op.put("{jobs}/done/" + name, result))
    except ConditionFailed:
        return False
    print(f"job {int(name)}: {result}", flush=True)
    return True


def work() -> None:
    while jobs := list(db.scan(PENDING, limit=100)):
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
