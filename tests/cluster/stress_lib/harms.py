"""Chooses files of a data directory by walking it, and damages them. It reads no file format."""
import collections
import contextlib
import os
import re
import shutil
from pathlib import Path

from stress_lib.data import MIB

_MAX_READ_BYTES = 32 * MIB  # only the reserve and the largest tables are longer
_UNNEEDED = re.compile(r"/(OPTIONS-\d+|LOCK|RESERVE|prepare\.tmp|rows/[^/]+/(IDENTITY|\d+\.log))$")


class Damage(collections.namedtuple("Damage", "node disk path how is_redundant")):
    """`is_redundant` says that other nodes can replace what the file held."""

    @property
    def area(self):
        """The top-level file or directory."""
        return self.path.relative_to(self.disk).parts[0]

    @property
    def may_retire_disk(self):
        return self.area in ("log", "meta", "IDENTITY")

    def is_named_in(self, text):
        """A start cannot know the name of a removed file, or which file of meta/ lost records."""
        if re.search(re.escape(str(self.path)) + r"(?![\w-]|\.\w)", text):
            return True
        # Every path begins with the disk's, so that one counts only where it stands alone.
        end = r"(?![\w-]|/\w)" if self.path.parent == self.disk else r"(?![\w-]|\.\w)"
        return ((self.how == "remove" or self.area == "meta") and
                re.search(re.escape(str(self.path.parent)) + end, text) is not None)


def files_by_directory(disk):
    return {Path(directory): sorted(Path(directory, name) for name in names)
            for directory, _, names in sorted(os.walk(disk)) if names}


def choose_files(rng, files, count):
    """One file each of `count` kinds of names, so that many tables do not hide a single file.

    Files that nothing needs do not count, so that every choice can have an effect."""
    kinds = collections.defaultdict(list)
    for path in files:
        kinds[re.sub(r"\d[\da-f]*", "#", path.name)].append(path)
    chosen = []
    for kind in rng.sample(sorted(kinds), len(kinds)):
        if sum(not _UNNEEDED.search(str(path)) for path in chosen) < count:
            chosen.append(rng.choice(kinds[kind]))
    return chosen


def read_copies(disk):
    """The contents of the files by their paths, to put back later."""
    copies = {}
    for files in files_by_directory(disk).values():
        for path in files:
            with contextlib.suppress(FileNotFoundError):  # the node is running
                if path.stat().st_size <= _MAX_READ_BYTES:
                    copies[path] = path.read_bytes()
    return copies


def _offset(rng, file):
    """Mostly before the zeros that fill a preallocated file, and often among the last writes."""
    size = os.fstat(file.fileno()).st_size
    written = len(file.read(_MAX_READ_BYTES).rstrip(b"\0")) or size
    first, end = rng.choices(((0, size), (0, written), (written * 3 // 4, written),
                              (max(0, written - 100), written)), (1, 3, 3, 2))[0]
    return rng.randrange(first, max(end, first + 1))


def _flip(rng, file, _older):
    offset = _offset(rng, file)
    byte = os.pread(file.fileno(), 1, offset) or b"\0"
    os.pwrite(file.fileno(), bytes([byte[0] ^ 1 << rng.randrange(8)]), offset)
    return f"a bit at {offset}"


def _cut(rng, file, _older):
    size = 0 if rng.random() < 0.1 else _offset(rng, file)
    file.truncate(size)
    return f"to {size} bytes"


def _zero(rng, file, _older):
    offset = 0 if rng.random() < 0.1 else _offset(rng, file)
    rest = max(0, os.fstat(file.fileno()).st_size - offset)
    count = min(rest, rng.choice((512, 4096, _MAX_READ_BYTES)))
    os.pwrite(file.fileno(), bytes(count), offset)
    return f"{count} bytes at {offset}"


def _put_back(_rng, file, older):
    file.write(older)
    file.truncate(len(older))
    return f"a copy of {len(older)} bytes"


_CHANGES = {"flip": _flip, "cut": _cut, "zero": _zero, "older": _put_back}


def choose_harm(rng, path, older):
    """One that changes the file. `older` is its earlier content, or None."""
    weights = {"remove": 1}  # the easiest to notice
    if path.stat().st_size:
        weights.update(flip=2, cut=2, zero=2)
    if older is not None and older != path.read_bytes():
        weights.update(older=4)  # few files ever change
    return rng.choices(tuple(weights), weights.values())[0]


def _unshare(path):
    """Another link may belong to a checkpoint, to another replica or to an earlier recovery."""
    if path.stat().st_nlink > 1:
        with open(path, "rb") as shared:
            path.unlink()
            with open(path, "wb") as own:
                shutil.copyfileobj(shared, own)


def harm(rng, path, how, older=None):
    """In place, so that a node that has the file open meets the damage. Returns a description."""
    size = path.stat().st_size
    if how == "remove":
        path.unlink()
        return f"remove {path} ({size} bytes)"
    _unshare(path)
    with open(path, "r+b") as file:
        return f"{how} {path} ({size} bytes): {_CHANGES[how](rng, file, older)}"
