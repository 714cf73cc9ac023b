"""The rules. Each takes the tree and yields findings: (path, line, what is wrong)."""
import os
import re
from fnmatch import fnmatch

import config
import cxx
from public_calls import calls_are_documented
from scenarios import scenarios_have_tests
from tree import CXX, excepted, find_all, is_edge, layer_of


def _resolve(tree, path, folder=""):
    """The file a quoted include names, or None. Tests may name what lies beside them."""
    candidates = [path] + [f"{root}/include/{path}" for root in ("kv", "server", "client")]
    if folder.startswith("tests"):
        candidates.append(f"{folder}/{path}")
    return next((c for c in candidates if c in tree.files), None)


def include_edges(tree):
    """A folder includes only the folders that design and CONTRIBUTING.md allow it."""
    for path in tree.paths(*CXX):
        source = layer_of(path)
        if source is None:
            yield path, 1, "belongs to no layer: name it in tests/tidy/config.py"
            continue
        allowed = config.EDGES[source]
        for include in cxx.includes(tree.files[path]):
            target = _resolve(tree, include.path)
            if target is None:
                if include.quoted and source != "tests":
                    yield path, include.line, f'"{include.path}" is no file of the project'
                continue
            layer = layer_of(target)
            if layer != source and layer not in allowed and "*" not in allowed \
                    and not excepted(path, "include-edges"):
                yield path, include.line, f"{source} must not include {layer} ({include.path})"


def one_way_includes(tree):
    """The folders of server/node, and those of client/backup, include each other one way."""
    def folder_of(path):
        return os.path.dirname(path).removesuffix("/s3")

    for root, name in (("server/node/", "NODE_FOLDERS"), ("client/backup/", "BACKUP_FOLDERS")):
        rank = {folder: number for number, folder in enumerate(getattr(config, name))}
        for path in tree.paths(*CXX, under=root):
            folder = folder_of(path)
            if folder not in rank:
                yield path, 1, f"its folder has no place in {name} of tests/tidy/config.py"
                continue
            for include in cxx.includes(tree.files[path]):
                if rank.get(folder_of(include.path), -1) > rank[folder]:
                    yield path, include.line, f"{folder} must not include {include.path}"


def _reachable(edges, start):
    seen, pending = set(), [start]
    while pending:
        for module in edges.get(pending.pop(), set()) - seen:
            seen.add(module)
            pending.append(module)
    return seen


def small_cycles(tree):
    """In server/node, only a few modules depend on each other in a cycle."""
    edges, path_of = {}, {}
    for path in tree.paths(*CXX, under="server/node/"):
        module = os.path.splitext(path)[0]
        path_of[module] = path
        edges.setdefault(module, set()).update(
            os.path.splitext(include.path)[0] for include in cxx.includes(tree.files[path]))
    reachable = {module: _reachable(edges, module) for module in edges}
    for module, reached in reachable.items():
        cycle = sorted(other for other in reached if module in reachable.get(other, ()))
        if len(cycle) > config.MAX_NODE_CYCLE and module == cycle[0]:
            yield path_of[module], 1, f"a cycle of {len(cycle)} modules: {', '.join(cycle)}"


def forbidden_names(tree):
    """The Paxos host does not know the key-value machine, and nothing casts to a machine."""
    for folder, pattern, reason in config.NODE_FORBIDDEN_NAMES:
        for path in tree.paths(*CXX, under=folder):
            for number, line in enumerate(tree.files[path].splitlines(), 1):
                if re.search(pattern, line):
                    yield path, number, reason


def include_form(tree):
    """Own headers are included in quotes, from the root; no path climbs."""
    for path in tree.paths(*CXX):
        for include in cxx.includes(tree.files[path]):
            if ".." in include.path.split("/"):
                yield path, include.line, f"include from the root, not {include.path}"
            own = _resolve(tree, include.path)
            if own and not include.quoted and layer_of(path) != "examples":
                yield path, include.line, f"own headers in quotes: {include.path}"


def system_includes(tree):
    """RocksDB, Asio, JSON, files, threads and clocks stay in their places."""
    for path in tree.paths(*CXX):
        layer = layer_of(path)
        for include in cxx.includes(tree.files[path]):
            for pattern, layers in config.SYSTEM_INCLUDES:
                if re.fullmatch(pattern, include.path) and layer not in layers \
                        and not _touches_files(path, pattern) \
                        and not excepted(path, "system-includes"):
                    yield path, include.line, f"{layer} must not include <{include.path}>"
            if re.fullmatch(config.EDGE_ONLY_INCLUDES, include.path) and not is_edge(path) \
                    and not excepted(path, "edge-calls"):
                yield path, include.line, f"<{include.path}> belongs to the edges of the program"
            if include.path == "atomic" and layer in config.NO_ATOMIC_LAYERS and not is_edge(path):
                yield path, include.line, f"{layer} is pure: no <atomic>"


def _touches_files(path, pattern):
    """The log writers of kv/wal use files, as the engine does; nothing else is opened to them."""
    return is_edge(path) and "fcntl" in pattern


