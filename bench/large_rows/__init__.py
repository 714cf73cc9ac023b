"""The rows of bench/large.py, and the clusters, loads and report that they share.

runner.py lists the rows. The docstring of each row's module describes its method, and `Sizes` in
subject.py has the default sizes. The filled cluster has three nodes and 5 million incompressible
values. It is imported into one node, which two more then join.
"""
import sys
from pathlib import Path

# Processes, ports, HTTP calls and waiting come from the harness of the cluster tests.
sys.path.append(str(Path(__file__).resolve().parents[2] / "tests/cluster"))
import harness as harness  # type: ignore[import]  # noqa: E402, F401
