"""The runner of these tests."""
import subprocess
import sys
from pathlib import Path

from harness import expect

_FAILING = """
import os, threading
def test_leaves_a_thread(cluster):
    threading.Thread(target=threading.Event().wait).start()
    raise ValueError
def test_dies(cluster):
    os._exit(3)
def test_passes(cluster):
    pass
"""


def test_a_failed_test_holds_up_no_other(cluster):
    Path(cluster.path("test_failing.py")).write_text(_FAILING, encoding="utf-8")
    done = subprocess.run([sys.executable, "-B", Path(__file__).parents[1] / "run.py", "--build",
                           cluster.build, "--directory", cluster.folder],
                          capture_output=True, timeout=120, check=False)
    expect(done.returncode == 1 and done.stdout.endswith(b"1 passed, 2 failed\n"), f"{done}")
