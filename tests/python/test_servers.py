"""Under real web servers, each request gets its own user's data and counts once."""
import os
import socket
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import httpx
from clients import ROOT, connect, decree, equal
from harness import die_with_parent

USERS = [f"/user/{number}" for number in range(120)]
GUNICORN = "gunicorn --preload --workers 4 --timeout 200 --bind fd://{} "


def serve(cluster, command, **environment):
    node = cluster.first(2)
    with connect(node) as db:
        db.batch(*(decree.op.put(user, user) for user in USERS))
    with socket.create_server(("127.0.0.1", 0)) as listener:
        url = f"http://127.0.0.1:{listener.getsockname()[1]}"
        server = subprocess.Popen(
            [sys.executable, "-B", "-m", *command.format(listener.fileno()).split(),
             "--log-level", "error"], cwd=cluster.folder, pass_fds=[listener.fileno()],
            env={**os.environ, **environment, "NODES": f"127.0.0.1:{node.http}",
                 "HOME": cluster.folder, "PYTHONPATH": f"{ROOT}/client/python:{ROOT}/tests/python"},
            preexec_fn=die_with_parent)
    with server, ThreadPoolExecutor(12) as pool, \
            httpx.Client(timeout=200, trust_env=False, headers={"Connection": "close"}) as browser:
        try:
            pages = list(pool.map(lambda user: browser.get(url + user).text.split(), USERS))
        finally:
            server.terminate()
    equal([(user, page) for user, page in zip(USERS, pages) if page[0] != user], [])
    equal(sorted(int(page[1]) for page in pages), list(range(1, len(USERS) + 1)))


def test_gunicorn_with_preload(cluster):
    serve(cluster, GUNICORN + "web_app:wsgi")


def test_gunicorn_with_preload_and_threads(cluster):
    serve(cluster, GUNICORN + "--threads 3 web_app:wsgi")


def test_gunicorn_with_preload_and_uvicorn_workers(cluster):
    serve(cluster, GUNICORN + "-k uvicorn.workers.UvicornWorker web_app:asgi", PRELOAD_ASYNC="1")


def test_uvicorn(cluster):
    serve(cluster, "uvicorn --fd {} web_app:asgi")
