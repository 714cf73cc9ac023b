"""Copies the manual into the archive, with the examples and every file that a page links to."""
import os
import re
import shutil
from pathlib import Path

MANUAL = Path("share/doc/decree")
AT_THE_TOP = (Path("README.md"), Path("CHANGELOG.md"), Path("OLD-RELEASES.md"), Path("LICENSE"))
# Code is matched first, so that what only looks like a link there stays as it is.
CODE_OR_LINK = re.compile(r"```.*?```|`[^`]*`|\]\((?P<path>[^)#:\s]+)(?=[)#])", re.DOTALL)


def place(path: Path) -> Path:
    """Where a file of the source tree lies in the archive."""
    if path in AT_THE_TOP:
        return path
    if path.is_relative_to("docs"):
        return MANUAL / path.relative_to("docs")
    return MANUAL / "source" / path


def _relink(page: Path, text: str, linked: list[Path]) -> str:
    def replace(match: re.Match[str]) -> str:
        if not match["path"]:
            return match[0]
        target = Path(os.path.normpath(page.parent / match["path"]))
        linked.append(target)
        return "](" + os.path.relpath(place(target), place(page).parent)

    return CODE_OR_LINK.sub(replace, text)


def copy_manual(source: Path, root: Path) -> None:
    pending = [*AT_THE_TOP, Path("docs"), Path("client/examples")]
    while pending:
        path = pending.pop()
        copy = root / place(path)
        if (source / path).is_dir():
            pending += [path / name for name in os.listdir(source / path) if name != "__pycache__"]
        elif not copy.exists():
            copy.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(source / path, copy)
            if path.suffix == ".md":
                copy.write_text(_relink(path, copy.read_text("utf-8"), pending), "utf-8")
