"""The applications of test_servers.py. Both clients are used before the server forks."""
import asyncio
import contextlib
import os
import random

import decree

db = decree.Client(os.environ["NODES"], timeout=120)
async_db = decree.AsyncClient(os.environ["NODES"], timeout=120)
db.add("starts")
if os.environ.get("PRELOAD_ASYNC"):
    asyncio.run(async_db.add("starts"))


def wsgi(environment, start_response):
    body = b"%s %d" % (db.get(environment["PATH_INFO"]).value, db.add("visits"))
    start_response("200 OK", [])
    return [body]


async def asgi(scope, _, send):
    if scope["type"] != "http":
        return
    for call in (async_db.get, async_db.add):
        with contextlib.suppress(asyncio.TimeoutError):
            await asyncio.wait_for(call("starts"), random.uniform(0, 0.003))
    body = b"%s %d" % ((await async_db.get(scope["path"])).value, await async_db.add("visits"))
    await send({"type": "http.response.start", "status": 200, "headers": []})
    await send({"type": "http.response.body", "body": body})
