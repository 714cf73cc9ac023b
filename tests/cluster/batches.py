"""Builds and sends HTTP batches."""
import json

from harness import expect

KEYS = [f"k/{i:02}" for i in range(12)]


def op(kind, key, **fields):
    return {"op": kind, "key": key, **fields}


def puts(value, keys=tuple(KEYS), **fields):
    return [op("put", key, value=value, **fields) for key in keys]


def batch(node, ops, headers=None):
    body = json.dumps({"ops": ops}).encode()
    return node.call("POST", "/v1/batch?timeout=20s", body, headers, timeout=30)


def results(node, ops, headers=None):
    answer = batch(node, ops, headers)
    expect(answer.status == 200, f"{answer}")
    return answer.json()["results"]


def scan(node, query=""):
    return node.get_json(f"/v1/kv?timeout=20s&{query}")
