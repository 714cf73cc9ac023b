"""What the tidy test enforces: layers, edges, allowed places, every exception with its reason."""

# A layer is a name and the paths that belong to it (glob patterns, the first match wins).
LAYERS = [
    ("public", ["kv/include/decree/*"]),
    ("base", ["kv/base/*", "kv/text/*"]),
    ("api", ["kv/api/*", "kv/routing/*"]),
    ("json", ["kv/json/*"]),
    ("trust", ["kv/auth/*"]),
    ("dial", ["kv/dial/*"]),
    ("txn", ["kv/txn/*"]),
    ("rocks", ["kv/engine/rocksdb/*"]),
    ("store", ["kv/engine/*", "kv/fs/*", "kv/state/*", "kv/wal/*"]),
    ("consensus", ["consensus/*"]),
    ("rebalance_main", ["rebalance/*_main.cc", "rebalance/tools/plan_script.*"]),
    ("rebalance", ["rebalance/*"]),
    ("node", ["server/node/*"]),
    ("net", ["server/net/*", "server/embedded/server.*"]),
    ("node_public", ["server/include/decree/*"]),
    ("client_public", ["client/include/decree/*"]),
    ("cli", ["client/cli/*", "bench/cluster/*", "bench/demo/*"]),
    ("bulk", ["client/bulk/*"]),
    ("examples", ["client/examples/*"]),
    ("client", ["client/*"]),
    ("main", ["server/*"]),
    ("bench", ["bench/*"]),
    # They control RocksDB's compactions, read its counters, or stand in for its environment.
    ("rocks_test", ["tests/store/rocks_*", "tests/sim/storage/rocks_*"]),
    ("tests", ["tests/*"]),
]

_NODE = {"public", "base", "api", "txn", "consensus", "store", "rebalance", "node"}

# Who may include whom. A layer may always include itself. "*": everything.
EDGES = {
    "public": set(),
    "base": {"public"},
    "api": {"public", "base"},
    "json": {"public", "base", "api"},
    "trust": {"public", "base"},
    "dial": {"public", "base", "trust"},
    "consensus": {"public", "base"},
    "txn": {"public", "base", "api"},
    "store": {"public", "base", "api", "txn", "consensus"},
    "rocks": {"public", "base", "api", "txn", "consensus", "store"},
    "rebalance": {"public", "base", "api", "consensus"},
    "rebalance_main": {"public", "base", "api", "consensus", "rebalance"},
    "node": _NODE,
    "net": _NODE | {"json", "trust", "dial"},
    "client_public": {"public"},
    "client": {"public", "base", "api", "trust", "dial", "client_public"},
    "node_public": {"public", "client_public"},
    "bulk": {"public", "base", "api", "client", "client_public", "node_public"},
    "main": _NODE | {"rocks", "net", "bulk", "client", "client_public", "node_public"},
    "cli": {"public", "base", "api", "json", "trust", "client", "client_public", "node_public",
            "bulk"},
    "examples": {"public", "client_public", "node_public"},
    "bench": {"*"},
    "rocks_test": {"*"},
    "tests": {"*"},
}

# The folders of server/node, lowest first. A file includes only its own folder and earlier ones.
NODE_FOLDERS = [f"server/node/{name}".rstrip("/") for name in (
    "local_reads", "common", "clock", "replica/context", "replica/write", "snapshot", "txn",
    "replica/storage", "replica/read", "replica/membership", "replica", "worker", "placement",
    "admin", "control/state", "control/startup", "control/recovery", "control/placement",
    "control/reporting", "control", "")]

# The layers that may read clocks, start threads, take locks and draw real randomness.
EDGE_LAYERS = {"net", "client", "client_public", "cli", "examples", "rocks", "main", "bench",
               "rocks_test", "tests", "dial", "bulk"}
# The log writers, their files, the threads of the engine, and the rows that
# threads of an embedding program read belong to the edge.
EDGE_FILES = ["kv/base/host_process*", "kv/base/newest_value*", "kv/base/process_exit*",
              "kv/base/per_thread*",
              "kv/wal/shard_log*", "kv/wal/log_*", "kv/fs/file_*", "kv/fs/posix_*",
              "kv/fs/background_pool*", "kv/fs/io_scheduler*", "kv/engine/row_buffer*",
              "kv/engine/row_cut*", "kv/engine/row_cache*", "kv/engine/empty_ranges.h"]

