"""Refuses static and thread-local objects with destructors: check_statics.py OBJECT_FILE...

Decree's threads and the program's exit handlers can run after `exit` has destroyed such an object.
GCC has no warning for them, and clang's skips system headers, so this reads the compiled code. A
call that registers a destructor may name no object except those in ALLOWED. Where the optimizer has
kept an argument in a register, that holds for every writable object of the calling function.

Only x86-64 machine code is checked, which leaves out the objects of link-time optimization.
"""
import re
import struct
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

ALLOWED = re.compile("|".join([
    # Its destructor is what pauses the threads.
    r"decree::\(anonymous namespace\)::PauseWhenMainThreadExits\(\)::trigger",
    # No destructor, but the compiler may initialize them in a function that registers one.
    r"decree::\(anonymous namespace\)::ProcessExitState\(\)::state",
    r"decree::detail::NamedMark<.*>::mark",
    r"decree::detail::chosen_bug",
    r"boost::container::std_allocator_arg_holder<0>::dummy",
    r"boost::optional_ns::in_place_init(_if)?",
    # It only flushes the standard streams.
    r"std::__ioinit",
    # Empty destructors.
    r"boost::asio::detail::call_stack<.*>::top_",
    r"boost::(asio|beast)::detail::\w*service_base<.*>::id",
    r"boost::urls::grammar::detail::all_reports_",
    r"boost::urls::(grammar::)?make_error_(code|condition)\(.*\)::cat",
    # Never constructed: BareXml lets only text and bare tags reach the parser.
    r"boost::property_tree::xml_parser::xml(attr|comment|text)<.*>\(\)::s(\[abi:cxx11\])?",
    # With OpenSSL 3, they clean up nothing. Only asio::ssl::context reads them, which is not used.
    r"boost::asio::ssl::detail::openssl_init(<true>::instance_|_base::instance\(\)::init)",
]))
REGISTER_DESTRUCTOR = {"__cxa_atexit", "__cxa_thread_atexit"}
# An array is not passed to those calls. It is known only to the function that destroys it, whose
# name GCC forms from the array's.
GCC_ARRAY_DESTRUCTOR = "__tcf"
ARRAY_DESTRUCTORS = (GCC_ARRAY_DESTRUCTOR, "__cxx_global_array_dtor")
ADVICE = """\
Library code must have no static or thread-local object with a destructor, because it can run during
exit. Use constexpr, a function's `static const auto* const name = new ...`, or PerThread. In
optimized code, an object without a destructor may be listed if the same function uses it."""

EM_X86_64 = b"\x3e\0"
SHT_SYMTAB, SHT_RELA, SHT_SYMTAB_SHNDX = 2, 4, 18
SHF_WRITE, SHF_EXECINSTR = 1, 4
SHN_LORESERVE, SHN_XINDEX = 0xff00, 0xffff
STT_OBJECT, STT_FUNC, STT_SECTION, STT_TLS = 1, 2, 3, 6
OPCODES_LEA_AND_LOAD = (0x8d, 0x8b)


class Section(NamedTuple):
    name: int
    kind: int
    flags: int
    offset: int
    size: int
    link: int
    info: int


class Symbol(NamedTuple):
    name: str
    kind: int
    section: int  # 0: not defined in a section of this file
    span: range


class Reference(NamedTuple):
    """A relocation in a function."""
    symbol: str
    objects: list[str]  # the writable ones that it names
    loads: bool  # its instruction loads an address, and is no call or store


