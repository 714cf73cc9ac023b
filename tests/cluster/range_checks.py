"""Builds range checks for HTTP batches."""
from batches import batch, scan
from harness import expect


def check_of(node, query):
    return {"op": "check_range", "token": scan(node, query + "&range_token=true")["range_token"]}


def expect_status(node, ops, status):
    answer = batch(node, ops)
    expect(answer.status == status, f"expected {status}: {answer}")
    return answer.json()
