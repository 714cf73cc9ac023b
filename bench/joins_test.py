"""The chart and the table that picture.py makes of several runs, and the reports it refuses."""
import json
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path
from typing import Any

PICTURE = Path(__file__).with_name("picture.py")


def run_of(ratio: float, failed: int = 0, **capacity: object) -> dict[str, Any]:
    return {
        "settings": {"nodes": 3, "shards": 32, "closed_loop": True}, "failed": failed, "moved": [],
        "machine": {"cpus": 2, "processor": "a processor"},
        "phases": [{"phase": name, "seconds": 1, "ops": 1000, "failed": 0}
                   for name in ("baseline", "after")],
        "each_second": {"ops": [1000, 1000 * ratio], "p50_ms": [1, 1], "p99_ms": [20, 20]},
        "capacity": {"before": {"nodes": 3, "ops_per_s": 1000, "from_s": 0, "to_s": 1},
                     "after": {"nodes": 6, "ops_per_s": 1000 * ratio, "from_s": 1, "to_s": 2},
                     "ratio": ratio, "ideal": 2, "gain_90_s": 1, "moves_end_s": 9, **capacity}}


def paired_run_of(ratio: float) -> dict[str, Any]:
    windows = [{"kind": kind, "from_s": 5 + i, "seconds": 1, "ops_per_s": 1000}
               for i, kind in enumerate(("calm", "moves", "calm"))]
    return {
        "settings": {"paired": True, "balancer_on": False, "per_node": False, "nodes": 4,
                     "shards": 16, "moves": 6, "seconds": 120},
        "failed": 0, "machine": {"cpus": 2, "processor": "a processor"},
        "paired": {"throughput": {"ratio": ratio, "low": ratio - 0.03, "high": ratio + 0.03},
                   "bytes_per_s": 12 * 2**20, "windows": windows}}


class MedianTest(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def draw(self, *runs: dict[str, Any],
             picture: str = "join.svg") -> subprocess.CompletedProcess[str]:
        names = [f"{number}.json" for number in range(len(runs))]
        for name, run in zip(names, runs):
            (self.folder / name).write_text(json.dumps(run))
        return subprocess.run([sys.executable, "-B", PICTURE, "--median", picture, *names],
                              cwd=self.folder, capture_output=True, text=True, check=False)

    def test_the_chart_is_the_median_run_and_the_table_has_all(self) -> None:
        done = self.draw(run_of(2.1), run_of(1.2, failed=7, not_judged="noisy"), run_of(1.8))
        self.assertEqual(done.stdout.splitlines()[2:], [
            "| 1 | 1,000 | 2,100 | 2.10 | 9 | 0 | yes |",
            "| 2 | 1,000 | 1,200 | 1.20 | 9 | 7 | no |",
            "| 3, the median | 1,000 | 1,800 | 1.80 | 9 | 0 | yes |"])
        chart = (self.folder / "join.svg").read_text(encoding="utf-8")
        self.assertIn("1.80 × the throughput", chart)
        self.assertIn("median of 3 runs, whose ratios range from 1.20 to 2.10", chart)

    def test_paired_runs_are_listed_with_their_intervals(self) -> None:
        done = self.draw(paired_run_of(0.95), paired_run_of(0.9), paired_run_of(0.93))
        self.assertEqual(done.stdout.splitlines()[2:], [
            "| 1 | 0.95 | 0.92 to 0.98 | 12.0 | 0 |",
            "| 2 | 0.90 | 0.87 to 0.93 | 12.0 | 0 |",
            "| 3, the median | 0.93 | 0.90 to 0.96 | 12.0 | 0 |"], done.stderr)
        chart = (self.folder / "join.svg").read_text(encoding="utf-8")
        self.assertIn("at 12.0 MiB/s: 0.93 × the throughput<", chart)
        self.assertIn("rebalance --paired --nodes 4 --shards 16 --moves 6<", chart)
        self.assertEqual((chart.count('class="move"'), chart.count('class="calm"')), (1, 2))

    def test_of_two_middle_runs_the_worse_one_counts(self) -> None:
        self.assertIn("| 2, the median |", self.draw(run_of(2), run_of(1.5)).stdout)

    def test_an_unfinished_or_different_run_is_refused(self) -> None:
        for field, message in (("capacity", "1.json has no throughput"),
                               ("settings", "1.json has other settings")):
            done = self.draw(run_of(2), run_of(2) | {field: None})
            self.assertEqual(done.returncode, 1)
            self.assertIn(message, done.stderr)

    def test_a_report_is_not_overwritten_with_the_chart(self) -> None:
        self.assertEqual(self.draw(run_of(2), picture="0.json").returncode, 1)
        self.assertEqual(json.loads((self.folder / "0.json").read_text()), run_of(2))


class BadReportTest(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.report, self.chart = self.folder / "run.json", self.folder / "chart.svg"

    def expect_error(self, message: str) -> None:
        """Both forms of the command print one line, and leave the chart as it was."""
        before = self.chart.exists() and self.chart.read_bytes()
        for arguments in (["run.json", "chart.svg"], ["--median", "chart.svg", "run.json"]):
            done = subprocess.run([sys.executable, "-B", PICTURE, *arguments], cwd=self.folder,
                                  capture_output=True, text=True, check=False)
            self.assertEqual((done.returncode, done.stdout), (1, ""), arguments)
            self.assertRegex(done.stderr, rf"\Aerror: .*{message}.*\n\Z")
            self.assertEqual(self.chart.exists() and self.chart.read_bytes(), before, arguments)

    def test_a_missing_report(self) -> None:
        self.expect_error("No such file or directory: 'run.json'")

    def test_a_report_that_is_not_json(self) -> None:
        for content in (b"", b'{"settings": {', b"\xff\xfe", b"[" * 100_000):
            with self.subTest(content=content[:20]):
                self.report.write_bytes(content)
                self.expect_error("run.json is not valid JSON")

    def test_json_of_another_shape(self) -> None:
        shapes: list[object] = [
            [], None, {}, {"capacity": 1}, run_of(2) | {"phases": []}, run_of(2) | {"moved": 7},
            run_of(2) | {"each_second": {"ops": [], "p50_ms": [], "p99_ms": []}},
            run_of(2) | {"phases": [{"phase": "after", "seconds": 0, "ops": 0, "failed": 0}]},
            paired_run_of(1) | {"machine": {}}]
        for shape in shapes:
            with self.subTest(shape=shape):
                self.report.write_text(json.dumps(shape))
                self.expect_error("run.json")

    def test_an_earlier_chart_is_kept(self) -> None:
        self.chart.write_text("<svg/>")
        self.report.write_text(json.dumps(paired_run_of(1) | {"machine": {}}))
        self.expect_error("run.json.*the field 'cpus' is missing")


if __name__ == "__main__":
    unittest.main()