class ObjectFile:
    """An ELF file. Reading it directly is much faster than parsing the output of readelf."""

    def __init__(self, data: bytes) -> None:
        self.data = data
        table, count, names = struct.unpack_from("<Q12xHH", data, 40)
        header = struct.Struct("<IIQ8xQQII16x")
        first = Section(*header.unpack_from(data, table))  # holds numbers beyond 16 bits
        self.sections = [Section(*header.unpack_from(data, table + index * header.size))
                         for index in range(count or first.size)]
        self.section_names = self.sections[first.link if names == SHN_XINDEX else names]
        self.symbols = list(self.read_symbols())

    def rows(self, section: Section, layout: str) -> Iterator[tuple[int, ...]]:
        return struct.iter_unpack(layout, self.data[section.offset:section.offset + section.size])

    def string(self, table: Section, offset: int) -> str:
        start = table.offset + offset
        return self.data[start:self.data.index(0, start)].decode()

    def read_symbols(self) -> Iterator[Symbol]:
        by_kind = {section.kind: section for section in self.sections}
        table = by_kind[SHT_SYMTAB]
        for index, (name, info, section, start, size) in enumerate(self.rows(table, "<IBxHQQ")):
            if section == SHN_XINDEX:
                offset = by_kind[SHT_SYMTAB_SHNDX].offset + 4 * index
                section, = struct.unpack_from("<I", self.data, offset)
            elif section >= SHN_LORESERVE:
                section = 0
            yield Symbol(self.string(self.sections[table.link], name), info & 15, section,
                         range(start, start + size))

    def is_writable_object(self, symbol: Symbol) -> bool:
        section = self.sections[symbol.section]
        return (symbol.kind in (STT_OBJECT, STT_TLS) and section.flags & SHF_WRITE != 0
                and not self.string(self.section_names, section.name).startswith(".data.rel.ro"))

    def registering_functions(self) -> Iterator[tuple[Symbol, Section]]:
        """Each function that registers a destructor, with the relocations of its section."""
        callees = {index for index, symbol in enumerate(self.symbols)
                   if symbol.name in REGISTER_DESTRUCTOR}
        tables = {table.info: table for table in self.sections
                  if table.kind == SHT_RELA and self.sections[table.info].flags & SHF_EXECINSTR}
        calls = {section: [at for at, target in self.rows(table, "<Q4xI8x") if target in callees]
                 for section, table in tables.items()}
        for symbol in self.symbols:
            if symbol.kind == STT_FUNC and symbol.section in tables and (
                    symbol.name.startswith(ARRAY_DESTRUCTORS)
                    or any(at in symbol.span for at in calls[symbol.section])):
                yield symbol, tables[symbol.section]

    def suspects(self) -> Iterator[str]:
        """The objects that those functions may register, or else the function itself."""
        # Names with two underscores are the compiler's, such as coverage counters.
        objects = {symbol for symbol in self.symbols
                   if self.is_writable_object(symbol) and not symbol.name.startswith("__")}
        for function, table in self.registering_functions():
            if function.name.startswith(GCC_ARRAY_DESTRUCTOR):
                yield function.name.removeprefix(GCC_ARRAY_DESTRUCTOR)
                continue
            code = self.sections[function.section].offset
            references = []
            for at, index, addend in sorted(self.rows(table, "<Q4xIq")):
                if at not in function.span:
                    continue
                target = self.symbols[index]
                loads = self.data[code + at - 2] in OPCODES_LEA_AND_LOAD
                named = [target.name] if target in objects else []
                if target.kind == STT_SECTION and loads:
                    # A file-local object. These instructions end 4 bytes after the relocation.
                    named = [each.name for each in objects
                             if each.section == target.section and addend + 4 in each.span]
                references.append(Reference(target.name, named, loads))
            yield from registered_objects(references) or [function.name]


def registered_objects(references: list[Reference]) -> list[str]:
    """The object of each registering call, if all of them load their three arguments right before.
    Otherwise, every object that the function refers to."""
    used = [name for reference in references for name in reference.objects]
    registered = []
    for index, reference in enumerate(references):
        if reference.symbol not in REGISTER_DESTRUCTOR:
            continue
        arguments = references[max(0, index - 3):index]
        named = [name for argument in arguments for name in argument.objects]
        if (sum(argument.loads for argument in arguments) < 3 or len(named) != 1
                or all(argument.symbol != "__dso_handle" for argument in arguments)):
            return used
        registered += named
    return registered or used


def refused_objects(path: Path) -> list[str]:
    data = path.read_bytes()
    if not data.startswith(b"\x7fELF\x02") or data[18:20] != EM_X86_64 or b"_atexit\0" not in data:
        return []
    demangled = subprocess.run(["c++filt"], input="\n".join(ObjectFile(data).suspects()),
                               stdout=subprocess.PIPE, text=True, check=True).stdout
    names = {name.removeprefix("guard variable for ") for name in demangled.splitlines()}
    refused = sorted(name for name in names if not ALLOWED.fullmatch(name))
    # The name of a function that the compiler generated helps only if there is no other.
    return [name for name in refused if not name.startswith("__")] or refused


def main() -> None:
    errors = [f"{path}: error: destroyed at exit: {name}"
              for path in sys.argv[1:] for name in refused_objects(Path(path))]
    if errors:
        sys.exit("\n".join([*errors, ADVICE]))


if __name__ == "__main__":
    main()
