"""What programs see of the shared client library: the public interface, and no store behind it."""
import os
import re
import subprocess
import sys
import unittest

LIBRARY = os.path.join(os.environ["DECREE_BUILD"], "client", "libdecree_client.so")

# Programs are bound to these: one that goes, or changes its arguments, needs a new soname.
EXPORTED = {
    "decree::Client::" + name for name in
    ("Client", "~Client", "operator=", "Connect", "Get", "Put", "PutIfAbsent", "Del", "Cas",
     "Batch", "MultiGet", "MultiWrite", "Scan", "Rows", "ShardCount", "ScanShard", "Watch",
     "Admin", "Execute", "Transact", "Add", "Touch", "Count", "DelPrefix", "TakeSnapshot",
     "CacheStats")
} | {
    "decree::Snapshot::" + name for name in
    ("Snapshot", "Release", "Get", "MultiGet", "Scan", "Rows", "Count", "ScanShard")
} | {
    "decree::Lock::" + name for name in
    ("Lock", "~Lock", "operator=", "TryAcquire", "Acquire", "held", "fencing_token", "Release")
} | {
    "decree::" + name for name in
    ("ParseClientUri", "ParseDuration", "WatchStream::Next", "WatchStream::cursor",
     "WatchStream::current", "Transaction::Get", "Transaction::Put", "Transaction::Del",
     "Transaction::Add", "Transaction::Count", "Transaction::MultiGet", "Transaction::Scan",
     "Transaction::Increment", "Transaction::Touch",
     "RowRange::RowRange", "RowRange::begin", "RowRange::Advance",
     "ErrcName", "IsRetryable", "MaybeApplied", "DecreeCategory", "make_error_code",
     "make_error_condition", "Error::ToString", "operator<<", "throw_exception_from_error",
     "detail::NewCall", "detail::CancelCall", "detail::Launch", "detail::NewWait",
     "detail::AwaitEvent", "detail::CancelWait")
}
NEEDED = {"libxxhash.so.0", "libssl.so.3", "libcrypto.so.3", "libstdc++.so.6", "libgcc_s.so.1",
          "libm.so.6", "libc.so.6", "ld-linux-x86-64.so.2", "ld-linux-aarch64.so.1"}
if not os.environ["DECREE_BOOST"].startswith("1.81."):  # see scripts/cmake/dependencies.cmake
    NEEDED.add(f"libboost_url.so.{os.environ['DECREE_BOOST']}")


def told(*command):
    return subprocess.run([*command, LIBRARY], check=True, text=True,
                          stdout=subprocess.PIPE).stdout


class LibraryTest(unittest.TestCase):
    def test_exports_the_public_interface_and_nothing_else(self):
        lines = told("nm", "--dynamic", "--defined-only", "--demangle").splitlines()
        names = {re.sub(r"(\[abi:\w+\])?\(.*", "", line.split(" ", 2)[2]) for line in lines}
        self.assertEqual(names, EXPORTED)

    def test_needs_neither_rocksdb_nor_compiled_boost(self):
        needed = set(re.findall(r"\(NEEDED\).*\[(.*)\]", told("readelf", "--dynamic")))
        self.assertIn("libxxhash.so.0", needed)
        self.assertLessEqual(needed, NEEDED)

    def test_is_named_after_its_interface(self):
        [soname] = re.findall(r"\(SONAME\).*\[(.*)\]", told("readelf", "--dynamic"))
        self.assertEqual(soname, "libdecree_client.so.0.8")
        self.assertTrue(os.path.exists(os.path.join(os.path.dirname(LIBRARY), soname)))


if __name__ == "__main__":
    sys.exit(unittest.main())
