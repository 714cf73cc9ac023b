"""Finds the public calls in the sources, and checks that the manual names each of them."""
import ast
import os
import re
from collections.abc import Iterator
from typing import NamedTuple

import config
import cxx
from tree import Tree, excepted, line_of

_HEADER = re.compile(r"(kv|client|server)/include/decree/[^/]+\.h")
_PACKAGE = "client/python/decree"
_USER_PAGE = re.compile(r"README\.md|docs/[^/]+\.md")
_FENCE = re.compile(r"(?ms)^```(\w*)\n(.*?)^```")
_SCOPE = re.compile(r"(namespace|class|struct|extern)\b\s*(?:DECREE_\w+\s+)?([\w:]*)")
_LABEL = re.compile(r"\b(public|protected|private)\s*:(?!:)")
_NOISE = re.compile(r"\[\[.*?\]\]|\btemplate\s*(?=<)", re.S)


class Call(NamedTuple):
    path: str
    line: int
    language: str  # as the manual's code blocks name it
    owner: str  # the class or module; empty for a free function
    name: str


class _Scope(NamedTuple):
    owner: str
    reachable: bool  # false in a function, in a private class and in the namespace detail
    public: bool


def _plain(statement: str) -> str:
    """A declaration without labels, attributes and template arguments."""
    text, count = _NOISE.sub("", _LABEL.sub("", statement)), 1
    while count:
        text, count = re.subn(r"<[^<>]*>", " ", text)
    return text.strip()


def _function_name(declaration: str, owner: str) -> str | None:
    """Operators, constructors and destructors have no name that a program would call."""
    if re.match(r"(using|typedef|static_assert)\b", declaration) or "operator" in declaration:
        return None
    match = re.match(r"[^=(]*?(\w+)\s*\(", declaration)
    return match[1] if match and match[1] != owner else None


def _entered(declaration: str, outer: _Scope) -> _Scope:
    match = _SCOPE.match(declaration)
    if not match or "(" in declaration:
        return _Scope("", False, False)
    kind, name = match.groups()
    reachable = outer.reachable and outer.public and "detail" not in name.split("::")
    return _Scope(name if kind in ("class", "struct") else "", reachable, kind != "class")


def _header_calls(path: str, text: str) -> Iterator[Call]:
    code = cxx.blank_preprocessor(cxx.strip(text))
    language = "c" if path.endswith("/c.h") else "cpp"
    scopes, start, parentheses = [_Scope("", True, True)], 0, 0
    for mark in re.finditer(r"[(){};]", code):
        parentheses += {"(": 1, ")": -1}.get(mark[0], 0)
        if parentheses or mark[0] == ")":  # Braces in a parameter list are default arguments.
            continue
        statement = code[start:mark.start()]
        for label in _LABEL.findall(statement):
            scopes[-1] = scopes[-1]._replace(public=label == "public")
        scope, declaration = scopes[-1], _plain(statement)
        name = _function_name(declaration, scope.owner)
        if name and scope.reachable and scope.public:
            yield Call(path, line_of(code, start + statement.index(name)), language, scope.owner,
                       name)
        if mark[0] == "{":
            scopes.append(_entered(declaration, scope))
        elif mark[0] == "}":
            scopes.pop()
        start = mark.end()


def _exported(module: ast.Module) -> list[str]:
    return [name for node in module.body if isinstance(node, ast.Assign)
            and ast.unparse(node.targets[0]) == "__all__" for name in ast.literal_eval(node.value)]


def _callables(body: list[ast.stmt]) -> Iterator[tuple[int, str]]:
    """Also finds methods that are made by an assignment, such as `get = _blocking(...)`."""
    for node in body:
        if isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef)):
            yield node.lineno, node.name
        elif isinstance(node, ast.Assign) and isinstance(node.value, ast.Call):
            yield node.lineno, ast.unparse(node.targets[0])


def _python_calls(tree: Tree) -> Iterator[Call]:
    exported = _exported(ast.parse(tree.files.get(f"{_PACKAGE}/__init__.py", "")))
    for path in tree.paths(".py", under=_PACKAGE + "/"):
        body = ast.parse(tree.files[path]).body
        owners = {node.name: node.body for node in body if isinstance(node, ast.ClassDef)}
        owners[os.path.basename(path).removesuffix(".py")] = body
        for owner in owners.keys() & exported:
            for line, name in _callables(owners[owner]):
                if not name.startswith("_"):
                    yield Call(path, line, "python", owner, name)


def public_calls(tree: Tree) -> Iterator[Call]:
    for path in tree.paths(".h"):
        if _HEADER.fullmatch(path) and not excepted(path, "public-calls"):
            yield from _header_calls(path, tree.files[path])
    yield from _python_calls(tree)


def _code_words(page: str, language: str) -> set[str]:
    """Prose and the examples of other languages do not count: `add` is also an English word."""
    blocks = [code for name, code in _FENCE.findall(page) if name == language]
    return set(re.findall(r"\w+", " ".join(blocks + re.findall(r"`[^`]+`", _FENCE.sub("", page)))))


def calls_are_documented(tree: Tree) -> Iterator[tuple[str, int, str]]:
    """A user page names each public call as code, and its class too. `X` stands for `AsyncX`."""
    pages = [text for path, text in tree.files.items() if _USER_PAGE.fullmatch(path)]
    words = {language: [_code_words(page, language) for page in pages]
             for language in ("c", "cpp", "python")}
    for call in public_calls(tree):
        needed = {name.removeprefix("Async") for name in (call.owner, call.name) if name}
        if call.language == "cpp" and call.name in config.IMPLICIT_CALLS:
            continue
        if not any(needed <= found for found in words[call.language]):
            name = f"{call.owner}.{call.name}".lstrip(".")
            yield call.path, call.line, f"no user page names {name}"
