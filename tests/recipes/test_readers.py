"""The recipes that read miss nothing when a node dies or a watch cannot resume."""
import functools
import http.server
import json
import shutil
import sys
from pathlib import Path
from urllib.parse import parse_qs, urlsplit

from harness import expect, wait_until
from mock_proxy import proxy, serving
from programs import PATIENCE_S, ROOT, Program, apply, put, run

sys.path.insert(0, str(ROOT / "tests/browser"))
from chromium import Page  # noqa: E402  (it needs the path above)


def test_paging_continues_on_another_node(cluster):
    first, *others = cluster.of(3, 4)
    keys = [f"tel/+{i:03}" for i in range(250)]
    apply(first, *({"op": "put", "key": key, "value": "ü"} for key in [*keys, "tel/ 1", "tel/,"]))

    def die_before_the_second_page(request):
        if "cursor=" in request.path:
            first.kill()
        else:
            request.relay(first)

    with proxy(die_before_the_second_page) as doomed:
        said = run([doomed, *others], "paging.py", "tel/+")
    expect(said == [f"{key} = ü" for key in keys] and not first.alive(), f"{said}")


def wait_for_configuration(watch, wanted):
    watch.wait_for(f"shows {wanted}", lambda lines: lines and lines[-1] == json.dumps(
        wanted, sort_keys=True, ensure_ascii=False))


def test_bytes_that_are_not_text_are_printed_with_escapes(cluster):
    node = cluster.first(1)
    apply(node, {"op": "put", "key_b64": "/w==", "value_b64": "gA=="})
    said = run([node], "paging.py", "")
    expect(said == [r"\xff = \x80"], f"{said}")
    with Program([node], "watch_config.py", "") as watch:
        wait_for_configuration(watch, {r"\xff": r"\x80"})


def test_the_watch_misses_no_change_when_its_node_dies(cluster):
    first, second, third = cluster.of(3, 4)
    put(first, "c+/name", "Müller")
    put(first, "c+/n", "0")
    put(first, "c /other", "x")
    with Program([first, second, third], "watch_config.py", "c+/") as watch:
        wait_for_configuration(watch, {"c+/n": "0", "c+/name": "Müller"})
        for number in range(1, 21):
            if number == 11:
                first.kill()
            put(second, "c+/n", str(number))
        wait_for_configuration(watch, {"c+/n": "20", "c+/name": "Müller"})
        seen = [json.loads(line)["c+/n"] for line in watch.lines()]
        expect(seen == [str(number) for number in range(21)], f"{seen}")
        put(second, "c+/name", "brief", ttl="100ms")
        wait_for_configuration(watch, {"c+/n": "20"})


def test_the_watch_ignores_repeats_and_starts_over_after_a_reset(_):
    """A node cannot be told where to cut a stream or what to repeat, so these are scripted."""
    def event(kind, cursor, key=None, value=None, version=None):
        data = {"key": key, "value": value, "version": str(version)} if key else {}
        return f"event: {kind}\ndata: {json.dumps(data)}\nid: {cursor}\n\n"

    streams = [
        event("put", 1, "a", "old", 9) + event("put", 1, "b", "kept", 3) + event("synced", 50) +
        event("delete", 60, "a", None, 10) + ": watching\nid: 70\n\n" +
        event("put", 80, "c", "cut off", 11)[:-1],
        event("put", 70, "a", "old", 9) + event("put", 80, "c", "new", 11),
        event("reset", 1) + event("put", 1, "c", "new", 11) + event("synced", 90)]
    cursors = []

    def handle(request):
        cursors.append(parse_qs(urlsplit(request.path).query).get("cursor"))
        if streams:
            request.respond(200, streams.pop(0).encode())
        else:
            request.respond(403, b"forbidden")

    with proxy(handle) as scripted:
        said = run([scripted], "watch_config.py", "", status=1)
    expect([json.loads(line) for line in said if line.startswith("{")] ==
           [{"a": "old", "b": "kept"}, {"b": "kept"}, {"b": "kept", "c": "new"}, {"c": "new"}],
           f"{said}")
    expect(cursors == [None, ["70"], ["80"], ["90"]], f"{cursors}")


class QuietFiles(http.server.SimpleHTTPRequestHandler):
    def log_message(self, *_):
        pass


def test_the_browser_watch_resumes_after_a_restart(cluster):
    site = Path(shutil.copytree(ROOT / "client/examples/browser", cluster.path("site")))
    with serving(functools.partial(QuietFiles, directory=site)) as files, \
            Page(cluster.folder) as page:
        def wait_for(wanted):
            wait_until(f"the page shows {wanted}", lambda: json.loads(
                page.find("#config").text) == wanted, PATIENCE_S, retry_on=(ValueError,))

        origin = f"http://127.0.0.1:{files.http}"
        node = cluster.first(4, "--cors-origins", origin)
        script = site / "watch.js"
        script.write_text(script.read_text().replace(":4780/", f":{node.http}/"))
        put(node, "config/name", "Müller")
        page.driver.get(origin)
        wait_for({"config/name": "Müller"})
        put(node, "config/colour", "red")
        wait_for({"config/name": "Müller", "config/colour": "red"})
        node.kill()
        node.start()
        apply(node, {"op": "delete", "key": "config/name"})
        wait_for({"config/colour": "red"})