def edge_calls(tree):
    """Clocks, sleeps, threads, locks and random devices only at the edges."""
    for path in tree.paths(*CXX):
        if is_edge(path) or excepted(path, "edge-calls"):
            continue
        code = cxx.strip(tree.files[path])
        for what, pattern in config.EDGE_ONLY_CALLS:
            for line, text in find_all(pattern, code):
                yield path, line, f"{what} ({text.strip()})"


def program_calls(tree):
    """Libraries neither print nor end the process; nobody uses coroutines."""
    for path in tree.paths(*CXX):
        code = cxx.strip(tree.files[path])
        if layer_of(path) not in config.PROGRAM_LAYERS and not excepted(path, "program-calls"):
            for what, pattern in config.PROGRAM_ONLY_CALLS:
                for line, text in find_all(pattern, code):
                    yield path, line, f"a library {what} ({text.strip()})"
        if layer_of(path) not in ("tests", "examples"):
            for line, text in find_all(config.COROUTINES, code):
                yield path, line, f"no coroutines ({text})"


def function_length(tree):
    """Functions have at most 70 lines."""
    for path in tree.paths(*CXX):
        for function in cxx.functions(tree.files[path]):
            if function.lines > config.MAX_FUNCTION_LINES:
                yield path, function.line, f"{function.name} has {function.lines} lines"
    for path in tree.paths(".py"):
        for name, line, lines in _python_functions(tree.files[path]):
            if lines > config.MAX_FUNCTION_LINES:
                yield path, line, f"{name} has {lines} lines"


def _python_functions(text):
    import ast
    for node in ast.walk(ast.parse(text)):
        if isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef)):
            yield node.name, node.lineno, node.end_lineno - node.lineno + 1


_SIZED = CXX + (".py", ".sh", ".cmake", ".js", "CMakeLists.txt", ".ci/run")


def file_size(tree):
    """Files of at most 600 lines, lines of at most 100 columns."""
    for path in tree.paths(*_SIZED):
        lines = tree.files[path].split("\n")
        if len(lines) - 1 > config.MAX_FILE_LINES:
            yield path, 1, f"{len(lines) - 1} lines (limit {config.MAX_FILE_LINES})"
        for number, line in enumerate(lines, 1):
            if len(line) > config.MAX_LINE_COLUMNS and not re.search(r"https?://\S{60}", line):
                yield path, number, f"{len(line)} columns (limit {config.MAX_LINE_COLUMNS})"


def white_space(tree):
    """No tabs, no trailing blanks, a line break at the end, #pragma once in each header."""
    for path in tree.paths(*_SIZED):
        text = tree.files[path]
        for line, _ in find_all(r"(?m)[ \t]+$|\t", text):
            yield path, line, "tab or trailing blank"
        if text and not text.endswith("\n"):
            yield path, text.count("\n") + 1, "no line break at the end"
        if path.endswith(".h") and "#pragma once" not in text:
            yield path, 1, "no #pragma once"


_LEFT_UNDONE = r"\b(TO" r"DO|FIX" r"ME|XX" r"X|HA" r"CK)\b"


def left_undone(tree):
    """Nothing is left for later in words."""
    for path in tree.paths(*CXX, ".py", ".sh", ".cmake", ".md", ".js", "CMakeLists.txt"):
        for line, text in find_all(_LEFT_UNDONE, tree.files[path]):
            yield path, line, f"left undone: {text}"


def test_imports(tree):
    """Python tests share code through helper modules, and do not import each other."""
    for path in tree.paths(".py", under="tests/"):
        for number, line in enumerate(tree.files[path].splitlines(), 1):
            if re.match(r"\s*(from (test_\w+|\w+_test) import|import test_)", line):
                yield path, number, "imports a test module"


def dead_files(tree):
    """Every source belongs to a target, every header is included somewhere."""
    lists = "\n".join(tree.files[p] for p in tree.paths("CMakeLists.txt", ".cmake"))
    included = {_resolve(tree, include.path, os.path.dirname(path))
                for path in tree.paths(*CXX) for include in cxx.includes(tree.files[path])}
    for path in tree.paths(".cc"):
        named = re.search(r"(?<![\w.])" + re.escape(os.path.basename(path)), lists)
        built = path in tree.build_graph if tree.build_graph else _globbed(tree, path)
        if not named and not built:
            yield path, 1, "belongs to no target"
    for path in tree.paths(".h"):
        if path not in included and "/include/decree/" not in path:
            yield path, 1, "is included nowhere"


def _globbed(tree, path):
    """Whether a GLOB in any CMakeLists.txt matches the path."""
    for lists in tree.paths("CMakeLists.txt"):
        for globs in re.findall(r"file\(GLOB\w*\s+\w+([^)]*)\)", tree.files[lists]):
            if any(fnmatch(path, os.path.normpath(os.path.join(os.path.dirname(lists), glob)))
                   for glob in globs.split()):
                return True
    return False


def config_is_true(tree):
    """Exceptions name files that exist, and give a reason."""
    for pattern, rule, reason in config.EXCEPTIONS:
        if not reason or not any(fnmatch(p, pattern) for p in tree.files):
            yield "tests/tidy/config.py", 1, f"exception {pattern} ({rule}): no file, or no reason"


