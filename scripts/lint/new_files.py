"""Lists the files added after a commit. A file that was only moved or edited is not new."""
import subprocess
import sys
from pathlib import Path


def _git(root: Path, *arguments: str) -> list[str]:
    done = subprocess.run(["git", "-C", str(root), "-c", "core.quotePath=false", *arguments],
                          check=True, text=True, stdout=subprocess.PIPE)
    return [line for line in done.stdout.splitlines() if line]


def new_files(root: Path, commit: str) -> list[str]:
    old = set(_git(root, "ls-tree", "-r", "--name-only", commit))
    # Renames are followed commit by commit: after a move and later edits, a file may no longer
    # resemble its original.
    options = ("--name-status", "--find-renames", "-l0", "--diff-filter=RD")
    changes = _git(root, "log", "--reverse", "--topo-order", "--format=", *options,
                   f"{commit}..HEAD") + _git(root, "diff", *options, "HEAD")
    for change in changes:
        _, source, *target = change.split("\t")
        if source in old:
            old.remove(source)
            old.update(target)
    present = _git(root, "ls-files", "--cached", "--others", "--exclude-standard")
    return sorted(path for path in set(present) - old if (root / path).is_file())


if __name__ == "__main__":
    print("\n".join(new_files(Path.cwd(), sys.argv[1])))
