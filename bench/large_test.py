"""The parts of large.py that need no Decree cluster."""
import contextlib
import io
import json
import os
import shutil
import sys
import tempfile
import unittest
from collections.abc import Iterator
from pathlib import Path
from unittest import mock

import large
from large_rows import (embedded, etcd, expiry, harness, memory, native, overload, rebalance,
                        records, valkey, wrk)
from large_rows.intervals import Interval
from large_rows.report import CURRENT, OTHER, RELEASE, Figure, Report, Target, at_least, at_most
from large_rows.runner import PeerStep, Row, Runner
from large_rows.subject import TINY, Build, Subject, Tools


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
        self.assertEqual(verdict(triple, other=[10], current=[30]), "needs --baseline")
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
        result = wrk.parse("second 7 50\nsecond 9 40\nRunning\n\ntotal 100 2.0 10 1 500 9000\n")
        self.assertEqual((result.rate, result.failed, result.p99_ms), (45, 11, 9))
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
                {"name": "OpenEmptyRocks/iterations:1", "run_type": "iteration", "real_time": 4},
                {"name": "ReopenNode/iterations:1", "run_type": "iteration", "first_cpu_ms": 20,
                 "last_cpu_ms": 30, "last_written_bytes": 2**18}]
        figures = embedded.figures(json.dumps({"benchmarks": runs}))
        self.assertEqual([figure.value for figure in figures], [2, 9, 12, 3, 1.5, 0.25])

    def test_the_spread_over_shard_counts_ignores_one_slow_round(self) -> None:
        self.assertEqual(native.spread_percent([[100, 10, 100], [75, 75, 200]]), 25)


class RebalanceTest(unittest.TestCase):
    def test_a_step_takes_its_ratios_and_targets_from_the_load(self) -> None:
        measured = [Interval(100, 1, 1, 1, 1, {"p99": n}, {"p99": {"max": 3}}) for n in range(6)]
        outcomes = [rebalance.Outcome(7, [0, 0, 0, 4, 8]), rebalance.Outcome(9, [0])]
        self.assertLessEqual({Figure("x: failed requests", 6, at_most(0)),
                              Figure("x, drain: p99 / control", 4, at_most(3)),
                              Figure("x, add: median pause, ms", 6)},
                             set(rebalance.figures("x", measured, outcomes)))

    def test_only_the_moves_of_a_step_count(self) -> None:
        moves = [{"created": created, "finished": finished, "switch_pause_ms": pause}
                 for created, finished, pause in ((9, 20, 99), (10, 2010, 3), (11, 510, None))]
        self.assertEqual(rebalance.outcome(moves, 10), (2, [3]))
        self.assertRaisesRegex(RuntimeError, "no replica", rebalance.outcome, moves, 12)


class PeerTest(unittest.TestCase):
    def test_an_etcd_transaction_has_one_put_per_key(self) -> None:
        request = etcd.transaction(range(7, 9), 200)
        self.assertEqual(len(request), 2 * 224)
        self.assertEqual(request[224:248],
                         b"\x12\xdd\x01\x12\xda\x01\x0a\x0dkey0000000008\x12\xc8\x01")

    @unittest.skipUnless(shutil.which("etcd") and shutil.which("curl"), "needs etcd and curl")
    def test_etcd_gets_do_not_pay_for_earlier_writes(self) -> None:
        def allocated(port: int) -> float:
            metrics = harness.http_call(port, "GET", "/metrics").body
            return float(metrics.partition(b"\ngo_memstats_alloc_bytes_total ")[2].split()[0])

        with tempfile.TemporaryDirectory() as directory, contextlib.closing(
                etcd.Etcd(Path(directory, "etcd"))) as members:
            members.start("--max-txn-ops", "4000")
            port = members.leader_port()
            self.assertTrue(etcd._commit(port, etcd.transaction(range(4000), 1)))
            members.release_read_buffer()
            before = allocated(port)
            for _ in range(50):
                etcd._post(port, "kv/range", b'{"key":"AA=="}')
            # A copy of the buffer would add 48 bytes for each of the 4,000 puts.
            self.assertLess((allocated(port) - before) / 50, 48 * 4000)

    def test_a_set_and_its_wait_are_one_put(self) -> None:
        self.assertEqual(valkey.put_rate('"test","rps"\n"SET k v ; WAIT 1 0","500.0"\n'), 250)

    def test_a_fourth_primary_gets_a_quarter_of_the_slots(self) -> None:
        self.assertEqual([slot for primary in range(3) for slot in valkey.owned_slots(primary)],
                         list(range(16384)))
        self.assertEqual(sum(len(valkey.migrated_slots(primary)) for primary in range(3)), 4096)

    def test_a_failed_migration_is_not_timed(self) -> None:
        self.assertFalse(valkey.migrations_succeeded([{"state": "success"}, {"state": "snapshot"}]))
        with self.assertRaisesRegex(RuntimeError, "0-9: lost"):
            valkey.migrations_succeeded([{"state": "failed", "slot_ranges": "0-9",
                                          "message": "lost"}])


class CommandTest(unittest.TestCase):
    def test_a_missing_peer_is_named_with_its_remedy(self) -> None:
        for row, remedy in (("rebalance", "conda-forge valkey-server"), ("http", "etcd-server")):
            args = large.make_parser().parse_args(["directory", "--rows", row])
            with mock.patch.dict(os.environ, PATH=""):
                self.assertIn(remedy, large.missing_program(args) or "")

    def test_flags_and_environment_apply_to_the_measured_build_only(self) -> None:
        builds = large.builds_of(large.make_parser().parse_args(
            ["d", "--against", "b", "--workers", "2", "--flags=--leases off", "--env", "A=1"]))
        self.assertEqual(builds[OTHER][1:], (["DECREE_WORKERS=2"], ()))
        self.assertEqual(builds[CURRENT][1:], (["DECREE_WORKERS=2", "A=1"], ["--leases", "off"]))

    def test_builds_take_turns_and_see_the_peer_of_the_same_round_only(self) -> None:
        peer_rates = iter([10, 20])  # The third round fails.
        seen = []

        def peer(_: Subject) -> Iterator[Figure]:
            yield Figure("peer", next(peer_rates))

        def step(subject: Subject) -> Iterator[Figure]:
            seen.append((subject.name, subject.shared.get("peer")))
            yield Figure("own", 1)

        report = Report([RELEASE, CURRENT])
        with mock.patch("subprocess.check_output", return_value=b""):
            subjects = [Subject(name, Build(Path()), Path(), TINY, Tools(*[Path()] * 3), None)
                        for name in (RELEASE, CURRENT)]
        with contextlib.redirect_stdout(io.StringIO()):
            Runner(subjects, report, True).run(
                "row", Row((PeerStep("etcd", peer), step), max_rounds=None), 3)
        self.assertEqual(seen, [(RELEASE, 10), (CURRENT, 10), (CURRENT, 20), (RELEASE, 20),
                                (RELEASE, None), (CURRENT, None)])
        self.assertEqual([row for _, row, _ in report.failures], ["row (etcd)"])


if __name__ == "__main__":
    unittest.main()
