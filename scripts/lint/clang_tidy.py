#!/usr/bin/env python3
"""Runs clang-tidy on the given files, and reports findings in them only.

Usage: clang_tidy.py BUILD_DIRECTORY JOBS FILE...

Most of clang-tidy's time goes into system headers, so the files that the build compiles in one
bundle are checked together. A bundle is skipped if it passed before with the same inputs.
"""
import hashlib
import json
import re
import shlex
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NamedTuple

ROOT = Path(__file__).resolve().parents[2]


class Unit(NamedTuple):
    sources: list[Path]
    flags: list[str]


def compiled_units(build: Path, files: set[Path]) -> list[Unit]:
    """A source that several targets compile is checked once."""
    units, remaining = [], set(files)
    for entry in json.loads((build / "compile_commands.json").read_text()):
        source = Path(entry["file"])
        members = [source]
        if source.parent.name == "Unity":
            members = [Path(name) for name in re.findall(r'#include "(.+)"', source.read_text())]
        sources = [path.resolve() for path in members if path.resolve() in remaining]
        remaining.difference_update(sources)
        flags = [word for word in shlex.split(entry["command"])
                 if word.startswith(("-I", "-D", "-std="))]
        if sources:
            units.append(Unit(sources, flags))
    return units


def default_flags() -> list[str]:
    folders = (".", "kv/include", "client/include", "server/include")
    return ["-std=c++20", *(f"-I{ROOT / folder}" for folder in folders)]


def dependencies(unit: Unit) -> set[Path]:
    rules = subprocess.check_output(
        ["clang++-19", *unit.flags, "-x", "c++", "-MM", "-MG", *unit.sources], text=True)
    words = shlex.split(rules.replace("\\\n", " "))
    return {Path(word).resolve() for word in words if not word.endswith(":")}


def check(unit: Unit, inputs: set[Path], files: set[Path], work: Path) -> bool:
    reported = sorted(inputs & files)
    digest = hashlib.sha256(subprocess.check_output(["clang-tidy-19", "--version"]))
    digest.update(repr((unit, reported)).encode())
    for path in sorted(inputs | {ROOT / ".clang-tidy", Path(__file__)}):
        digest.update(path.read_bytes())
    passed = work / f"{digest.hexdigest()}.passed"
    if passed.exists():
        return True
    # Clang's analyzer looks into included sources only if the main file has this name.
    main_file = work / f"UnifiedSource-{digest.hexdigest()}.cc"
    main_file.write_text("".join(f'#include "{path}"  // NOLINT\n' for path in unit.sources))
    line_filter = json.dumps([{"name": str(path.relative_to(ROOT))} for path in reported])
    result = subprocess.run(
        ["clang-tidy-19", "--quiet", "--warnings-as-errors=*", "--header-filter=.*",
         f"--config-file={ROOT / '.clang-tidy'}", f"--line-filter={line_filter}", main_file,
         "--", *unit.flags], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    main_file.unlink()
    print(re.sub(r"(?m)^\d+ warnings? generated\.\n", "", result.stdout), end="", flush=True)
    if result.returncode == 0:
        passed.touch()
    return result.returncode == 0


def main() -> int:
    build, jobs = Path(sys.argv[1]).resolve(), int(sys.argv[2])
    files = {Path(name).resolve() for name in sys.argv[3:]}
    work = build / "clang-tidy"
    work.mkdir(exist_ok=True)
    with ThreadPoolExecutor(jobs) as pool:
        units = compiled_units(build, files)
        inputs = list(pool.map(dependencies, units))
        # Such as headers that only older sources include.
        for path in sorted(files.difference(*inputs)):
            units.append(Unit([path], default_flags()))
            inputs.append(dependencies(units[-1]))
        results = list(pool.map(lambda unit, used: check(unit, used, files, work), units, inputs))
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
