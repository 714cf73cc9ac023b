"""The scenarios that every implementation must pass. Each has tests that carry its number.
`tests/tidy/tidy.py --scenarios` prints the titles with their tests."""
import re

SOURCE = "tests/tidy/scenarios.py"
TITLES = {
    1: "New leader re-proposes accepted values",
    2: "Unannounced chosen value survives its leader",
    3: "Highest-ballot vote wins",
    4: "Stale leader steps down",
    5: "Promises survive power loss",
    6: "Vote and promise persist atomically",
    7: "Holes become NoOps",
    8: "No NoOp over trimmed slots",
    9: "New watermark cannot choose old votes",
    10: "Duplicated, reordered replies are harmless",
    11: "Promises of different ballots never mix",
    12: "No ballot reuse after a crash",
    13: "Accept below a snapshot restores nothing",
    14: "Stale snapshots are ignored; promises survive installation",
    15: "Interrupted installation is atomic",
    16: "No double apply after a crash",
    17: "One failed fsync stops the replica",
    18: "Torn tail loses nothing acknowledged",
    19: "Corrupt replica rejoins under a new id",
    20: "Full or slow disk ends leadership",
    21: "Digests detect divergence",
    22: "Progress under partial partitions",
    23: "Send-only node deposes no leader",
    24: "Rejoining node inflates no ballots",
    25: "Paused leaseholder serves no stale read",
    26: "Lease grants survive restarts",
    27: "Wall-clock jumps and bounded drift are harmless",
    28: "Reads wait for the barrier",
    29: "Stale read acknowledgements do not count",
    30: "Failed transfer restores no lease",
    31: "Sleeping shard replaces its dead leader",
    32: "Lagging learner is not promoted",
    33: "Unknowingly promoted voter still participates",
    34: "Moves survive leader crashes at every step",
    35: "A Seal with one vote is not revived after a rival chooses later slots",
    36: "Old-epoch lease serves no stale read",
    37: "Removed replica cannot win elections",
    38: "Prepare recreates no destroyed learner",
    39: "Late create and destroy are ignored",
    40: "Source survives until EpochStart",
    41: "Wiped node cannot reuse its ids",
    42: "One of two concurrent moves wins",
    43: "Stale placement decrees are ignored",
    44: "Snapshots carry membership and sessions",
    45: "Retry after failover applies once",
    46: "Retry after a move applies once",
    47: "Expired session executes nothing",
    48: "Stale shard map is redirected",
    49: "Mass failure staggers elections",
    50: "Snapshot floods cause no elections",
    51: "No barrier above a recovered Seal",
    52: "Votes above a Seal are void",
    53: "A Seal completes after the only replica that knew it was chosen dies",
    54: "Pipelined Seal cannot revive after RemoveLearner",
    55: "Learning before voting blocks no later votes",
    56: "Recovery completes after the only replica that knew a chosen slot promises and dies",
    57: "No stale read across epochs or restarts",
    58: "Learner votes never count",
}
# Those that real processes have to show, too.
PROCESSES = {4, 5, 12, 15, 16, 17, 18, 20, 22, 23, 25, 26, 27, 34, 37, 38, 39, 41, 43, 45, 46, 49,
             50}

_TEST = r"(?m)^TEST(?:_F|_P)?\(\s*(\w+),\s*(\w*Scenario\w*)\)"
_NAME = re.compile(r"Scenario(\d\d)_[A-Z]\w+")
_PROCESS_TEST = r"(?m)^def (test_\w*scenario\w*)\("
_PROCESS_NAME = re.compile(r"test_scenario_((?:\d\d_)+)[a-z]\w+")  # one test may show several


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


def _missing(tree):
    """What has no test, in words."""
    suites = _suites(tree)
    for number in TITLES:
        kinds = {path.endswith(".py") for path, _ in suites.get(number, ())}
        if False not in kinds:
            yield f"scenario {number:02} has no test named Scenario{number:02}_..."
        if number in PROCESSES and True not in kinds:
            yield f"scenario {number:02} has no test named test_scenario_{number:02}_..."


def scenarios_have_tests(tree):
    """Every scenario has tests of its number, and every such test names a scenario."""
    for path, line, _, name, numbers in _tests(tree):
        if not numbers or not all(number in TITLES for number in numbers):
            yield path, line, (f"{name}: a scenario's test is named Scenario07_WhatItShows or "
                               "test_scenario_07_what_it_shows")
    for what in _missing(tree):
        yield SOURCE, 1, what


def index(tree):
    """Yields the lines of the index: each title, and below it the suites that show it."""
    suites = _suites(tree)
    for number, title in TITLES.items():
        yield f"{number:02} {title}"
        for path, suite in sorted(suites.get(number, ())):
            yield f"     {path}: {suite}"