def honest_tests(tree):
    """No test that cannot fail, is switched off, or waits on a wall clock."""
    for path in tree.paths(*CXX, under="tests/"):
        if excepted(path, "honest-tests"):
            continue
        code = cxx.strip(tree.files[path])
        for what, pattern in config.TEST_ANTIPATTERNS:
            for line, text in find_all(pattern, code):
                yield path, line, f"a test that {what} ({text})"


def links(tree):
    """Relative links in documents lead to files and headings that exist."""
    for path in tree.paths(".md"):
        text = _without_fences(tree.files[path])
        for match in re.finditer(r"(?<!\\)\[[^\]\n]*\]\(([^)\s]+)\)", text):
            line = text.count("\n", 0, match.start()) + 1
            yield from _check_link(tree, path, line, match.group(1))


def _check_link(tree, path, line, target):
    if re.match(r"[a-z]+:", target):
        return
    file, _, anchor = target.partition("#")
    full = os.path.normpath(os.path.join(os.path.dirname(path), file)) if file else path
    if full != "." and full not in tree:
        yield path, line, f"link leads nowhere: {target}"
    elif anchor and full.endswith(".md") and anchor not in _anchors(tree.files[full]):
        yield path, line, f"no such heading: {target}"


def _anchors(text):
    heads = re.findall(r"(?m)^#+\s+(.*)$", _without_fences(text))
    return {re.sub(r"[^\w\- ]", "", h.lower()).strip().replace(" ", "-") for h in heads}


def _without_fences(text):
    return re.sub(r"(?ms)^```.*?^```", lambda m: re.sub(r"[^\n]", " ", m.group(0)), text)


def document_commands(tree):
    """Shell blocks in documents name scripts, files and programs that exist."""
    lists = "\n".join(tree.files[p] for p in tree.paths("CMakeLists.txt", ".cmake"))
    for path in tree.paths(".md"):
        for match in re.finditer(r"(?ms)^```(?:sh|bash|console)\n(.*?)^```", tree.files[path]):
            line = tree.files[path].count("\n", 0, match.start()) + 1
            for word in re.findall(r"(?<![\w/.$-])(?:\./)?((?:scripts|tests|bench|client|server|kv|"
                                   r"consensus|rebalance|build|\.ci)/[\w./-]+)", match.group(1)):
                yield from _check_word(tree, lists, path, line, word)


def _check_word(tree, lists, path, line, word):
    if not word.startswith("build/"):
        if word not in tree:
            yield path, line, f"command names a file that is not there: {word}"
    elif not re.search(rf"(?<![\w-]){re.escape(word.split('/')[-1])}(?![\w-])", lists):
        yield path, line, f"no target builds {word}"


def cmake_options(tree):
    """What can be set is called DECREE_...: other projects build Decree as a part of theirs."""
    for path in tree.paths("CMakeLists.txt", ".cmake"):
        for pattern in (r"\boption\((\w+)", r"\bset\((\w+)[^()]*\sCACHE\s",
                        r"\bfind_(?:program|library|path|file)\((\w+)"):
            for match in re.finditer(pattern, tree.files[path]):
                if not match[1].startswith("DECREE_") and match[1] != "CMAKE_BUILD_TYPE":
                    line = tree.files[path].count("\n", 0, match.start()) + 1
                    yield path, line, f"an option without DECREE_ before it: {match[1]}"


def planted_bugs(tree):
    """Every planted bug of the list stands in product code where the list says, and no other."""
    source = "kv/base/bug_list.h"
    listed = {}
    lists = tree.files.get(source, "") + tree.files.get("kv/base/bug_list_of_tests.h", "")
    text = re.sub(r"\s*\\\n\s*", " ", lists)
    for name, where in re.findall(r'BUG\((\w+), "\w+", "([^"]*)"', text):
        listed[name] = where.split()
    used = {}
    for path in tree.paths(*CXX):
        if path.startswith("tests/support/") \
                or not path.startswith(("tests/", "bench/", "kv/base/bug")):
            for line, name in find_all(r"(?<=\bDECREE_BUG\()\w+", cxx.strip(tree.files[path])):
                used.setdefault(name, {})[path] = line
    for name, where in listed.items():
        if sorted(used.get(name, {})) != sorted(where):
            yield source, 1, f"{name} stands in {sorted(used.get(name, {}))}, not in {where}"
    for name in used.keys() - listed.keys():
        for path, line in used[name].items():
            yield path, line, f"DECREE_BUG({name}) is not in {source}"
    for path in tree.paths(*CXX):
        if path != "tests/support/planted_bugs.cc":
            for line, _ in find_all('#include "kv/base/bug_list', tree.files[path]):
                yield path, line, "includes the list of bugs, so each new bug would recompile it"


ALL = [include_edges, one_way_includes, small_cycles, forbidden_names, test_imports,
       include_form, system_includes, edge_calls, program_calls, function_length,
       file_size, white_space, left_undone, dead_files, config_is_true, honest_tests,
       links, document_commands, scenarios_have_tests, cmake_options, planted_bugs,
       calls_are_documented]
