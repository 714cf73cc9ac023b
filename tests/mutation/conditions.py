"""Finds the conditions in C++ source text, and wraps each in the switch of switch.h.

A condition is an operand of the top-level && and || in an `if`, a `while`, a `return` or the
initializer of a bool. Left out are declarations, and what only serves marks or planted bugs.
"""
import re

NOT_CODE = re.compile(
    r'//[^\n]*|/\*.*?\*/|R"(\w*)\(.*?\)\1"|"(?:\\.|[^"\\])*"|(?<!\w)\'(?:\\.|[^\'\\])+\'', re.S)
STATEMENT = re.compile(r"\b(?:(?:if|while) \(|return |bool \w+ =\s)")


def top_level(code, begin):
    """The positions from `begin` that are outside brackets, up to the one that closes."""
    depth = 0
    for at in range(begin, len(code)):
        depth -= code[at] in ")]}"
        if depth <= 0:
            yield at
        if depth < 0:
            return
        depth += code[at] in "([{"


def expression(code, statement):
    """The top-level positions of a statement's expression, and the one after it."""
    positions = []
    for at in top_level(code, statement.end()):
        positions.append(at)
        if code[at] == ";" and not statement.group().endswith("("):
            break
        if code[at] == ";":
            positions = []  # that was an init-statement
    return positions


def operands(code, statement):
    positions = expression(code, statement)
    outer = "".join(code[at] for at in positions)
    cuts = [at for at in positions if code[at:at + 2] in ("&&", "||")]
    if "?" in outer or re.search(r"[^=!<>]=[^=]", outer) or "[]" in outer.strip()[:2]:
        return []
    if statement.group() == "return " and not cuts:
        return []
    if re.match(r"\)\s*SOMETIMES\(", code[positions[-1]:]):
        return []
    if "&&" in outer and re.search(r"(?<!!)DECREE_BUG", outer):
        return []
    bounds = zip([positions[0]] + [cut + 2 for cut in cuts], cuts + [positions[-1]])
    return [(begin, end) for begin, end in bounds
            if "DECREE_BUG" not in code[begin:end]
            and code[begin:end].strip() not in ("true", "false")]


def find(text):
    """The (begin, end) of each condition, in the order of the text."""
    code = NOT_CODE.sub(lambda match: " " * len(match.group()), text)
    return sorted(span for statement in STATEMENT.finditer(code)
                  for span in operands(code, statement))


def wrap(text, spans, first_number):
    """The text with its conditions numbered from `first_number`. Lines keep their numbers."""
    insertions = []
    for number, (begin, end) in enumerate(spans, first_number):
        insertions.append((begin, f" ::decree::mutation::Decide({number}, static_cast<bool>("))
        insertions.append((end, "))"))
    for at, inserted in sorted(insertions, reverse=True):
        text = text[:at] + inserted + text[at:]
    return '#include "tests/mutation/switch.h"\n#line 1\n' + text
