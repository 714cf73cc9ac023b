#!/usr/bin/env python3
"""The key browser, behind a proxy and with tokens: key_browser_test.py --build build."""
import json
import sys
import time
from urllib.parse import quote

from selenium.webdriver.common.keys import Keys

from chromium import Page, test_pages
from dashboard import PATIENCE_S, Dashboard, new_token
from harness import expect, wait_until
from proxy import SUB_PATH, Proxy

MARKUP = "<img src=x onerror=alert(1)><b>bold</b>"


class Store:
    """The keys of a node, reached without the browser."""

    def __init__(self, node, token):
        self.node, self.headers = node, {"Authorization": f"Bearer {token}"}

    def call(self, method, key, value=None, query=""):
        return self.node.call(method, f"/v1/kv/{quote(key, safe='')}?timeout=30s{query}", value,
                              self.headers, timeout=PATIENCE_S)

    def put(self, key, value, query=""):
        answer = self.call("PUT", key, value, query)
        expect(answer.status in (200, 201), f"put {key!r}: {answer}")

    def expect(self, key, value):
        answer = self.call("GET", key)
        found = None if answer.status == 404 else answer.body
        expect(found == value, f"{key!r} is {answer}, not {value!r}")
        return answer


class KeyBrowser(Dashboard):
    def search(self, prefix):
        self.fill("#key-search input", (prefix or Keys.DELETE) + Keys.ENTER)
        return self.listed()

    def listed(self):
        self.wait("the search has ended",
                  "!document.querySelector('#keys-status').innerText.startsWith('Searching')")
        return self.page.value("[...document.querySelectorAll('#key-list button')]"
                               ".map((button) => button.textContent)")

    def edit(self, key):
        """Opens a key and returns the text of its value."""
        expect(self.search(key)[:1] == [key], f"{key!r} is listed first")
        self.click("#key-list button")
        return self.shown_value()

    def shown_value(self):
        self.wait_text("#key-facts", "Version")
        return self.page.find("#editor textarea").get_property("value")

    def submit(self):
        """Saves, and returns the problem that the editor reports, if any."""
        self.click("#key-save")
        self.wait_idle("#key-save")
        return self.text("#key-problem")

    def save(self):
        problem = self.submit()
        expect(problem == "", problem)
        self.shown_value()

    def delete(self):
        self.click("#key-delete")
        self.click("#question-yes")


def check_too_few_replicas(browser):
    browser.wait_text("#warnings", "Data has fewer replicas than configured: 1 of 3; add 2 nodes")
    expect("Replicas 1 of 3" in " ".join(browser.text("#summary").split()), "in the summary too")


def check_the_stream_reconnects(browser, proxy):
    def polls():
        return sum(address.endswith("/v1/admin/cluster") for address in browser.page.requests)

    def updates_without_polling():
        before, points = polls(), browser.chart_points()
        wait_until("two updates", lambda: browser.chart_points() >= points + 2, PATIENCE_S)
        return polls() == before

    proxy.begin_outage()
    browser.end_stream()
    browser.wait_text("#trouble", "503")
    proxy.end_outage()
    browser.wait_pulse("live")
    wait_until("the event stream is back", updates_without_polling, PATIENCE_S)


def check_the_search(browser, store):
    names = [f"{{page}}{i:03}" for i in range(101)]
    batch = json.dumps({"ops": [{"op": "put", "key": name, "value": ""} for name in names]})
    expect(store.node.call("POST", "/v1/batch?timeout=9s", batch, store.headers).status == 200,
           "a batch")
    expect(browser.search("{page}") == names[:100], "the first page")
    browser.page.press(Keys.TAB * 3, Keys.DOWN, Keys.ENTER)
    browser.shown_value()
    browser.page.press(Keys.TAB * 2, "typed")
    browser.tab_to("#key-save")
    browser.page.press(Keys.ENTER)
    browser.wait_text("#key-list tr:nth-child(2)", "typed")
    browser.expect_focus("#editor")
    browser.click("#keys-more")
    expect(browser.listed() == names and not browser.text("#keys-more"), "all pages")
    browser.expect_focus("#key-list tr:last-child")
    expect(browser.search("absent") == [], "no keys")
    browser.search(r"C:\Users")
    browser.wait_text("#keys-status", r"unknown escape \U")


