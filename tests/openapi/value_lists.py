#!/usr/bin/env python3
"""Finds the lists of values in an OpenAPI document.

  tests/openapi/value_lists.py < server/openapi.yaml > tests/openapi/released/VERSION.json
records those of a release.
"""
import json
import os
import sys
from typing import NamedTuple

import yaml

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "scripts"))
import openapi  # noqa: E402  (it lives beside the other scripts)

CLOSED = "enum"
OPEN = "x-extensible-enum"


class ValueList(NamedTuple):
    keyword: str
    values: list


def _lists_in(document, schema, field):
    schema = openapi.resolve(document, schema)
    for keyword in (CLOSED, OPEN):
        if keyword in schema:
            yield field, ValueList(keyword, schema[keyword])
    for name, member in schema.get("properties", {}).items():
        yield from _lists_in(document, member, f"{field}.{name}")
    for keyword in ("items", "additionalProperties"):
        if isinstance(schema.get(keyword), dict):
            yield from _lists_in(document, schema[keyword], f"{field}[]")
    for keyword in ("oneOf", "anyOf", "allOf"):
        for choice in schema.get(keyword, []):
            yield from _lists_in(document, choice, field)


def _schemas(document, operation, shared_parameters):
    """Yields the direction, the name and the schema of each part of an operation."""
    for parameter in shared_parameters + operation.get("parameters", []):
        parameter = openapi.resolve(document, parameter)
        yield "request", parameter["name"], parameter["schema"]
    messages = [("request", operation.get("requestBody", {}))]
    messages += [("response", response) for response in operation["responses"].values()]
    for direction, message in messages:
        message = openapi.resolve(document, message)
        for name, header in message.get("headers", {}).items():
            yield direction, name, openapi.resolve(document, header)["schema"]
        for media_type, content in message.get("content", {}).items():
            name = "error" if media_type == "application/problem+json" else "body"
            yield direction, name, content.get("schema", {})


def find(document):
    """Maps each place, such as `response GET /v1/admin/nodes body.nodes[].state`, to its list.

    A place is named as a client sees it, so moving a schema or renaming it changes nothing. Errors
    are the same on every route, and have no route in their name.
    """
    found = {}
    for path, item in document["paths"].items():
        for method in ("get", "put", "post", "patch", "delete"):
            if method not in item:
                continue
            for direction, name, schema in _schemas(document, item[method],
                                                    item.get("parameters", [])):
                route = "" if name == "error" else f"{method.upper()} {path} "
                for place, values in _lists_in(document, schema, f"{direction} {route}{name}"):
                    assert found.setdefault(place, values) == values, f"{place} has two lists"
    return found


def main():
    lists = find(yaml.safe_load(sys.stdin))
    lines = [f" {json.dumps(place)}: {json.dumps(lists[place].values)}" for place in sorted(lists)]
    print("{\n" + ",\n".join(lines) + "\n}")


if __name__ == "__main__":
    main()
