#!/usr/bin/env python3
"""Turns server/openapi.yaml into what GET /openapi.json answers.

  scripts/openapi.py OUTPUT.cc   the build runs this
Needs python3-yaml.
"""
import json
import os
import sys

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
SOURCE = os.path.join(ROOT, "server", "openapi.yaml")
WIDTH = 92  # of a literal, before it is quoted

HEAD = """// Made by scripts/openapi.py from server/openapi.yaml.
#include "server/net/http/handlers/openapi.h"

namespace decree::net {

const std::string_view kOpenApi =
"""


def load():
    import yaml  # here: who only resolves references needs none
    with open(SOURCE, encoding="utf-8") as file:
        return yaml.safe_load(file)


def resolve(document, value):
    """What a reference stands for; anything else as it is."""
    while "$ref" in value:
        node = document
        for part in value["$ref"].removeprefix("#/").split("/"):
            node = node[part]
        value = node
    return value


def literals(text):
    """Pieces of C++ string literals that end at no escape."""
    pieces, line = [], ""
    for character in text:
        quoted = {'"': '\\"', "\\": "\\\\", "\n": "\\n"}.get(character, character)
        if len(line) + len(quoted) > WIDTH:
            pieces.append(line)
            line = ""
        line += quoted
    return pieces + [line]


def generated():
    text = json.dumps(load(), separators=(",", ":"), ensure_ascii=True) + "\n"
    lines = [f'    "{piece}"' for piece in literals(text)]
    return HEAD + "\n".join(lines) + ";\n\n}  // namespace decree::net\n"


def main():
    if len(sys.argv) != 2 or sys.argv[1].startswith("-"):
        return __doc__
    with open(sys.argv[1], "w", encoding="utf-8") as file:
        file.write(generated())
    return 0


if __name__ == "__main__":
    sys.exit(main())
