"""What a user does with the dashboard, for the tests of its views."""
import contextlib
import json
import os
import subprocess

from selenium.common.exceptions import (
    ElementClickInterceptedException, ElementNotInteractableException, NoSuchElementException,
    StaleElementReferenceException, WebDriverException)
from selenium.webdriver.common.keys import Keys

from harness import expect, wait_until

PATIENCE_S = 60
SCREEN = (1440, 900)
PHONE = (390, 844)


def new_token(cluster, auth_file, *arguments):
    command = [cluster.program("decree"), "token", "new", *arguments, "--auth-file", auth_file]
    return subprocess.run(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, check=True,
                          timeout=PATIENCE_S).stdout.decode().strip()


class Dashboard:
    def __init__(self, page, photographs):
        self.page, self.photographs = page, photographs
        page.look(*SCREEN)

    def open(self, port, path="/ui"):
        self.page.driver.get(f"http://127.0.0.1:{port}{path}")

    def wait(self, what, expression):
        return wait_until(what, lambda: self.page.value(expression), PATIENCE_S, every=0.05)

    def wait_pulse(self, state):
        self.wait(f"the page is {state}",
                  f"document.querySelector('#pulse').dataset.state === '{state}'")

    def text(self, selector):
        """Empty if the element is missing or hidden."""
        return self.page.value(f"""((element) =>
            element?.checkVisibility({{visibilityProperty: true}}) ? element.innerText : '')
            (document.querySelector({json.dumps(selector)}))""")

    def wait_text(self, selector, part):
        wait_until(f"{selector} says {part!r}", lambda: part in self.text(selector), PATIENCE_S,
                   every=0.05)

    def click(self, selector):
        """With the pointer, as soon as the element is there and nothing covers it."""
        def clicked():
            try:
                element = self.page.find(selector)
                if not element.is_enabled() or element.get_attribute("aria-disabled"):
                    return False
                element.click()
                return True
            except (ElementClickInterceptedException, ElementNotInteractableException,
                    NoSuchElementException, StaleElementReferenceException):
                return False
        wait_until(f"{selector} can be clicked", clicked, PATIENCE_S, every=0.05)

    def end_stream(self):
        """Hiding the page ends its event stream, and showing it opens the next."""
        for hidden in ("true", "false"):
            self.page.value(f"Object.defineProperty(document, 'hidden', {{value: {hidden},"
                            " configurable: true}).dispatchEvent(new Event('visibilitychange'))")

    def wait_idle(self, button):
        """A button takes no clicks while its request runs."""
        self.wait(f"{button} is done", f"!document.querySelector('{button}').ariaDisabled")

    def answer(self, question, button="#question-yes"):
        self.wait_text("#question-text", question)
        self.click(button)

    def expect_focus(self, selector):
        """On the element or inside it."""
        self.wait(f"the focus is in {selector}",
                  f"!!document.activeElement.closest({json.dumps(selector)})")

    @contextlib.contextmanager
    def reloading(self):
        """Waits until the page has reloaded itself."""
        self.page.value("window.isOld = true")
        yield
        wait_until("the page has reloaded", lambda: self.page.value(
            "!window.isOld && document.readyState === 'complete'"), PATIENCE_S,
            retry_on=(WebDriverException,))

    def fill(self, selector, text):
        """Types over what the field holds."""
        self.page.find(selector).send_keys(Keys.CONTROL, "a", Keys.NULL, text or Keys.DELETE)

    def view(self, name):
        self.click(f"nav [href='#{name}']")
        self.wait(f"the view {name}", f"!document.querySelector('#{name}').hidden")

    def sign_in(self, token):
        self.wait_text("#token", "Token")
        self.fill("#token input", token + Keys.ENTER)

    def sign_out(self):
        with self.reloading():
            self.click("#sign-out")

    def cell(self, shard, node):
        """What the matrix says of a cell that the keyboard leads to: nodes 1 to 4 are its rows."""
        self.page.value("document.querySelector('#matrix').focus()")
        self.page.press(Keys.HOME, 3 * Keys.UP, shard * Keys.RIGHT, (node - 1) * Keys.DOWN)
        return self.text("#matrix .card")

    def cells(self, selector):
        """The texts of the children of an element."""
        return self.page.value(f"[...document.querySelector({json.dumps(selector)}).children]"
                               ".map((cell) => cell.innerText)")

    def wait_cell(self, shard, node, part):
        wait_until(f"{part!r} is said of shard {shard} on node {node}",
                   lambda: part in self.cell(shard, node), PATIENCE_S)

    def select_move(self, move):
        if not self.text("#move-detail").startswith(f"Move {move} "):
            self.click(f"#moves [data-move='{move}'] button")
        self.wait_text("#move-detail", f"Move {move} ")

    def press_button(self, move, label):
        """Pause, Resume or Cancel of a move, once it is there."""
        self.select_move(move)
        button = "#move-cancel" if label == "Cancel" else "#move-pause"
        self.wait_text(button, label)
        self.click(button)

    def tab_to(self, selector):
        """By the keyboard alone."""
        for _ in range(200):
            self.page.press(Keys.TAB)
            if self.page.value(f"document.activeElement.matches({json.dumps(selector)})"):
                return
        expect(False, f"Tab does not lead to {selector}")

    def progress(self, move):
        bar = f"#moves [data-move='{move}'] .bar"
        return self.page.value(f"Number(document.querySelector(\"{bar}\")?.ariaValueNow ?? -1)")

    def chart_points(self):
        """The page adds one with each update."""
        return self.page.value("document.querySelector('#throughput path')?.getAttribute('d')"
                               ".match(/[ML]/g)?.length ?? 0")

    def wait_state(self, move, state):
        selector = f"#moves [data-move='{move}'][data-state='{state}']"
        self.wait(f"move {move} is {state}", f"!!document.querySelector(\"{selector}\")")

    def expect_no_script_errors(self):
        errors = [text for text in self.page.complaints if "Failed to load resource" not in text]
        expect(not errors, f"the browser complains: {errors}")

    def photograph(self, name):
        """As it looks by day, by night and on a phone, never wider than the screen."""
        for look in ((*SCREEN, "light"), (*SCREEN, "dark"), (*PHONE, "light"), (*PHONE, "dark")):
            self.page.look(*look)
            self.page.photograph(os.path.join(self.photographs, f"{name}-{look[0]}-{look[2]}.png"))
            width = self.page.value("document.documentElement.scrollWidth")
            expect(width <= look[0], f"{name} is {width} pixels wide on a screen of {look[0]}")
        self.page.look(*SCREEN)
