"""The parts of large.py that need no cluster."""
import json
import sys
import unittest

from large_rows import embedded, expiry, memory, overload, records, wrk
from large_rows.report import CURRENT, RELEASE, Figure, Report, Target, at_least, at_most


def verdict(target: Target, **values: list[float]) -> str:
    report = Report(list(values))
    for build, rounds in values.items():
        for value in rounds:
            report.add(build, Figure("figure", value, target))
    return report.verdict("figure")


class ReportTest(unittest.TestCase):
    def test_the_median_of_the_current_build_decides(self) -> None:
        self.assertEqual(verdict(at_least(2), release=[0], current=[1, 2, 3]), "met")
        self.assertEqual(verdict(at_most(1), release=[0], current=[1, 2, 3]), "MISSED")

    def test_one_failed_request_in_any_round_misses(self) -> None:
        self.assertEqual(verdict(at_most(0), current=[0, 0, 1]), "MISSED")

    def test_a_relative_target_needs_both_builds(self) -> None:
        triple = at_least(3, of_release=True)
        self.assertEqual(verdict(triple, release=[10, 20], current=[30, 60]), "met")
        self.assertEqual(verdict(triple, release=[10, 20], current=[29, 59]), "MISSED")
        self.assertEqual(verdict(triple, current=[30]), "needs --baseline")
        self.assertEqual(verdict(triple, release=[], current=[30]), "not measured")

    def test_the_table_has_figures_and_failures(self) -> None:
        report = Report([RELEASE, CURRENT])
        report.add(CURRENT, Figure("descriptors", 1234, at_most(40)))
        report.fail(RELEASE, "shards", "refused")
        lines = [" ".join(line.split()) for line in report.table().splitlines()]
        self.assertEqual(lines[1:], ["descriptors - 1,234 - <= 40 MISSED",
                                     "shards FAILED for release: refused"])


class RecordsTest(unittest.TestCase):
    def test_every_key_gets_its_own_value_across_chunks(self) -> None:
        lines = b"".join(records.tsv(range(25_000), 101)).splitlines()
        keys, values = zip(*(line.split(b"\t") for line in lines))
        self.assertEqual(list(keys), [b"key%010d" % number for number in range(25_000)])
        self.assertEqual(set(map(len, values)), {101})
        self.assertEqual(len(set(values)), 25_000)

    def test_a_batch_has_one_tag(self) -> None:
        for one_shard, distinct in ((True, 1), (False, 3)):
            batches = records.batches("p", 1100, one_shard)
            tags = [{key.partition("/")[0] for key in batch} for batch in batches]
            self.assertEqual(list(map(len, tags)), [1, 1, 1])
            self.assertEqual(len(set.union(*tags)), distinct)
            self.assertEqual(len({key for batch in batches for key in batch}), 1100)

    def test_an_import_that_stops_reading_reports_its_message(self) -> None:
        with self.assertRaisesRegex(RuntimeError, "no quorum"):
            records.run_import([sys.executable, "-c", "raise SystemExit('no quorum')"],
                               records.tsv(range(10_000), 256))


class MeasurementTest(unittest.TestCase):
    def test_failed_requests_and_silent_seconds_do_not_count_as_throughput(self) -> None:
        result = wrk.parse("second 7 50\nsecond 9 40\nRunning\n\ntotal 100 2.0 10 1\n")
        self.assertEqual((result.rate, result.failed), (45, 11))
        self.assertEqual(expiry.rates(result.per_second, 7, 10), [50, 0, 40])

    def test_transfers_and_cutovers_are_not_lost_leaders(self) -> None:
        kinds = ("leader_transfer", "move_intent", "move_activate", "node_up", "leader_transfer")
        decrees = [{"kind": kind, "time": time} for time, kind in enumerate(kinds)]
        self.assertEqual(overload.lost_leaders(4, decrees), 1)
        self.assertEqual(overload.balancer_actions(decrees, until_ms=3), 2)

    def test_the_rss_target_follows_the_budget(self) -> None:
        self.assertEqual(memory.rss_target("256MiB"), at_most(320))
        self.assertEqual(memory.rss_target("1GiB"), at_most(1280))
        self.assertRaises(ValueError, memory.rss_target, "1G")

    def test_embedded_figures_leave_out_aggregates(self) -> None:
        node = {"name": "OpenEmptyNode/iterations:1", "run_type": "iteration", "real_time": 12,
                "disk_bytes": 2**21, "descriptors": 9}
        runs = [node, node | {"run_type": "aggregate", "real_time": 0},
                {"name": "OpenEmptyRocks/iterations:1", "run_type": "iteration", "real_time": 4}]
        figures = embedded.figures(json.dumps({"benchmarks": runs}))
        self.assertEqual([figure.value for figure in figures], [2, 9, 12, 3])


if __name__ == "__main__":
    unittest.main()
