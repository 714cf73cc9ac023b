"""Evaluates the alert rules for two clusters and another job. Status 77: promtool is missing."""
import os
import shutil
import subprocess
import sys
import tempfile

import yaml

from dockerfile import PACKAGING

SERIES = {
    # Cluster a has lost a node, b is short of files, and c has no placement leader.
    'decree_build_info{job="a",instance="a1"}': "1x30",
    'decree_build_info{job="a",instance="a2"}': "1 stale",
    'decree_build_info{job="b",instance="b1"}': "1x30",
    'decree_build_info{job="c",instance="c1"}': "1x30",
    'decree_nodes{job="a",instance="a1"}': "3x30",
    'decree_nodes_up{job="a",instance="a1"}': "2x30",
    'decree_nodes{job="b",instance="b1"}': "3x30",
    'decree_nodes_up{job="b",instance="b1"}': "3x30",
    # A clock in a is behind and one in c is ahead. In b one is nearly right, one briefly wrong.
    'decree_clock_skew_seconds{job="a",instance="a1"}': "-7200x30",
    'decree_clock_skew_seconds{job="b",instance="b1"}': "0.9x30",
    'decree_clock_skew_seconds{job="b",instance="b2"}': "0x17 60x2 0x9",
    'decree_clock_skew_seconds{job="c",instance="c1"}': "1x30",
    # In a, one zone keeps its majority. In b the planner has corrected that.
    'decree_shards_zone_majority{job="a",instance="a1"}': "13x30",
    'decree_shards_zone_majority{job="b",instance="b1"}': "13x9 0x20",
    # In a, snapshots are near a limit and all_shards nodes hold majorities. In b neither lasts.
    'decree_read_snapshot_limit_usage_ratio{job="a",instance="a1",limit="count"}': "0.8x30",
    'decree_read_snapshot_limit_usage_ratio{job="b",instance="b1",limit="count"}': "0.7x19 1 0x9",
    'decree_shards_all_shards_majority{job="a",instance="a1"}': "8x30",
    'decree_shards_all_shards_majority{job="b",instance="b1"}': "0x17 8x2 0x9",
    # The backups of a have stopped, and c never had one. In b, the leader changes at minute 15.
    'decree_backup_last_success_timestamp_seconds{job="a",instance="a1"}': "60x30",
    'decree_backup_last_success_timestamp_seconds{job="b",instance="b1"}': "0+60x2 120x27",
    'decree_backup_last_success_timestamp_seconds{job="b",instance="b2"}': "0x2 180+60x11 0x15",
    'decree_backup_last_success_timestamp_seconds{job="b",instance="b3"}': "0x17 1080+60x12",
    'decree_backup_last_success_timestamp_seconds{job="b",instance="b4"}': "0x30",
    'decree_backup_last_success_timestamp_seconds{job="c",instance="c1"}': "0x30",
    **{f'decree_backup_interval_seconds{{job="{job}"}}': "60x30" for job in "abc"},
    'up{job="a",instance="a2"}': "1 0x29",
    'up{job="other",instance="o2"}': "0x30",
    'process_open_fds{job="b",instance="b1"}': "99x30",
    'process_max_fds{job="b",instance="b1"}': "100x30",
    'process_open_fds{job="other",instance="o1"}': "99x30",
    'process_max_fds{job="other",instance="o1"}': "100x30",
}
FIRING = [("DecreeNodeDown", "a"), ("DecreeScrapeFails", "a"), ("DecreeFilesRunOut", "b"),
          ("DecreeNoPlacementLeader", "c"), ("DecreeClockSkew", "a"), ("DecreeClockSkew", "c"),
          ("DecreeSnapshotLimit", "a"), ("DecreeAllShardsMajority", "a"),
          ("DecreeBackupStale", "a"), ("DecreeBackupStale", "c")]


def main():
    if shutil.which("promtool") is None:
        print("SKIPPED: no promtool; run scripts/install-deps.sh --packaging")
        return 77
    expected = {"expr": 'count by (alertname, job) (ALERTS{alertstate="firing"})',
                "eval_time": "20m",
                "exp_samples": [{"labels": f'{{alertname="{name}",job="{job}"}}', "value": 1}
                                for name, job in FIRING]}
    zones = {"expr": 'count by (job) (ALERTS{alertstate="firing",alertname="DecreeZoneMajority"})',
             "eval_time": "30m", "exp_samples": [{"labels": '{job="a"}', "value": 1}]}
    test = {"interval": "1m", "promql_expr_test": [expected, zones],
            "input_series": [{"series": name, "values": values} for name, values in SERIES.items()]}
    rules = os.path.abspath(os.path.join(PACKAGING, "alerts.yaml"))
    with tempfile.NamedTemporaryFile("w", suffix=".yaml") as file:
        yaml.safe_dump({"rule_files": [rules], "tests": [test]}, file)
        file.flush()
        return subprocess.run(["promtool", "test", "rules", file.name], check=False).returncode


if __name__ == "__main__":
    sys.exit(main())
