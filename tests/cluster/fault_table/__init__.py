"""The benchmark of `chaos.py --table`: what clients see while one of three nodes half works.

rows.py lists the faults, clients.py describes the load, and figures.py defines each figure.
"""
import sys
from pathlib import Path

# For wrk, CPU limits and background threads, which large_rows provides.
sys.path.append(str(Path(__file__).resolve().parents[3] / "bench"))
