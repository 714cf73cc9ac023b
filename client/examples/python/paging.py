"""Prints the keys with a prefix and their values, in key order: paging.py PREFIX"""
import json
import sys
from collections.abc import Iterator
from urllib.parse import urlencode

from decree_http import Json, request


def scan(prefix: str) -> Iterator[Json]:
    query = {"prefix": prefix, "limit": "100"}
    while True:
        page = json.loads(request("GET", "/v1/kv?" + urlencode(query)))
        yield from page["items"]
        if page["complete"]:
            return
        query["cursor"] = page["cursor"]


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    for item in scan(sys.argv[1]):
        print(item["key"], "=", item["value"])
