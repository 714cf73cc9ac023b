"""The lists of values in server/openapi.yaml keep the promises of every release."""
import json
import re
import sys
import unittest
from pathlib import Path

import value_lists
from value_lists import CLOSED, OPEN, ValueList, openapi

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
sys.path.insert(0, str(ROOT / "tests/cluster"))
from openapi_check import Judge  # noqa: E402  (it lives beside the cluster tests)


def broken_promises(released, current):
    for place, values in released.items():
        if place not in current:
            yield f"{place} has no list"
            continue
        now = current[place]
        if lost := set(values) - set(now.values):
            yield f"{place} lost {sorted(lost)}"
        gained = set(now.values) - set(values)
        if gained and now.keyword == CLOSED and place.startswith("response "):
            yield f"{place} is closed, but gained {sorted(gained)}"


class ValueListsTest(unittest.TestCase):
    def setUp(self):
        self.document = openapi.load()
        self.lists = value_lists.find(self.document)

    def test_no_list_loses_a_value_and_no_closed_list_in_a_response_gains_one(self):
        for path in sorted((HERE / "released").glob("*.json")):
            with self.subTest(release=path.stem):
                released = json.loads(path.read_text())
                self.assertTrue(released)
                self.assertEqual(list(broken_promises(released, self.lists)), [])

    def test_the_previous_release_is_recorded(self):
        project = (ROOT / "CMakeLists.txt").read_text()
        minor = int(re.search(r"project\(\w+\s+VERSION 0\.(\d+)", project)[1])
        recorded = {path.stem for path in (HERE / "released").glob("*.json")}
        self.assertTrue({f"0.{minor - 1}.0", f"0.{minor}.0"} & recorded)

    def test_each_kind_of_broken_promise_is_found(self):
        for place, now, broken in [("response a", ValueList(CLOSED, ["y", "x"]), False),
                                   ("response a", ValueList(CLOSED, ["x", "y", "z"]), True),
                                   ("response a", ValueList(OPEN, ["x", "y", "z"]), False),
                                   ("response a", ValueList(OPEN, ["x"]), True),
                                   ("request a", ValueList(CLOSED, ["x", "y", "z"]), False),
                                   ("request a", ValueList(CLOSED, ["x"]), True),
                                   ("request a", None, True)]:
            with self.subTest(place=place, now=now):
                found = broken_promises({place: ["x", "y"]}, {place: now} if now else {})
                self.assertEqual(any(found), broken)

    def test_lists_in_requests_are_closed(self):
        self.assertEqual([place for place, found in self.lists.items()
                          if place.startswith("request ") and found.keyword != CLOSED], [])

    def test_error_codes_are_those_of_the_manual(self):
        """The cluster tests compare the manual with the source."""
        cells = re.findall(r"(?m)^\| (`[^|]*) \| [45]\d\d", (ROOT / "docs/errors.md").read_text())
        self.assertEqual(set(re.findall(r"`(\w+)`", " ".join(cells))),
                         set(self.lists["response error.code"].values))

    def test_the_check_of_responses_rejects_an_unlisted_value_of_an_open_list(self):
        goal = self.document["components"]["schemas"]["Goal"]
        self.assertIn(OPEN, goal)
        Judge(self.document).check("zones", goal, "goal")
        with self.assertRaisesRegex(Exception, "goal is 'unlisted'"):
            Judge(self.document).check("unlisted", goal, "goal")


if __name__ == "__main__":
    unittest.main()
