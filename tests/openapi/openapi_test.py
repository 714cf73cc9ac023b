"""server/openapi.yaml says what the doors serve and nothing else, as OpenAPI 3.1 wants it."""
import json
import os
import re
import sys
import unittest

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, os.path.join(ROOT, "scripts"))
import openapi  # noqa: E402  (it lives beside the other scripts)

METHODS = ("get", "put", "post", "patch", "delete")


def source(*path):
    with open(os.path.join(ROOT, *path), encoding="utf-8") as file:
        return file.read()


def operations(document):
    for path, item in document["paths"].items():
        for method in METHODS:
            if method in item:
                yield path, method, item[method], item.get("parameters", [])


def admin_routes():
    """What kRoutes names."""
    rows = re.findall(r'\{"(\w+)", (true|false), "([\w-]*)", "(\w+)", &Impl',
                      source("server/node/admin/admin_service.cc"))
    assert rows
    for collection, item, action, method in rows:
        yield (method, f"/v1/admin/{collection}" + ("/{id}" if item == "true" else "") +
               (f":{action}" if action else ""))


def node_routes():
    """What the asked node answers, or another one for it."""
    service = source("server/node/control/placement/placement_service.cc")
    assert 'target.action == "inspect"' in service
    yield "GET", "/v1/admin/nodes/{id}:inspect"
    assert 'target.collection == "snapshots"' in service
    yield "GET", "/v1/admin/snapshots"
    yield "DELETE", "/v1/admin/snapshots"


def door_routes():
    text = source("server/net/http/http_routes.cc")
    table = text[text.index("kRoutes = "):].partition(";")[0]
    for path in re.findall(r'{"(/[^"]*)", &HttpRoutes::\w+(?:, kReadOnly)?}', table):
        yield "GET", path
    assert set(re.findall(r"{(k\w+), ", table)) == {
        "kKvPrefix", "kScanPath", "kBatchPath", "kVersionsPath", "kSnapshotsPath", "kWatchPath",
        "kSessionsPath", "kEventsPath", "kAdminPrefix", "kUiPrefix"}, table
    yield "GET", "/ui/index.html"
    yield "GET", "/ui/{file}"
    yield "GET", "/v1/watch"
    yield "GET", "/v1/versions"
    yield "GET", "/v1/admin/events"
    yield "GET", "/v1/kv"
    yield "DELETE", "/v1/kv"
    yield "POST", "/v1/batch"
    yield "POST", "/v1/sessions"
    yield "POST", "/v1/snapshots"
    yield "DELETE", "/v1/snapshots/{id}"
    for method in ("GET", "PUT", "DELETE"):
        yield method, "/v1/kv/{key}"


class OpenApiTest(unittest.TestCase):
    def setUp(self):
        self.document = openapi.load()

    def test_what_is_served_is_what_was_written(self):
        literals = re.findall(r'(?m)^    (".*");?$', openapi.generated())
        self.assertEqual(json.loads("".join(map(json.loads, literals))), self.document)

    def test_routes_and_document_agree_both_ways(self):
        served = {*admin_routes(), *node_routes(), *door_routes()}
        described = {(method.upper(), path) for path, method, _, _ in operations(self.document)}
        self.assertEqual(served - described, set(), "served and not described")
        self.assertEqual(described - served, set(), "described and not served")

    def test_settings_agree_both_ways(self):
        names = set(re.findall(r'name == "(\w+)"', source("server/node/admin/admin_settings.cc")))
        schema = self.document["components"]["schemas"]["Settings"]
        self.assertEqual(names, set(schema["properties"]) - {"safe"})  # which is no setting

    def test_every_reference_leads_somewhere_and_every_component_is_used(self):
        used = set()

        def visit(value):
            if isinstance(value, dict):
                if "$ref" in value:
                    self.assertEqual(list(value), ["$ref"], "nothing stands beside a reference")
                    used.add(value["$ref"])
                for inner in value.values():
                    visit(inner)
            elif isinstance(value, list):
                for inner in value:
                    visit(inner)
        visit(self.document)
        for _, _, operation, _ in [(0, 0, self.document, 0), *operations(self.document)]:
            for scheme in (name for ways in operation.get("security", []) for name in ways):
                used.add(f"#/components/securitySchemes/{scheme}")
        known = {f"#/components/{kind}/{name}"
                 for kind, group in self.document["components"].items() for name in group}
        self.assertEqual(used, known)

    def test_every_operation_has_a_name_a_summary_a_tag_and_answers(self):
        names = [operation["operationId"] for _, _, operation, _ in operations(self.document)]
        self.assertEqual(len(names), len(set(names)))
        tags = {tag["name"] for tag in self.document["tags"]}
        for path, method, operation, _ in operations(self.document):
            with self.subTest(path=path, method=method):
                self.assertTrue(operation["summary"])
                self.assertLessEqual(set(operation["tags"]), tags)
                self.assertTrue(any(code[0] in "23" for code in operation["responses"]))
                for code in operation["responses"]:
                    self.assertRegex(code, r"^(default|[2345]\d\d)$")

    def test_no_field_of_a_request_has_a_default(self):
        """openapi-typescript makes such a field required."""
        def fields(schema):
            schema = openapi.resolve(self.document, schema)
            if "items" in schema:
                yield from fields(schema["items"])
            for name, field in schema.get("properties", {}).items():
                yield name, openapi.resolve(self.document, field)
                yield from fields(field)

        found = [field for _, _, operation, _ in operations(self.document)
                 for content in operation.get("requestBody", {}).get("content", {}).values()
                 for field in fields(content["schema"])]
        self.assertIn("if_absent", dict(found))
        self.assertEqual([name for name, field in found if "default" in field], [])

    def test_parameters_of_paths_are_declared(self):
        for path, method, operation, shared in operations(self.document):
            with self.subTest(path=path, method=method):
                wanted = set(re.findall(r"\{(\w+)\}", path))
                parameters = shared + operation.get("parameters", [])
                resolved = [openapi.resolve(self.document, p) for p in parameters]
                given = {p["name"] for p in resolved if p["in"] == "path"}
                self.assertEqual(given, wanted)
                places = [(p["in"], p["name"]) for p in resolved]
                self.assertEqual(len(places), len(set(places)), "named twice")
                for parameter in resolved:
                    self.assertIn("schema", parameter)
                    deletes_prefix = method == "delete" and parameter["name"] == "prefix"
                    stops = path.endswith(":check-stop") and parameter["name"] == "nodes"
                    self.assertEqual(parameter.get("required", False),
                                     parameter["in"] == "path" or deletes_prefix or stops)


if __name__ == "__main__":
    unittest.main()
