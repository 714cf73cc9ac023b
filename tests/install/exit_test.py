"""A program that exits under load never crashes. DECREE_EXITS sets the runs of each combination."""
import itertools
import os
import random
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "cluster"))
from certificates import Authority  # noqa: E402

CASES = ("return", "thread", "write", "connect", "join", "close", "backup")
# Workers divide the write buffers, and their default number depends on the machine.
WORKERS = {"static": 1, "shared": 8}


class ExitTest(unittest.TestCase):
    def expect_clean_exits(self, tls):
        programs = Path(os.environ["DECREE_BUILD"]).resolve() / "tests/install"
        runs = range(int(os.environ.get("DECREE_EXITS", 1)))
        for _, case, linking in itertools.product(runs, CASES, ("static", "shared")):
            with self.subTest(case=case, linking=linking), tempfile.TemporaryDirectory() as folder:
                # With this budget, a flush begins every few megabytes.
                done = subprocess.run(
                    [programs / f"exit_{linking}", case, str(random.randint(4, 20)),
                     "&".join(["timeout=60s", *tls]), "shards=2", "memory=128MiB",
                     f"workers={WORKERS[linking]}", "listen=127.0.0.1:0", *tls],
                    cwd=folder, capture_output=True, timeout=120, check=False,
                    env={**os.environ, "MALLOC_PERTURB_": "165"})
                self.assertEqual((done.returncode, done.stderr), (0, b""))

    def test_without_tls(self):
        self.expect_clean_exits([])

    def test_with_tls(self):
        authority = Authority(self.enterContext(tempfile.TemporaryDirectory()))
        authority.issue("node")
        self.expect_clean_exits([f"tls-ca={authority.cert}",
                                 f"tls-cert={authority.path('node.crt')}",
                                 f"tls-key={authority.path('node.key')}"])


if __name__ == "__main__":
    unittest.main()