# System headers and the layers that may include them (pattern of the header -> layers).
SYSTEM_INCLUDES = [
    (r"rocksdb/.*", {"rocks", "bench", "rocks_test"}),
    (r"boost/(asio|beast).*",
     {"trust", "dial", "net", "client", "client_public", "cli", "examples", "tests", "bench"}),
    (r"openssl/.*", {"trust", "tests"}),
    (r"boost/url.*", {"base"}),
    (r"boost/json.*",
     {"json", "node", "net", "client", "bulk", "cli", "main", "rebalance_main", "tests", "bench"}),
    (r"(spdlog|fmt|CLI|toml\+\+)/.*", {"main", "cli", "rebalance_main", "tests", "bench"}),
    (r"(fstream|filesystem|unistd\.h|fcntl\.h|sys/.*|csignal|signal\.h)",
     EDGE_LAYERS | {"rebalance_main"}),
    (r"iostream", EDGE_LAYERS | {"rebalance_main"}),
]
EDGE_ONLY_INCLUDES = (r"(thread|mutex|shared_mutex|condition_variable|future|random|semaphore|"
                      r"latch|barrier|stop_token|pthread\.h|time\.h|ctime)")
# Atomics are no clock and no lock, yet shared state has no business in the pure parts.
NO_ATOMIC_LAYERS = {"public", "api", "txn", "consensus", "rebalance"}

# Calls of a clock, a sleep or a random device: (name, pattern).
EDGE_ONLY_CALLS = [
    ("reads a clock", r"\b(steady|system|high_resolution|utc|tai|file)_clock::now\b"),
    ("reads a clock", r"\b(clock_gettime|gettimeofday|timespec_get|localtime_r|gmtime_r)\s*\("),
    ("reads a clock", r"(?<![\w.>])(std::)?time\s*\(\s*(nullptr|NULL|0|&\w+)\s*\)"),
    ("sleeps", r"\b(sleep_for|sleep_until|usleep|nanosleep)\b"),
    ("draws real randomness", r"\b(random_device|getrandom|getentropy|arc4random|srand)\b"
                              r"|(?<![\w.:>])rand\s*\(\s*\)"),
    ("starts a thread", r"\bstd::(jthread|thread|async)\b"),
    ("takes a lock", r"\bstd::(mutex|shared_mutex|recursive_mutex|lock_guard|unique_lock"
                     r"|scoped_lock)\b"),
]
# Libraries neither print nor end the process they live in; programs may.
PROGRAM_LAYERS = {"main", "cli", "examples", "rebalance_main", "tests", "bench"}
PROGRAM_ONLY_CALLS = [
    ("prints", r"\bstd::(cout|cerr|clog)\b|(?<![\w.])(std::)?(printf|fprintf|puts)\s*\("),
    ("ends the process", r"(?<![\w.>])(std::)?(exit|_exit|quick_exit|abort|terminate)\s*\("),
]
# GCC 12 miscompiles many coroutine patterns: callbacks and state machines instead.
COROUTINES = r"\bco_(await|return|yield)\b"

# Tests that cannot fail, do not run, or wait on a wall clock.
TEST_ANTIPATTERNS = [
    ("does not run", r"\bDISABLED_\w+|\bGTEST_SKIP\b"),
    ("cannot fail", r"\b(EXPECT|ASSERT)_TRUE\(\s*true\s*\)|\bSUCCEED\(\)"),
    ("waits on a wall clock", r"\b(sleep_for|sleep_until|usleep|nanosleep)\b"),
]

