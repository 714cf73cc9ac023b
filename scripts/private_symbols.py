"""Renames the dynamic symbols of bundled libraries, so that a program can also link the system's.

The loader binds each name to its first definition in the process, whichever file that is in. A
prefix on both the definitions and the references keeps the two sets of libraries apart. patchelf
can do this from version 0.18 on, but Debian 12 has 0.14.
"""
import struct
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

# The GNU hash of this prefix equals that of the empty string. So every name keeps its hash, and
# neither the hash table nor the order of the symbols has to change.
PREFIX = b"decree_q0pk9caa_"

SHT_DYNSYM, SHT_GNU_HASH = 11, 0x6ffffff6
SHN_UNDEF, SHN_ABS = 0, 0xfff1
STB_LOCAL = 0
SYMBOL = struct.Struct("<IBxH16x")
# Linkers define these in every file.
SECTION_MARKS = {b"_init", b"_fini", b"_end", b"_edata", b"__bss_start"}


class Section(NamedTuple):
    kind: int
    offset: int
    size: int
    link: int


class Symbol(NamedTuple):
    name: bytes
    section: int
    offset: int  # of its entry in the file


class SharedObject:
    def __init__(self, path: Path) -> None:
        self.data = bytearray(path.read_bytes())
        if not self.data.startswith(b"\x7fELF\x02\x01"):
            raise OSError(f"{path} is not a 64-bit little-endian ELF file")
        table, count = struct.unpack_from("<Q12xH", self.data, 40)
        header = struct.Struct("<4xI16xQQI20x")
        sections = [Section(*header.unpack_from(self.data, table + index * header.size))
                    for index in range(count)]
        by_kind = {section.kind: section for section in sections}
        if SHT_GNU_HASH not in by_kind:
            raise OSError(f"{path} has no GNU hash table")
        self.table = by_kind[SHT_DYNSYM]
        self.strings = sections[self.table.link]

    def symbols(self) -> Iterator[Symbol]:
        """Those that the loader binds by name. Absolute ones only name a symbol version."""
        for offset in range(self.table.offset, self.table.offset + self.table.size, SYMBOL.size):
            name, info, section = SYMBOL.unpack_from(self.data, offset)
            if info >> 4 != STB_LOCAL and section != SHN_ABS:
                start = self.strings.offset + name
                yield Symbol(bytes(self.data[start:self.data.index(0, start)]), section, offset)


def defined_names(paths: list[Path]) -> set[bytes]:
    return {symbol.name for path in paths for symbol in SharedObject(path).symbols()
            if symbol.section != SHN_UNDEF} - SECTION_MARKS


def _reserve_strings(path: Path, size: int) -> int:
    """Makes room in the string table, and returns its offset there. This leaves the search path
    overwritten: a long one is the only way to make patchelf grow the table."""
    filler = b"~" * size
    with tempfile.NamedTemporaryFile() as argument:
        argument.write(filler)
        argument.flush()
        subprocess.run(["patchelf", "--set-rpath", f"@{argument.name}", path], check=True)
    subprocess.run(["patchelf", "--remove-rpath", path], check=True)
    binary = SharedObject(path)
    return binary.data.index(filler, binary.strings.offset) - binary.strings.offset


def rename(path: Path, names: set[bytes]) -> None:
    """Adds the prefix to these names, and removes the file's search path."""
    used = sorted({symbol.name for symbol in SharedObject(path).symbols()} & names)
    if not used:
        return
    end = _reserve_strings(path, sum(len(PREFIX) + len(name) + 1 for name in used))
    binary = SharedObject(path)
    entries = [symbol for symbol in binary.symbols() if symbol.name in names]
    new_offsets = {}
    for name in used:
        text = PREFIX + name + b"\0"
        start = binary.strings.offset + end
        binary.data[start:start + len(text)] = text
        new_offsets[name] = end
        end += len(text)
    assert end <= binary.strings.size
    for symbol in entries:
        struct.pack_into("<I", binary.data, symbol.offset, new_offsets[symbol.name])
    path.write_bytes(binary.data)
