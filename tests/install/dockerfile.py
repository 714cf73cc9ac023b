"""The instructions of a Dockerfile, for tests that do what it says."""
import os

PACKAGING = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../server/packaging")
FROM_PACKAGES = os.path.join(PACKAGING, "Dockerfile")
FROM_SOURCE = os.path.join(PACKAGING, "../../Dockerfile")


def instructions(path):
    """Yields (WORD, rest of the line), lines joined and comments left out."""
    with open(path, encoding="utf-8") as file:
        lines = [line for line in file if not line.startswith("#")]
    for line in "".join(lines).replace("\\\n", " ").splitlines():
        if line.strip():
            yield tuple(line.split(None, 1))


def arguments(word, path=FROM_PACKAGES):
    """What stands after each `word`."""
    return [rest for name, rest in instructions(path) if name == word]


def environment(path=FROM_PACKAGES):
    return dict(pair.split("=", 1) for rest in arguments("ENV", path) for pair in rest.split())