# (path pattern, rule, reason): the only exceptions.
EXCEPTIONS = [
    ("bench/cluster/cpu_groups.cc", "include-edges", "it finds its cgroup as a node does"),
    ("tests/cluster/faults.cc", "honest-tests",
     "it is the slow disk of the chaos run, and no test waits in it"),
    ("tests/client/pause_free_clock.cc", "honest-tests", "it is a clock, and no test waits in it"),
    ("tests/cluster/slow_reads.cc", "honest-tests", "it is a slow disk, and no test waits in it"),
    ("tests/cluster/mock_host.cc", "honest-tests", "it is a slow name server, not a test"),
    ("server/embedded/server.cc", "include-edges",
     "net::Server is the assembly of a node, for decreed and decree::Node: it opens the disks"),
    ("server/embedded/open_stores.cc", "program-calls",
     "it only completes an exit that the program has begun, and that would hang in RocksDB"),
    ("kv/base/mark.cc", "edge-calls",
     "marks register themselves from any thread, once each; nothing in the core waits on the lock"),
    ("tests/sim/env/libc_ban*", "honest-tests",
     "the ban itself names the functions that nobody may call, and its test calls each"),
]

MAX_FUNCTION_LINES = 70
MAX_FILE_LINES = 600
MAX_LINE_COLUMNS = 100

# Folders whose .cc files need a test of the same name.
TESTED_FOLDERS = ("kv/base/", "kv/api/", "kv/routing/", "kv/engine/", "kv/fs/", "kv/state/",
                  "kv/text/", "kv/txn/", "kv/wal/", "consensus/", "rebalance/", "server/node/",
                  "tests/support/")
