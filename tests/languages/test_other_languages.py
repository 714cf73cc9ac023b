"""docs/other-languages.md shows real code and real output, and the lock's real protocol."""
import json
import re
import secrets
import textwrap

from drivers import ROOT, Program, build_go, equal
from harness import expect, wait_until

import decree  # After drivers, which sets the path.

PAGE = (ROOT / "docs/other-languages.md").read_text()
EXAMPLES = ROOT / "client/examples"


def blocks(language):
    return re.findall(rf"(?ms)^```{language}\n(.*?)^```", PAGE)


def test_the_snippets_are_programs_that_print_what_is_shown(cluster):
    [js], [go] = blocks("js"), blocks("go")
    expect(js in (EXAMPLES / "node/main.mjs").read_text(), f"not in main.mjs:\n{js}")
    expect(textwrap.indent(go, "\t") in (EXAMPLES / "go/main.go").read_text(),
           f"not in main.go:\n{go}")
    # `go run` would leave its child behind when it is killed.
    commands = {"$ node client/examples/node/main.mjs": ["node", EXAMPLES / "node/main.mjs"],
                "$ cd client/examples/go && go run .": [build_go(EXAMPLES / "go")]}
    node = cluster.first(2)
    for example in blocks("console"):
        command, *wanted = example.splitlines()
        with Program([node], *commands.pop(command)) as program:
            lines = program.wait_for("prints", lambda lines: len(lines) >= len(wanted))
        equal([line.rstrip() for line in lines], wanted, command)
    expect(not commands, f"not shown: {commands}")


class PageLock:
    """Sends the operations of the page's table."""

    def __init__(self, node, ttl="10m"):
        self.node, self.ttl, self.value = node, ttl, f"page {secrets.token_hex(16)}"

    def step(self, name, version=None):
        """Returns the operation's result, or None after a 412."""
        op = re.search(rf"(?m)^\| {name} \| `(.*)` \|$", PAGE)[1]
        fields = {"KEY": "lock", "VALUE": self.value, "TTL": self.ttl, "VERSION": version}
        op = re.sub("[A-Z]+", lambda word: json.dumps(fields[word[0]]), op)
        answer = self.node.call("POST", "/v1/batch?timeout=60s", f'{{"ops":[{op}]}}', timeout=70)
        expect(answer.status in (200, 412), f"{op}: {answer}")
        return answer.json()["results"][0] if answer.status == 200 else None


def is_taken(db):
    try:
        with db.lock("lock", timeout=0):
            return False
    except decree.Conflict:
        return True


def test_a_lock_that_follows_the_page_takes_turns_with_that_of_python(cluster):
    node = cluster.first(2)
    lock = PageLock(node)
    with decree.Client(f"127.0.0.1:{node.http}", timeout=120) as db:
        with db.lock("lock", ttl="10m", owner="python") as first:
            expect(re.fullmatch("python [0-9a-f]{32}", lock.step("Read")["value"]), "its value")
            equal(lock.step("Write", "0"), None, "while Python holds the lock")

        token = lock.step("Write", lock.step("Read")["version"])["version"]
        expect(int(token) > first.token and is_taken(db), f"acquired with {token}")
        renewed = lock.step("Write", token)["version"]
        equal([lock.step("Guard", token), lock.step("Release", token)], [None, None], "renewed")
        equal((lock.step("Read")["value"], is_taken(db)), (lock.value, True))
        expect(lock.step("Guard", renewed) is not None, "the guard holds")
        expect(lock.step("Release", renewed) and not is_taken(db), "released")

        paused = PageLock(node, ttl="2s")
        token = paused.step("Write", "0")["version"]
        wait_until("the TTL frees the lock", lambda: not is_taken(db))
        with db.lock("lock", ttl="10m") as last:
            equal([paused.step(name, token) for name in ("Write", "Guard", "Release")], [None] * 3)
            expect(last.token > int(token), f"{last.token} after {token}")
