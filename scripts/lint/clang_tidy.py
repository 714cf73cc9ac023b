#!/usr/bin/env python3
"""Runs clang-tidy on the given files, and reports findings in them only.

Usage: clang_tidy.py BUILD_DIRECTORY CACHE_DIRECTORY JOBS FILE...

Much of clang-tidy's time goes into parsing headers, so the files that the build compiles in one
bundle are checked together. A bundle is skipped if it passed before, in any checkout, with the same
sources, included files, flags, configuration and version of clang-tidy.

Tests get every check but the slow clang-analyzer-*, unless DECREE_ANALYZE_TESTS=1.
"""
import functools
import hashlib
import json
import os
import re
import shlex
import subprocess
import sys
import tempfile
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
    return ["-std=c++23", *(f"-I{ROOT / folder}" for folder in folders)]


def bundle_text(unit: Unit) -> str:
    return "".join(f'#include "{path}"  // NOLINT\n' for path in unit.sources)


def dependencies(unit: Unit) -> set[Path]:
    rules = subprocess.check_output(["clang++-22", *unit.flags, "-x", "c++", "-M", "-MG", "-"],
                                    input=bundle_text(unit), text=True)
    words = shlex.split(rules.replace("\\\n", " "))
    return {Path(word).resolve() for word in words if not word.endswith(":")}


@functools.cache
def content_hash(path: Path) -> str:
    return hashlib.sha256(path.read_bytes()).hexdigest() if path.is_file() else "missing"


def check_options(unit: Unit) -> list[str]:
    only_tests = all(path.is_relative_to(ROOT / "tests") for path in unit.sources)
    if only_tests and os.environ.get("DECREE_ANALYZE_TESTS") != "1":
        return ["--checks=-clang-analyzer-*"]
    return []


def cache_key(unit: Unit, inputs: set[Path], reported: list[Path]) -> str:
    """Leaves out the checkout's location, so that checkouts share results."""
    version = subprocess.check_output(["clang-tidy-22", "--version"], text=True)
    contents = sorted((str(path).replace(str(ROOT), ""), content_hash(path))
                      for path in inputs | {ROOT / ".clang-tidy", Path(__file__).resolve()})
    text = repr((version, unit, check_options(unit), reported, contents)).replace(str(ROOT), "")
    return hashlib.sha256(text.encode()).hexdigest()


def check(unit: Unit, inputs: set[Path], files: set[Path], cache: Path) -> bool:
    reported = sorted(inputs & files)
    passed = cache / f"{cache_key(unit, inputs, reported)}.passed"
    if passed.exists():
        return True
    line_filter = json.dumps([{"name": str(path.relative_to(ROOT))} for path in reported])
    with tempfile.TemporaryDirectory() as folder:
        # Clang's analyzer looks into included sources only if the main file has this name.
        main_file = Path(folder) / "UnifiedSource.cc"
        main_file.write_text(bundle_text(unit))
        result = subprocess.run(
            ["clang-tidy-22", "--quiet", "--warnings-as-errors=*", "--header-filter=.*",
             f"--config-file={ROOT / '.clang-tidy'}", f"--line-filter={line_filter}", main_file,
             *check_options(unit), "--", *unit.flags],
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    print(re.sub(r"(?m)^\d+ warnings? generated\.\n", "", result.stdout), end="", flush=True)
    if result.returncode == 0:
        passed.touch()
    return result.returncode == 0


def main() -> int:
    build, cache, jobs = Path(sys.argv[1]).resolve(), Path(sys.argv[2]), int(sys.argv[3])
    files = {Path(name).resolve() for name in sys.argv[4:]}
    cache.mkdir(parents=True, exist_ok=True)
    with ThreadPoolExecutor(jobs) as pool:
        units = compiled_units(build, files)
        inputs = list(pool.map(dependencies, units))
        # Such as headers that only older sources include.
        for path in sorted(files.difference(*inputs)):
            units.append(Unit([path], default_flags()))
            inputs.append(dependencies(units[-1]))
        results = list(pool.map(lambda unit, used: check(unit, used, files, cache), units, inputs))
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
