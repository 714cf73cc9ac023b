"""Debian's Chromium, headless, driven by Selenium through Debian's ChromeDriver."""
import argparse
import base64
import json
import os
import shutil
import sys
import time

from selenium import webdriver
from selenium.common.exceptions import WebDriverException
from selenium.webdriver.chrome.service import Service
from selenium.webdriver.common.actions.action_builder import ActionBuilder
from selenium.webdriver.common.by import By

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "cluster"))
# It lives beside this folder.
from harness import Cluster, Failure, expect  # noqa: E402

FLAGS = ["--headless", "--disable-gpu", "--disable-quic", "--no-first-run",
         "--disable-background-networking", "--disable-component-update", "--disable-sync",
         "--disable-dev-shm-usage", "--hide-scrollbars", "--remote-debugging-pipe"]


def installed(program):
    path = shutil.which(program, path=os.environ["PATH"] + os.pathsep + "/usr/sbin")
    expect(path, f"no {program}: run scripts/install-deps.sh --tests")
    return path


class Page:
    """One page, with shorthands for what the tests ask of `driver`."""

    def __init__(self, folder):
        options = webdriver.ChromeOptions()
        options.binary_location = installed("chromium")
        for flag in (*FLAGS, f"--user-data-dir={folder}/profile"):
            options.add_argument(flag)
        if os.getuid() == 0:
            options.add_argument("--no-sandbox")
        options.set_capability("goog:loggingPrefs", {"browser": "WARNING", "performance": "ALL"})
        options.add_experimental_option("perfLoggingPrefs", {"enablePage": False})
        options.ignore_local_proxy_environment_variables()
        # With both programs named, Selenium downloads neither.
        service = Service(installed("chromedriver"), env={**os.environ, "HOME": folder})
        self.driver = webdriver.Chrome(service=service, options=options)
        self._complaints = []
        self._requests = []

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.driver.quit()

    @property
    def complaints(self):
        """All errors and warnings of the console so far."""
        self._complaints += [entry["message"] for entry in self.driver.get_log("browser")]
        return self._complaints

    @property
    def requests(self):
        """The addresses of all requests so far."""
        for entry in self.driver.get_log("performance"):
            event = json.loads(entry["message"])["message"]
            if event["method"] == "Network.requestWillBeSent":
                self._requests.append(event["params"]["request"]["url"])
        return self._requests

    def value(self, expression):
        """What an expression of JavaScript gives; a promise is waited for."""
        return self.driver.execute_script(f"return {expression}")

    def find(self, selector):
        return self.driver.find_element(By.CSS_SELECTOR, selector)

    def press(self, *keys):
        webdriver.ActionChains(self.driver).send_keys(*keys).perform()

    def click_at(self, x, y):
        actions = ActionBuilder(self.driver, duration=0)
        actions.pointer_action.move_to_location(x, y).click()
        actions.perform()

    def tap_at(self, x, y):
        """With a finger, which does not hover first."""
        for kind, points in (("touchStart", [{"x": x, "y": y}]), ("touchEnd", [])):
            self.driver.execute_cdp_cmd("Input.dispatchTouchEvent",
                                        {"type": kind, "touchPoints": points})

    def look(self, width, height, scheme="light"):
        """The size of the viewport, and whether the user likes it dark."""
        self.driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", {
            "width": width, "height": height, "deviceScaleFactor": 1, "mobile": False})
        self.driver.execute_cdp_cmd("Emulation.setEmulatedMedia", {
            "features": [{"name": "prefers-color-scheme", "value": scheme}]})
        # Two frames later the sizes and colours are drawn.
        self.value("new Promise(done => requestAnimationFrame(() => "
                   "requestAnimationFrame(() => done(true))))")

    def photograph(self, path):
        """The whole page, however long it is. WebDriver's own screenshot is of the viewport."""
        shot = self.driver.execute_cdp_cmd("Page.captureScreenshot",
                                           {"captureBeyondViewport": True})
        with open(path, "wb") as file:
            file.write(base64.b64decode(shot["data"]))


def test_pages(what, run):
    """What a test of pages does: run(cluster, photographs) beside the build that --build names.
    Returns the exit status."""
    parser = argparse.ArgumentParser(description=sys.modules["__main__"].__doc__)
    parser.add_argument("--build", required=True, help="folder with decreed and decree")
    build = os.path.abspath(parser.parse_args().build)
    photographs = os.path.join(build, "photographs")
    os.makedirs(photographs, exist_ok=True)
    began = time.monotonic()
    with Cluster(build) as cluster:
        try:
            run(cluster, photographs)
        except (Failure, WebDriverException) as failure:
            print(f"[FAILED] {failure}")
            for node in cluster.nodes:
                print(f"---- log of node {node.number} ----\n{node.log()}")
            return 1
    print(f"[  OK  ] {what} ({time.monotonic() - began:.1f} s), seen in {photographs}")
    return 0
