"""Keeps a copy of the keys with a prefix, and prints it after each change: watch_config.py PREFIX
"""
import contextlib
import json
import sys
from collections.abc import Iterator

from connection import db
from decree import Event
from paging import printable


def configurations(prefix: str) -> Iterator[dict[str, str]]:
    """Yields the keys and values once they are complete, and again after each change."""
    latest: dict[bytes, Event] = {}  # Deletes are kept too, to recognize repeats of older puts.
    synced = False
    with db.watch(prefix, initial=True) as events:
        for event in events:
            if event.type == "reset":
                latest, synced = {}, False
            elif event.type == "synced":
                synced = True
            elif event.key in latest and event.version <= latest[event.key].version:
                continue
            else:
                latest[event.key] = event
            if synced:
                yield {printable(key): printable(last.value)
                       for key, last in latest.items() if last.value is not None}


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    with contextlib.suppress(KeyboardInterrupt):
        for configuration in configurations(sys.argv[1]):
            print(json.dumps(configuration, sort_keys=True, ensure_ascii=False), flush=True)
