#!/usr/bin/env python3
"""Uses Decree from Python through the C API (decree/c.h) and ctypes. It does what accounts.c does.

    accounts.py ./data                     an embedded store
    accounts.py decree://127.0.0.1:4740    a cluster
"""
import sys
from collections.abc import Iterator
from contextlib import closing
from ctypes import (CDLL, POINTER, Structure, byref, c_char_p, c_int, c_int64, c_size_t, c_uint32,
                    c_uint64, c_void_p, sizeof, string_at)
from typing import Any, NamedTuple

PRECONDITION_FAILED = 2
IF_ABSENT, REVERSE = 1, 8


class CRow(Structure):
    # Not c_char_p, which ctypes would cut at the first zero byte.
    _fields_ = [("key", c_void_p), ("key_size", c_size_t), ("value", c_void_p),
                ("value_size", c_size_t), ("version", c_uint64), ("expires_at_ms", c_int64)]


class WriteOptions(Structure):
    _fields_ = [("struct_size", c_size_t), ("timeout_ms", c_uint32), ("flags", c_uint32),
                ("ttl_ms", c_uint64), ("if_version", c_uint64), ("idempotency_key", c_char_p)]


class ScanOptions(Structure):
    _fields_ = [("struct_size", c_size_t), ("timeout_ms", c_uint32), ("flags", c_uint32),
                ("prefix", c_char_p), ("prefix_size", c_size_t), ("start", c_char_p),
                ("start_size", c_size_t), ("end", c_char_p), ("end_size", c_size_t),
                ("page_rows", c_size_t)]


def load_library() -> CDLL:
    """Without declared types, ctypes would truncate pointers to int."""
    library = CDLL("libdecree.so.1")
    ptr, data = c_void_p, [c_char_p, c_size_t]
    signatures: dict[str, list[Any]] = {  # the result, then the arguments
        "error_message": [c_char_p, ptr],
        "error_free": [None, ptr],
        "open": [c_int, c_char_p, ptr, ptr, ptr],
        "connect": [c_int, c_char_p, ptr, ptr],
        "close": [None, ptr],
        "get": [c_int, ptr, *data, ptr, ptr, ptr],
        "row_free": [None, ptr],
        "put": [c_int, ptr, *data, *data, ptr, ptr, ptr],
        "delete": [c_int, ptr, *data, ptr, ptr, ptr],
        "scan": [c_int, ptr, ptr, ptr, ptr],
        "iterator_next": [c_int, ptr, ptr, ptr],
        "iterator_free": [None, ptr],
        "batch_create": [ptr],
        "batch_add": [c_int, ptr, *data, c_int64, ptr],
        "batch_execute": [c_int, ptr, ptr, ptr, ptr, ptr],
        "batch_free": [None, ptr],
        "results_at": [POINTER(CRow), ptr, c_size_t],
        "results_free": [None, ptr],
    }
    for name, (result, *arguments) in signatures.items():
        function = getattr(library, f"decree_{name}")
        function.restype, function.argtypes = result, arguments
    return library


lib = load_library()


class DecreeError(Exception):
    def __init__(self, code: int, message: str) -> None:
        super().__init__(message)
        self.code = code


def call(function: Any, *arguments: Any) -> None:
    """Appends the `error` argument, and raises what it receives."""
    error = c_void_p()
    if code := function(*arguments, byref(error)):
        message = lib.decree_error_message(error).decode(errors="replace")
        lib.decree_error_free(error)
        raise DecreeError(code, message)


class Row(NamedTuple):
    key: bytes
    value: bytes
    version: int


def copy_row(row: CRow) -> Row:
    return Row(string_at(row.key, row.key_size), string_at(row.value, row.value_size), row.version)


class Store:
    def __init__(self, target: str) -> None:
        self.db = c_void_p()
        if "://" in target:
            call(lib.decree_connect, target.encode(), byref(self.db))
        else:
            settings = (c_char_p * 2)(b"workers=1", None)
            call(lib.decree_open, target.encode(), settings, byref(self.db))

    def close(self) -> None:
        lib.decree_close(self.db)
        self.db = c_void_p()

    def get(self, key: bytes) -> Row:
        row = POINTER(CRow)()
        call(lib.decree_get, self.db, key, len(key), None, byref(row))
        try:
            return copy_row(row.contents)
        finally:
            lib.decree_row_free(row)

    def put(self, key: bytes, value: bytes, flags: int = 0) -> None:
        options = WriteOptions(sizeof(WriteOptions), flags=flags)
        call(lib.decree_put, self.db, key, len(key), value, len(value), byref(options), None)

    def delete(self, key: bytes) -> None:
        call(lib.decree_delete, self.db, key, len(key), None, None)

    def scan(self, prefix: bytes, flags: int = 0) -> Iterator[Row]:
        options = ScanOptions(sizeof(ScanOptions), flags=flags, prefix=prefix,
                              prefix_size=len(prefix))
        rows, row = c_void_p(), POINTER(CRow)()
        call(lib.decree_scan, self.db, byref(options), byref(rows))
        try:
            while True:
                call(lib.decree_iterator_next, rows, byref(row))
                if not row:
                    return
                yield copy_row(row.contents)
        finally:
            lib.decree_iterator_free(rows)

    def transfer(self, source: Row, target: bytes, amount: int) -> int:
        """Returns what is left in `source`, which must be unchanged since it was read."""
        unchanged = WriteOptions(sizeof(WriteOptions), if_version=source.version)
        batch, results = lib.decree_batch_create(), c_void_p()
        try:
            lib.decree_batch_add(batch, source.key, len(source.key), -amount, byref(unchanged))
            lib.decree_batch_add(batch, target, len(target), amount, None)
            call(lib.decree_batch_execute, self.db, batch, None, byref(results))
            return int(copy_row(lib.decree_results_at(results, 0).contents).value)
        finally:
            lib.decree_results_free(results)
            lib.decree_batch_free(batch)


def run(store: Store) -> None:
    store.put(b"account/alice", b"100", IF_ABSENT)
    store.put(b"account/bob", b"0", IF_ABSENT)
    try:
        store.put(b"account/bob", b"999", IF_ABSENT)
    except DecreeError as error:
        if error.code != PRECONDITION_FAILED:
            raise
        print("opening bob again: precondition_failed")
    alice = store.get(b"account/alice")
    print(f"alice has {int(alice.value)}")
    print(f"alice has {store.transfer(alice, b'account/bob', 30)} left")
    for row in store.scan(b"account/", REVERSE):
        print(f"{row.key.decode()} = {row.value.decode()}")
        store.delete(row.key)


def main() -> int:
    if len(sys.argv) != 2:
        print("usage: accounts.py DIRECTORY | decree://HOST:PORT", file=sys.stderr)
        return 2
    try:
        with closing(Store(sys.argv[1])) as store:
            run(store)
    except DecreeError as error:
        print(error, file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
