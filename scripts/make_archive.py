"""Packs a finished build and the shared libraries that it loads: make_archive.py BUILD DIR"""
import json
import platform
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import private_symbols
from archive_manual import copy_manual

SOURCE = Path(__file__).resolve().parents[1]
SYSTEM = Path("/usr")
COMPONENTS = ("decree_server", "decree_tools", "decree_c", "decree_c_dev", "decree_archive")
GLIBC = re.compile(r"(lib(c|m|mvec|dl|rt|pthread|resolv|util)\.so|ld-linux)")
# A process must have only one copy of these, so they keep their names.
RUNTIME = ("libstdc++.so.6", "libgcc_s.so.1")
# Compiled in from headers, so ldd does not find their licences.
HEADERS = ("include/CLI/CLI.hpp", "include/toml++/toml.h")


def run(*command: str | Path) -> str:
    return subprocess.run(command, check=True, text=True, stdout=subprocess.PIPE).stdout


def dependencies(binaries: list[Path]) -> dict[str, Path]:
    """The shared libraries that these load, by soname."""
    listing = run("ldd", *binaries)
    if missing := re.search(r"(\S+) => not found", listing):
        sys.exit(f"error: the build needs {missing[1]}, which is not installed")
    return {Path(name).name: Path(path).resolve()
            for name, path in re.findall(r"(\S+) => (.+) \(0x", listing)}


def private_names(own_libraries: list[Path]) -> set[bytes]:
    """The symbols that Decree's libraries would bring into a program, beyond the C and C++
    runtime. Libraries that only decreed and decree load, such as their malloc, need no renaming."""
    loaded = dependencies(own_libraries)
    shared = [path for name, path in loaded.items() if GLIBC.match(name) or name in RUNTIME]
    bundled = [path for path in loaded.values() if path not in shared]
    return private_symbols.defined_names(bundled) - private_symbols.defined_names(shared)


def bundle(root: Path, libraries: dict[str, Path], private: set[bytes]) -> list[Path]:
    """Copies the libraries in, and points every binary to them. Returns all binaries."""
    # Under its own name, our OpenSSL or zlib would replace the system's for everything that a
    # program loads after libdecree.
    names = {name: name if name in RUNTIME else name.replace(".so", "-decree.so", 1)
             for name in libraries}
    search_paths = {program: "$ORIGIN/../lib/decree" for program in (root / "bin").iterdir()}
    for library in (root / "lib").glob("libdecree*.so"):
        search_paths[library.resolve()] = "$ORIGIN/decree"
    run("strip", *search_paths)
    (root / "lib/decree").mkdir()
    for name, path in libraries.items():
        copy = Path(shutil.copyfile(path, root / "lib/decree" / names[name]))
        run("strip", copy)
        run("patchelf", "--set-soname", names[name], copy)
        search_paths[copy] = "$ORIGIN"
    for binary, search_path in search_paths.items():
        for needed in run("patchelf", "--print-needed", binary).split():
            if names.get(needed, needed) != needed:
                run("patchelf", "--replace-needed", needed, names[needed], binary)
        private_symbols.rename(binary, private)
        run("patchelf", "--set-rpath", search_path, binary)
    return list(search_paths)


def prefix_of(file: Path) -> Path:
    """The conda environment that holds the file, or else Debian's prefix."""
    return next((folder for folder in file.parents if (folder / "conda-meta").is_dir()), SYSTEM)


def copy_debian_licence(file: Path, target: Path) -> None:
    # dpkg knows some files of /usr/lib as /lib.
    package = run("dpkg-query", "--search", "*" + str(file).removeprefix("/usr")).split(":")[0]
    shutil.copyfile(f"/usr/share/doc/{package}/copyright", target / package)


def copy_conda_licence(prefix: Path, file: Path, target: Path) -> None:
    packages = (json.loads(record.read_text()) for record in prefix.glob("conda-meta/*.json"))
    name = str(file.relative_to(prefix))
    package = next((package for package in packages if name in package["files"]), None)
    if package is None:
        sys.exit(f"error: no conda package holds {file}; delete build/ and try again")
    folder = target / package["name"]
    folder.mkdir(exist_ok=True)
    (folder / "SPDX").write_text(package["license"] + "\n")
    texts = Path(package["extracted_package_dir"]) / "info/licenses"
    installed = [name for name in package["files"] if name.startswith("share/licenses/")]
    for name in installed:
        shutil.copy(prefix / name, folder)
    if texts.is_dir() or not installed:
        shutil.copytree(texts, folder, dirs_exist_ok=True)