def check_the_list_shows_values(browser, store):
    store.put("list/a", ("x" + "é" * 1000).encode(), "&ttl=1000d")
    store.put("list/b", "one\ntwo")
    expect(browser.search("list/") == ["list/a", "list/b"], "both keys")
    expires = int(store.call("GET", "list/a").headers["Decree-Expires-At"])
    row = browser.cells("#key-list tr")
    expect(row[:3] == ["list/a", "x" + "é" * 49 + "…", "1.95 KiB"] and
           time.strftime("%Y %H:%M:%S", time.localtime(expires // 1000)) in row[3], f"{row}")
    last = "#key-list tr:last-child"
    expect(browser.cells(last) == ["list/b", r"one\ntwo", "7 B", "–"], browser.text(last))
    browser.click(f"{last} .value")
    expect(browser.shown_value() == "one\ntwo", "a click anywhere in the row opens the key")
    browser.fill("#editor textarea", "three")
    for other in ("#key-list tr:first-child .value", "#key-new", "#key-reload"):
        browser.click(other)
        browser.answer('Discard your changes to the key "list/b"?', "#question-no")
    browser.save()
    browser.wait_text(f"{last} .value", "three")
    browser.photograph("key-list")


def check_markup_is_text(browser, store):
    store.put(MARKUP, MARKUP)
    expect(browser.edit(MARKUP) == MARKUP, "the value")
    browser.photograph("keys")
    browser.click("#key-delete")
    browser.wait_text("#question-text", MARKUP)
    expect(browser.page.value("document.querySelectorAll('#keys :is(img, b), dialog b').length")
           == 0, "no element is made")
    browser.click("#question-no")
    store.expect(MARKUP, MARKUP.encode())


def check_bytes_survive_an_edit(browser, store):
    for key, shown, value in ((b"\xff\x00 +%\\", r"\xff\x00 +%\\", bytes(range(256))),
                              (b"..", "..", b"\xef\xbb\xbfone\r\ntwo")):
        store.put(key, value)
        browser.edit(shown)
        browser.page.find("#editor textarea").send_keys(Keys.CONTROL, Keys.END, Keys.NULL, r"\xfe")
        browser.save()
        store.expect(key, value + b"\xfe")


def check_a_preview_is_not_saved(browser, store):
    value = "line\n" * 14000
    store.put("large", value)
    version = store.expect("large", value.encode()).etag
    expect(browser.edit("large") == value[:64 << 10], "the first 64 KiB")
    browser.fill("#editor [name=ttl]", "none" + Keys.ENTER)
    browser.click("#key-expand")
    expect(browser.shown_value() == value, "the whole value")
    expect(store.expect("large", value.encode()).etag == version, "nothing was written")
    browser.fill("#editor [name=ttl]", "")


def check_a_conditional_edit(browser, store):
    """nginx merges the slashes of a path, so the key must not travel in one."""
    store.put("a/b", "neighbor")
    store.put("a//b", "first")
    expect(browser.edit("a//b") == "first", "the value of that key")
    store.put("a//b", "theirs")
    browser.fill("#editor textarea", "mine")
    expect("modified or deleted after you opened it" in browser.submit(), "a conflict")
    expect(browser.shown_value() == "mine", "the edit is not lost")
    browser.delete()
    browser.wait_text("#key-problem", "Nothing was changed")
    store.expect("a//b", b"theirs")
    browser.click("#key-reload")
    browser.answer("Discard your changes")
    wait_until("the current value", lambda: browser.shown_value() == "theirs", PATIENCE_S)
    browser.delete()
    browser.wait_text("#keys-status", "No keys found")
    browser.expect_focus("#keys")
    store.expect("a//b", None)
    store.expect("a/b", b"neighbor")


def check_an_edit_keeps_the_expiry(browser, store):
    """The second key cannot travel in a path."""
    def scanned(key):
        answer = store.node.call("GET", f"/v1/kv?timeout=30s&prefix={quote(key, safe='')}", None,
                                 store.headers, timeout=PATIENCE_S)
        item = answer.json()["items"][0]
        return item["value"], item.get("expires_at")

    for key in ("lease", "t/../dots"):
        batch = json.dumps({"ops": [{"op": "put", "key": key, "value": "old", "ttl": "10h"}]})
        expect(store.node.call("POST", "/v1/batch?timeout=9s", batch, store.headers).status == 200,
               "a batch")
        _, expiry = scanned(key)
        browser.edit(key)
        browser.fill("#editor textarea", r"new\n")
        browser.save()
        expect(expiry and scanned(key) == (r"new\n", expiry), f"{scanned(key)}, not {expiry}")


def create(browser, key):
    browser.fill("#editor [name=key]", key)
    browser.fill("#editor textarea", "created")
    return browser.submit()


def check_a_read_token(browser, token):
    """It is offered no change in any view."""
    def offered():
        return browser.page.value("""[...document.querySelectorAll('main button')]
            .filter((button) => button.checkVisibility() && !button.closest('#key-list'))
            .map((button) => button.innerText)""")

    browser.sign_out()
    browser.sign_in(token)
    browser.wait_text("#role", "role read")
    browser.wait_text("#key-list", "lease")
    browser.edit("a/b")
    expect(offered() == ["Search", "Reload"], f"keys: {offered()}")
    expect(browser.page.find("#editor textarea").get_property("readOnly"), "the value")
    for view, part in (("overview", "Node 1"), ("plan", "requires the role admin"),
                       ("settings", "Replicas per shard")):
        browser.view(view)
        browser.wait_text(f"#{view}", part)
        expect(not offered(), f"{view}: {offered()}")
    expect(not browser.page.find("#settings input").is_enabled(), "the settings are read-only")
    browser.view("keys")


def check_a_revoked_token(browser, cluster, store, owner):
    """Nothing that it has read stays in the page."""
    def decree(*arguments):
        done = cluster.cli("--token-file", cluster.path("owner"), "--timeout", "30s", "-o", "table",
                           *arguments)
        expect(done.returncode == 0, f"{arguments}: {done.stderr!r}")
        return done.stdout.decode().strip()

    with open(cluster.path("owner"), "w", encoding="utf-8") as file:
        file.write(owner)
    store.put("secret/x", "hidden treasure")
    browser.sign_out()
    browser.sign_in(decree("token", "add", "brief", "--role", "admin"))
    browser.wait_text("#key-list", "secret/x")
    browser.edit("secret/x")
    browser.fill("#editor [name=ttl]", "1h")  # an unsaved edit must not hold the data back
    with browser.reloading():
        decree("token", "remove", "brief")
    browser.wait_text("#token", "The token was not accepted")
    left = browser.page.value("document.body.textContent + "
                              "document.querySelector('textarea').value")
    expect("treasure" not in left and "secret/" not in left, left)


def check_a_token_with_a_prefix(browser, store, token):
    browser.sign_in(token)
    browser.wait_pulse("limited")
    expect(browser.listed() == ["a/b"], "only the keys of the token's prefix")
    browser.click("#key-new")
    expect("only keys that begin with 'a/'" in create(browser, "b"), "outside the prefix")
    expect("already exists" in create(browser, "a/b"), "a new key replaces nothing")
    expect(create(browser, "a/c") == "", "inside the prefix")
    store.expect("a/c", b"created")
    browser.view("overview")
    browser.wait_text("#limited", "limited to a key prefix")


def check_the_admin_address(browser, cluster):
    node = cluster.new_node("--shards", "1", "--admin-http", "127.0.0.1:0").start(PATIENCE_S)
    with open(node.ports_path, encoding="utf-8") as file:
        browser.open(json.load(file)["admin_http"], "/ui/#keys")
    browser.wait_text("#keys-status", "this is the admin address")
    expect(not browser.text("#key-search"), "no search is offered")
    browser.wait_pulse("live")


def run(cluster, photographs):
    auth_file = cluster.path("tokens")
    tokens = {name: new_token(cluster, auth_file, name, *flags) for name, *flags in (
        ["writer", "--role", "write"], ["reader"], ["owner", "--role", "admin"],
        ["tenant", "--role", "write", "--prefix", "a/"])}
    node = cluster.first(4, "--auth-file", auth_file)
    store = Store(node, tokens["writer"])
    with Proxy(cluster, node.http) as proxy, Page(cluster.folder) as page:
        browser = KeyBrowser(page, photographs)
        browser.open(proxy.port, SUB_PATH)
        expect(page.driver.current_url.endswith(f"{SUB_PATH}ui/"), page.driver.current_url)
        browser.sign_in(tokens["writer"])
        check_too_few_replicas(browser)
        check_the_stream_reconnects(browser, proxy)
        browser.view("keys")
        check_the_search(browser, store)
        check_the_list_shows_values(browser, store)
        check_markup_is_text(browser, store)
        check_bytes_survive_an_edit(browser, store)
        check_a_preview_is_not_saved(browser, store)
        check_a_conditional_edit(browser, store)
        check_an_edit_keeps_the_expiry(browser, store)
        check_a_read_token(browser, tokens["reader"])
        check_a_revoked_token(browser, cluster, store, tokens["owner"])
        check_a_token_with_a_prefix(browser, store, tokens["tenant"])
        base = f"http://127.0.0.1:{proxy.port}{SUB_PATH}"
        outside = [url for url in page.requests if url.startswith("http") and base not in url]
        expect(not outside, f"requests outside the sub-path: {outside}")
        check_the_admin_address(browser, cluster)
        browser.expect_no_script_errors()


if __name__ == "__main__":
    sys.exit(test_pages("the key browser", run))