# source -> (the test file that covers it, why it has none of its own name)
COVERED_BY = {
    "consensus/vote_lag.cc": ("tests/consensus/read_lease_test.cc", "it serves only read leases"),
    "server/node/local_reads/local_shards.cc":
        ("tests/node/local_reads/direct_reader_test.cc", "reads find their shard"),
    "server/node/local_reads/merged_cursor.cc":
        ("tests/embedding/local_reads_test.cc", "compared with the scans of workers"),
    "server/node/local_reads/read_state.cc":
        ("tests/node/local_reads/read_lease_test.cc", "what a follower answers"),
    "server/node/local_reads/write_set.cc":
        ("tests/node/local_reads/read_lease_test.cc", "what a follower answers"),
    "server/node/replica/read/read_publisher.cc":
        ("tests/node/local_reads/read_lease_test.cc", "what a follower answers"),
    "kv/api/range_check.cc": ("tests/txn/range_test.cc", "checks against a shard"),
    "kv/state/range_cache.cc": ("tests/txn/range_test.cc", "beside the checks that use it"),
    "kv/state/range_heads.cc": ("tests/txn/range_test.cc", "checks against a shard"),
    "kv/engine/rocksdb/rocks_statics.cc": ("tests/install/exit_test.py", "it needs a real exit"),
    "kv/api/cursor.cc": ("tests/api/key_scan_test.cc", "the cursors of scans"),
    "client/bulk/cluster_time.cc":
        ("tests/cluster/test_44_clocks.py", "a restore from a machine with a wrong clock"),
    "server/node/worker/coordinator_service.cc":
        ("tests/sim/scenarios/scenario_transaction_test.cc", "transactions of whole nodes"),
    "server/node/control/recovery/last_resort_copy.cc":
        ("tests/node/control/last_resort_test.cc", "one step of a recovery"),
    "server/node/control/recovery/last_resort_locks.cc":
        ("tests/cluster/test_30_last_resort.py", "locks of a stopped node"),
    "server/node/replica/storage/sweeper.cc":
        ("tests/sim/scenarios/scenario_split_test.cc", "sweeps of whole nodes"),
    "kv/engine/rocksdb/rocks_filter_pass.cc":
        ("tests/store/rocks_filter_test.cc", "it runs the filter"),
    "server/node/replica/storage/recounter.cc":
        ("tests/sim/scenarios/scenario_split_test.cc", "the checkers count each replica's keys"),
    "server/node/replica/storage/split_compactor.cc":
        ("tests/sim/scenarios/scenario_split_test.cc", "the checkers look for foreign rows"),
    "rebalance/monitor/split_cleanup.cc":
        ("tests/sim/scenarios/scenario_split_test.cc", "it needs the reports of whole nodes"),
    "server/node/control/state/old_client_record.cc":
        ("tests/sim/scenarios/scenario_growth_test.cc", "it needs a node that restarts"),
    "rebalance/placement/placement_splits.cc":
        ("tests/rebalance/split_planner_test.cc", "shares its fixture"),
    "client/cli/bulk/surviving_parts.cc":
        ("tests/cluster/test_52_splits.py", "an export that has lost one half"),
    "server/node/replica/write/leader_clock.cc":
        ("tests/sim/scenarios/scenario_clock_test.cc", "restarts under wrong clocks"),
    "server/node/replica/write/watch_clock.cc":
        ("tests/sim/scenarios/scenario_watch_test.cc", "watches across leaders and clock steps"),
    # One suite runs against every kind of disk, so that files and memory keep the same contract.
    "tests/support/mem_log.cc": ("tests/store/log_test.cc", "conformance suite of Log"),
    "tests/support/mem_engine.cc": ("tests/store/engine_test.cc", "conformance suite of Engine"),
    "tests/support/mem_table.cc": ("tests/store/engine_test.cc", "conformance suite of Engine"),
    "tests/support/mem_snapshot.cc": ("tests/store/engine_test.cc", "conformance suite of Engine"),
    "kv/engine/failed_view.cc": ("tests/store/row_buffer_test.cc", "reads after a failed write"),
    "kv/engine/rocksdb/nonblocking_files.cc":
        ("tests/store/rocks_view_test.cc", "non-blocking reads of a database"),
    "kv/engine/rocksdb/replica_files.cc":
        ("tests/store/rocks_engine_test.cc", "descriptors of an idle replica"),
    "kv/fs/file_limit.cc": ("tests/store/rocks_engine_test.cc", "the disk's default share"),
    "rebalance/placement/placement_format.cc":
        ("tests/node/control/format_level_test.cc", "upgrades of whole nodes"),
    "server/node/control/state/format_keeper.cc":
        ("tests/node/control/format_level_test.cc", "upgrades of whole nodes"),
    "server/node/placement/format_upgrader.cc":
        ("tests/node/control/format_level_test.cc", "upgrades of whole nodes"),
    "server/node/control/reporting/replica_survey.cc":
        ("tests/sim/scenarios/scenario_test.cc", "reports and maps"),
    "kv/engine/rocksdb/rocks_checksum.cc": ("tests/store/file_disk_test.cc", "each damaged byte"),
    "kv/engine/rocksdb/rocks_files.cc": ("tests/store/rocks_engine_test.cc", "too many open files"),
    "kv/engine/rocksdb/rocks_reader.cc": ("tests/backup/backup_test.cc", "rows of a backup"),
    "kv/engine/rocksdb/rocks_status.cc":
        ("tests/store/engine_test.cc", "conformance suite of Engine"),
    "kv/engine/rocksdb/rocks_shared.cc":
        ("tests/store/engine_test.cc", "conformance suite of Engine"),
    "kv/engine/rocksdb/rocks_snapshot.cc":
        ("tests/store/engine_test.cc", "conformance suite of Engine"),
    "kv/fs/staged_file.cc": ("tests/store/disk_test.cc", "conformance suite of Disk"),
    # Parts of the file disk and of the file log are tested through them, with injected failures.
    "kv/engine/rocksdb/file_disk_facts.cc": ("tests/store/file_disk_test.cc", "part of the disk"),
    "kv/engine/rocksdb/file_disk_identity.cc":
        ("tests/store/file_disk_test.cc", "part of the disk"),
    "kv/engine/rocksdb/file_disk_rows.cc": ("tests/store/file_disk_test.cc", "part of the disk"),
    "kv/engine/rocksdb/file_disk_staging.cc":
        ("tests/store/file_disk_power_test.cc", "part of the disk"),
    "kv/fs/reserved_files.cc": ("tests/store/file_reserve_test.cc", "what draws on the reserve"),
    "server/node/worker/space_gate.cc":
        ("tests/sim/scenarios/scenario_full_disk_test.cc", "full disks of whole nodes"),
    "kv/fs/files.cc": ("tests/store/file_disk_test.cc", "what the disk stands on"),
    "kv/fs/posix_file.cc": ("tests/store/shard_log_test.cc", "what the log stands on"),
    "kv/wal/log_appender.cc": ("tests/store/shard_log_test.cc", "part of the log"),
    "kv/wal/log_segments.cc": ("tests/store/shard_log_test.cc", "part of the log"),
    "kv/wal/log_recycling.cc": ("tests/store/shard_log_test.cc", "part of the log"),
    "kv/state/kv_apply.cc": ("tests/store/state_machine_test.cc", "the machine's commands"),
    # The core is tested by its rules: a rule's test crosses several handlers.
    "consensus/ballot.cc": ("tests/consensus/acceptor_test.cc", "names of ballots in traces"),
    "consensus/core.cc": ("tests/consensus/seal_test.cc", "what an event makes possible next"),
    "consensus/decree.cc": ("tests/consensus/recovery_test.cc", "equality of proposed values"),
    "consensus/durability.cc": ("tests/consensus/acceptor_test.cc", "P7: what waits for a record"),
    "consensus/facts.cc": ("tests/consensus/reads_test.cc", "getters that every test asks"),
    "consensus/peers.cc": ("tests/consensus/election_test.cc", "check-quorum, resending"),
    "consensus/proposer.cc": ("tests/consensus/recovery_test.cc", "P4: proposals and votes"),
    "consensus/replica.cc": ("tests/consensus/hostile_test.cc", "dispatch of events; copies"),
    "consensus/slot_log.cc": ("tests/consensus/learner_test.cc", "slots as all handlers see them"),
    "consensus/transfer.cc": ("tests/consensus/election_test.cc", "TransferTest stands there"),
    # The parts of the routing layer are tested through a Router.
    "kv/routing/bulk_queue.cc": ("tests/api/bulk_pacer_test.cc", "a client's bulk writes"),
    "kv/routing/composite_operation.cc": ("tests/api/caller_scans_test.cc", "cancelled parts"),
    "kv/routing/keyed_batch.cc": ("tests/api/idempotency_test.cc", "claims"),
    "kv/routing/range_delete.cc": ("tests/api/caller_deletes_test.cc", "deletes by prefix"),
    "kv/routing/range_scan.cc": ("tests/api/caller_scans_test.cc", "scans and counts"),
    "kv/routing/session_pool.cc": ("tests/api/caller_sessions_test.cc", "lost and blocked ones"),
    "kv/routing/watch/item_pool.cc": ("tests/api/key_watch_test.cc", "ItemPoolTest"),
    **{f"kv/routing/{name}.cc": ("tests/api/caller_test.cc", "hints, maps, other replicas")
       for name in ("router", "routing_table", "shard_request")},
    **{f"{name}.cc": ("tests/sim/scenarios/scenario_watch_test.cc", "both ends of subscriptions")
       for name in ("kv/routing/watch/history_reader", "kv/routing/watch/node_subscription",
                    "kv/routing/watch/shard_feeds", "kv/routing/watch/watch_hub",
                    "server/node/worker/subscription_service")},
    "rebalance/placement/display_templates.cc":
        ("tests/rebalance/display_text_test.cc", "the translation table"),
    "rebalance/planner/layout.cc":
        ("tests/rebalance/planner_test.cc", "the planner's view of things"),
    "rebalance/move/move.cc":
        ("tests/rebalance/move_stages_test.cc", "a test a stage and error edge"),
    "rebalance/placement/placement.cc":
        ("tests/rebalance/placement_rows_test.cc", "apply, rows, audit log"),
    "rebalance/planner/planner_moves.cc":
        ("tests/rebalance/goals_test.cc", "moves and swaps for each goal"),
    "rebalance/planner/move_rules.cc":
        ("tests/rebalance/planner_rejects_test.cc", "each rule explains itself"),
    "rebalance/move/move_tracker.cc":
        ("tests/node/placement/move_driver_test.cc", "stalls and progress of whole moves"),
    "server/node/admin/admin_alarms.cc":
        ("tests/sim/scenarios/scenario_placement_test.cc", "alarms of whole nodes"),
    "server/node/admin/stop_check.cc":
        ("tests/sim/scenarios/scenario_placement_test.cc", "it waits for real reports"),
    "rebalance/monitor/health_tracker.cc":
        ("tests/rebalance/cluster_monitor_test.cc", "part of the view"),
    "rebalance/monitor/quorum.cc":
        ("tests/rebalance/cluster_monitor_test.cc", "part of the view"),
    "rebalance/monitor/shard_estimates.cc":
        ("tests/rebalance/cluster_monitor_test.cc", "part of the view"),
    "rebalance/tools/cluster_model.cc":
        ("tests/rebalance/generated_cluster_test.cc", "part of a trial"),
    "rebalance/tools/layout_checker.cc":
        ("tests/rebalance/generated_cluster_test.cc", "part of a trial"),
    "rebalance/planner/planner_repair.cc":
        ("tests/rebalance/planner_test.cc", "fill-up, repair, drain"),
    "server/node/admin/admin_changes.cc":
        ("tests/node/admin/admin_service_test.cc", "requests that change"),
    "server/node/admin/admin_compact.cc":
        ("tests/node/admin/cluster_compaction_test.cc", "the routes of a compaction"),
    "server/node/admin/admin_json.cc":
        ("tests/node/admin/admin_service_test.cc", "fields of the answers"),
    "server/node/admin/admin_plans.cc":
        ("tests/node/admin/admin_service_test.cc", "plans shown and run"),
    "server/node/admin/admin_settings.cc":
        ("tests/node/admin/admin_service_test.cc", "settings, problems"),
    "server/node/placement/shard_check.cc":
        ("tests/node/admin/admin_service_test.cc", "CheckCompares..."),
    # A shard's host is tested through its front; a snapshot's two ends through each other.
    "server/node/replica/membership/member_change.cc":
        ("tests/node/replica/shard_host_test.cc", "ReplacementTest"),
    "server/node/replica/storage/applier.cc":
        ("tests/node/replica/shard_host_apply_test.cc", "FollowerApplyTest"),
    "server/node/replica/storage/digest_runner.cc":
        ("tests/node/replica/shard_host_test.cc", "ReplacementTest compares digests"),
    "server/node/replica/storage/log_truncator.cc":
        ("tests/node/replica/shard_host_log_test.cc", "ShardHostLogTest"),
    "server/node/replica/membership/membership_changer.cc":
        ("tests/node/replica/shard_host_test.cc", "ReplacementTest"),
    "server/node/replica/context/tombstone_tracker.cc":
        ("tests/node/replica/read_executor_test.cc", "ColdRowsTest"),
    "server/node/replica/read/read_queue.cc":
        ("tests/node/replica/shard_host_reads_test.cc", "ManyReadsTest"),
    "server/node/replica/context/replica_context.cc":
        ("tests/node/replica/shard_host_test.cc", "refusals, closed hosts"),
    "server/node/replica/read/watch_service.cc":
        ("tests/node/replica/shard_host_watch_test.cc", "WatchTest"),
    "server/node/snapshot/snapshot_receiver.cc":
        ("tests/node/replica/shard_host_snapshots_test.cc", "ShardHostSnapshotsTest"),
    "server/node/snapshot/snapshot_sender.cc":
        ("tests/node/replica/shard_host_snapshots_test.cc", "FollowerSnapshotsTest"),
    "server/node/snapshot/snapshot_fetch.cc":
        ("tests/node/replica/shard_host_test.cc", "LearnerInstalls..."),
    # Start, join, restart, reports and placement are the work of whole nodes.
    "server/node/control/placement/cluster_search.cc":
        ("tests/node/control/boot_test.cc", "coming back"),
    "server/node/control/control_dispatcher.cc":
        ("tests/node/control/control_test.cc", "requests and failures of whole nodes"),
    "server/node/control/placement/placement_service.cc":
        ("tests/node/control/control_test.cc", "joins, reports and administration"),
    "server/node/control/replica_manager.cc":
        ("tests/node/control/control_test.cc", "replicas come and go"),
    "server/node/node_core.cc": ("tests/node/control/control_test.cc", "whole nodes"),
    "server/node/control/placement/relay.cc":
        ("tests/sim/scenarios/scenario_links_test.cc", "BrokenLinkTest"),
    "server/node/control/placement/placement_desk.cc":
        ("tests/node/control/control_test.cc", "the placement leader"),
    "server/node/control/reporting/reporter.cc":
        ("tests/sim/scenarios/scenario_test.cc", "reports and maps"),
    "server/node/worker/write_admission.cc":
        ("tests/sim/scenarios/scenario_test.cc", "whole nodes"),
    **{f"server/node/worker/{name}.cc": ("tests/sim/scenarios/scenario_test.cc", "whole nodes")
       for name in ("worker", "message_router", "request_dispatcher", "request_metrics")},
}
