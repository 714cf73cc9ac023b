"""Keeps a copy of the keys with a prefix, and prints it after each change: watch_config.py PREFIX
"""
import contextlib
import json
import sys
from collections.abc import Iterable, Iterator
from urllib.parse import urlencode

from decree_http import BROKEN, TEMPORARY, Json, Refused, connect, fail_over


def parse(lines: Iterable[bytes]) -> Iterator[dict[str, str]]:
    """Yields the fields of each server-sent event. An event that was cut off is dropped."""
    fields: dict[str, str] = {}
    for line in lines:
        if line == b"\n":
            yield fields
            fields = {}
        elif line.endswith(b"\n"):
            name, _, value = line[:-1].decode().partition(": ")
            fields[name] = value


def events(prefix: str) -> Iterator[tuple[str, Json]]:
    """Yields the type and data of each event. Resumes on the next node when a stream ends."""
    query = {"prefix": prefix, "initial": "true"}
    while True:
        with contextlib.suppress(*BROKEN), contextlib.closing(connect()) as connection:
            connection.request("GET", "/v1/watch?" + urlencode(query))
            response = connection.getresponse()
            if response.status not in (200, *TEMPORARY):
                raise Refused(response.read().decode(errors="replace"))
            for fields in parse(response):
                if "event" in fields:
                    yield fields["event"], json.loads(fields["data"])
                if "id" in fields:  # Keep-alives have one too.
                    query["cursor"] = fields["id"]
        fail_over()


def configurations(prefix: str) -> Iterator[dict[str, str]]:
    """Yields the keys and values once they are complete, and again after each change."""
    latest: dict[str, Json] = {}  # Deletes are kept too, to recognize repeats of older puts.
    synced = False
    for kind, data in events(prefix):
        if kind == "reset":
            latest, synced = {}, False
        elif kind == "synced":
            synced = True
        elif data["key"] in latest and int(data["version"]) <= int(latest[data["key"]]["version"]):
            continue
        else:
            latest[data["key"]] = data
        if synced:
            yield {key: last["value"] for key, last in latest.items() if last["value"] is not None}


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    with contextlib.suppress(KeyboardInterrupt):
        for configuration in configurations(sys.argv[1]):
            print(json.dumps(configuration, sort_keys=True, ensure_ascii=False), flush=True)