def copy_licences(files: list[Path], target: Path) -> None:
    target.mkdir(parents=True)
    if (common := Path("/usr/share/common-licenses")).is_dir():  # the packages refer to these
        shutil.copytree(common, target / common.name)
    for file in files:
        if (prefix := prefix_of(file)) != SYSTEM:
            copy_conda_licence(prefix, file, target)
        elif file.name.startswith(RUNTIME):
            # No package holds a GCC that was built from source. Debian's has the same licence.
            shutil.copyfile("/usr/share/doc/libstdc++6/copyright", target / "libstdc++6")
        else:
            copy_debian_licence(file, target)


def adapt_service(unit: Path) -> None:
    """The archive can lie anywhere, so systemd has to search for the program. It would report the
    manual page as missing."""
    text = unit.read_text().replace("ExecStart=/usr/bin/decreed", "ExecStart=decreed")
    unit.write_text(text.replace("Documentation=man:decreed(8)\n", ""))


def refuse_debug_mode(header: Path) -> None:
    """It changes the layout of containers without a link error, and find_package does not see the
    definitions of a target."""
    with header.open("a") as file:
        file.write('\n#ifdef _GLIBCXX_DEBUG\n'
                   '#error "With _GLIBCXX_DEBUG, build Decree from source."\n#endif\n')


def build_wheel(python: Path, work: Path, target: Path) -> None:
    # From a copy, because setuptools writes into the source.
    shutil.copytree(SOURCE / "client/python", work,
                    ignore=shutil.ignore_patterns("build", "*.egg-info"))
    run(python, "-m", "pip", "--disable-pip-version-check", "wheel", "--no-index", "--no-deps",
        "--no-build-isolation", "--wheel-dir", target, work)


def oldest_glibc(binaries: list[Path]) -> str:
    minors = re.findall(r"\bGLIBC_2\.(\d+)", run("readelf", "--version-info", *binaries))
    return f"2.{max(map(int, minors))}"


def main(build: Path, output: Path) -> None:
    own_libraries = [build / "server/c_api/libdecree.so", build / "server/libdecree_node.so"]
    for library in own_libraries:
        if not library.exists():
            sys.exit(f"error: {library} is missing; it needs RocksDB as a shared library")
    loaded = dependencies([build / "decreed", build / "decree", *own_libraries])
    libraries = {name: path for name, path in loaded.items() if not GLIBC.match(name)}
    prefix = prefix_of(libraries["libxxhash.so.0"])  # where the libraries are installed
    cache = (build / "CMakeCache.txt").read_text()
    [version] = re.findall(r"CMAKE_PROJECT_VERSION:STATIC=(.+)", cache)
    name = f"decree-{version}-linux-{platform.machine()}"
    with tempfile.TemporaryDirectory(dir=output) as work:
        root = Path(work, name)
        for component in COMPONENTS:
            run("cmake", "--install", build, "--prefix", root, "--component", component)
        glibc = oldest_glibc(bundle(root, libraries, private_names(own_libraries)))
        for unit in ("decreed.service", "decreed-init.service"):
            adapt_service(root / "lib/systemd/system" / unit)
        refuse_debug_mode(root / "include/decree/types.h")
        copy_licences([*libraries.values(), *(prefix / header for header in HEADERS)],
                      root / "share/licenses")
        copy_manual(SOURCE, root)
        build_wheel(prefix / "bin/python3", Path(work, "python"), root / "share")
        archive = Path(work, f"{name}.tar.gz")
        run("tar", "--owner=0", "--group=0", "--mode=u+w,go+rX,go-w", "-czf", archive,
            "-C", work, name)
        print(f"{archive.replace(output / archive.name)} needs glibc {glibc} or later")


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    try:
        main(Path(sys.argv[1]).resolve(), Path(sys.argv[2]).resolve())
    except (OSError, subprocess.CalledProcessError) as error:
        sys.exit(f"error: {error}")
