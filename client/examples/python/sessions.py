"""Keeps login sessions: sessions.py login USER | user TOKEN | logout TOKEN"""
import secrets
import sys

from connection import db
from decree import ConditionFailed


def login(user: str) -> str:
    token = secrets.token_hex()
    db.put(f"session/{token}", user, ttl="30m")
    return token


def user_of(token: str) -> str | None:
    """Also extends the session. A touch never brings back one that has ended."""
    try:
        db.touch(f"session/{token}", "30m")
    except ConditionFailed:
        return None
    session = db.get(f"session/{token}")
    return session.text if session else None


def logout(token: str) -> None:
    db.delete(f"session/{token}")


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["login", name]:
            print(login(name))
        case ["user", text]:
            print(user_of(text) or "please log in")
        case ["logout", text]:
            logout(text)
        case _:
            sys.exit(__doc__)
