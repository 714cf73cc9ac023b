"""Checks responses against server/openapi.yaml."""
import os
import sys

from harness import expect

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "scripts"))
import openapi  # noqa: E402  (it lives beside the other scripts)

TYPES = {"object": dict, "array": list, "string": str, "boolean": bool, "integer": int,
         "number": (int, float), "null": type(None)}


class Judge:
    def __init__(self, document):
        self.document = document

    def check(self, value, schema, where):
        schema = openapi.resolve(self.document, schema)
        if "oneOf" in schema:  # of objects, which differ in their required fields
            choices = [openapi.resolve(self.document, choice) for choice in schema["oneOf"]]
            matching = [choice for choice in choices if set(choice["required"]) <= set(value)]
            expect(len(matching) == 1, f"{where} matches {len(matching)} schemas: {value!r}")
            schema = matching[0]
        kinds = schema.get("type", [])
        kinds = kinds if isinstance(kinds, list) else [kinds]
        fits = any(isinstance(value, TYPES[kind]) and
                   (kind == "boolean" or not isinstance(value, bool)) for kind in kinds)
        expect(fits, f"{where} is {value!r}, not {kinds}")
        # Clients accept any value of an open list, but this release sends only the listed ones.
        listed = schema.get("enum", schema.get("x-extensible-enum", [value]))
        expect(value in listed, f"{where} is {value!r}")
        if isinstance(value, dict) and "properties" in schema:
            missing = set(schema.get("required", [])) - set(value)
            unknown = set(value) - set(schema["properties"])
            expect(not missing and not unknown, f"{where}: {missing} missing, {unknown} unknown")
            for name, inner in value.items():
                self.check(inner, schema["properties"][name], f"{where}.{name}")
        for i, inner in enumerate(value if isinstance(value, list) else []):
            self.check(inner, schema["items"], f"{where}[{i}]")

    def headers(self, answer, described, where):
        """Those that are Decree's own, or tell of a version: sent are the described ones, and those
        that every answer has are there."""
        own = {name for name in answer.headers
               if name.startswith("Decree-") or name in ("ETag", "Retry-After")}
        always = {"Decree-Shard", "Decree-Epoch", "Decree-Node", "Decree-Cluster"}
        missing = always & set(described) - own
        expect(own <= set(described) and not missing, f"{where}: {own}, described: {described}")

    def data(self, node, method, path, target, status, body=None, headers=None):
        """An answer about keys, with its headers and, where there is any, its body."""
        answer = node.call(method.upper(), target, body, headers=headers or {})
        expect(str(answer.status) == status, f"{method} {path}: {answer}")
        described = self.document["paths"][path][method]["responses"]
        response = openapi.resolve(self.document, described.get(status, described.get("default")))
        self.headers(answer, response["headers"], f"{method} {path} {status}")
        expect(bool(answer.body) == ("content" in response), f"{method} {path}: {answer}")

    def answer(self, node, method, path, target=None, body=None, status="200"):
        answer = node.call(method.upper(), target or path, body)
        expect(str(answer.status) == status, f"{method} {path}: {answer}")
        described = self.document["paths"][path][method]["responses"]
        response = openapi.resolve(self.document, described.get(status, described.get("default")))
        kind, content = next(iter(response["content"].items()))
        expect(answer.headers["Content-Type"] == kind, f"{path}: {answer.headers}")
        self.check(answer.json(), content["schema"], path)
        return answer.json()
