"""The scenarios that every implementation must pass: each has tests that carry its number, and the
table in docs/testing.md names them. Titles stand in the table alone, where tests are is read here.
`tests/tidy/tidy.py --write-scenarios` writes the table's last column anew."""
import re

DOCUMENT = "docs/testing.md"
COUNT = 58
# Those that real processes have to show, too.
PROCESSES = {4, 5, 12, 15, 16, 17, 18, 20, 22, 23, 25, 26, 27, 34, 37, 38, 39, 41, 43, 45, 46, 49,
             50}

_TEST = r"(?m)^TEST(?:_F|_P)?\(\s*(\w+),\s*(\w*Scenario\w*)\)"
_NAME = re.compile(r"Scenario(\d\d)_[A-Z]\w+")
_PROCESS_TEST = r"(?m)^def (test_\w*scenario\w*)\("
_PROCESS_NAME = re.compile(r"test_scenario_((?:\d\d_)+)[a-z]\w+")  # one test may show several
_ROW = re.compile(r"(?m)^\| (\d\d) \| (.+?) \| (.*) \|$")


def _matches(tree, suffix, pattern):
    for path in tree.paths(suffix, under="tests/"):
        text = tree.files[path]
        for match in re.finditer(pattern, text):
            yield path, text.count("\n", 0, match.start()) + 1, match


def _tests(tree):
    """Yields (path, line, suite, name, numbers) of each test that names a scenario; no numbers: it
    is not named as it should be."""
    for path, line, match in _matches(tree, "_test.cc", _TEST):
        name = _NAME.fullmatch(match.group(2))
        yield path, line, match.group(1), match.group(2), [int(name.group(1))] if name else []
    for path, line, match in _matches(tree, ".py", _PROCESS_TEST):
        name = _PROCESS_NAME.fullmatch(match.group(1))
        numbers = [int(number) for number in name.group(1).split("_")[:-1]] if name else []
        yield path, line, path.rsplit("/", 1)[-1][:-len(".py")], match.group(1), numbers


def _suites(tree):
    """Number -> (path, suite) of the tests that show it."""
    suites = {}
    for path, _, suite, _, numbers in _tests(tree):
        for number in numbers:
            suites.setdefault(number, set()).add((path, suite))
    return suites


def _cells(tree):
    """Number -> links to the suites that show it."""
    return {number: ", ".join(f"[{suite}](../{path})" for path, suite in sorted(found))
            for number, found in _suites(tree).items()}


def _missing(tree):
    """What has no test, in words."""
    suites = _suites(tree)
    for number in range(1, COUNT + 1):
        kinds = {path.endswith(".py") for path, _ in suites.get(number, ())}
        if False not in kinds:
            yield f"scenario {number:02} has no test named Scenario{number:02}_..."
        if number in PROCESSES and True not in kinds:
            yield f"scenario {number:02} has no test named test_scenario_{number:02}_..."


def scenarios_have_tests(tree):
    """Scenarios 01 to 58 have tests of their number, and docs/testing.md says where they are."""
    for path, line, _, name, numbers in _tests(tree):
        if not numbers or not all(1 <= number <= COUNT for number in numbers):
            yield path, line, (f"{name}: a scenario's test is named Scenario07_WhatItShows or "
                               "test_scenario_07_what_it_shows")
    for what in _missing(tree):
        yield DOCUMENT, 1, what
    rows = {int(r.group(1)): r for r in _ROW.finditer(tree.files.get(DOCUMENT, ""))}
    for number, cell in _cells(tree).items():
        if number not in rows:
            yield DOCUMENT, 1, f"scenario {number:02} has no row"
        elif rows[number].group(3) != cell:
            line = tree.files[DOCUMENT].count("\n", 0, rows[number].start()) + 1
            yield DOCUMENT, line, (f"scenario {number:02} is shown by {cell}"
                                   " (tests/tidy/tidy.py --write-scenarios)")


def rewritten(tree):
    """The document with the last column as it should be."""
    cells = _cells(tree)

    def row(match):
        return f"| {match.group(1)} | {match.group(2)} | {cells.get(int(match.group(1)), '')} |"
    return _ROW.sub(row, tree.files[DOCUMENT])
