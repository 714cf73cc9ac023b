"""The rows of bench/large.py, and the clusters, loads and report that they share."""
import sys
from pathlib import Path

# Processes, ports, HTTP calls and waiting come from the harness of the cluster tests.
sys.path.append(str(Path(__file__).resolve().parents[2] / "tests/cluster"))
import harness as harness  # type: ignore[import]  # noqa: E402, F401
