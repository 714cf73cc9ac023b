"""Creates a key exactly once, through any node that works: failover.py KEY VALUE"""
import sys
from urllib.parse import quote

from decree_http import Conflict, request


def create(key: str, value: str) -> bool:
    """Returns whether this call created the key, even if its first response was lost."""
    try:
        request("PUT", "/v1/kv/" + quote(key, safe=""), value.encode(), {"If-None-Match": "*"},
                writes=True)
    except Conflict:
        return False
    return True


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    print("created" if create(sys.argv[1], sys.argv[2]) else "exists")
