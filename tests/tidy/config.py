"""What the tidy test enforces: layers, edges, allowed places, every exception with its reason."""

# A layer is a name and the paths that belong to it (glob patterns, the first match wins).
LAYERS = [
    ("public", ["kv/include/decree/*", "server/include/decree/node_options.h"]),
    ("base", ["kv/base/*", "kv/text/*"]),
    ("upgrade", ["kv/upgrade/*"]),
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
    ("net", ["server/net/*"]),
    ("node_public", ["server/include/decree/*"]),
    ("client_public", ["client/include/decree/*"]),
    ("cli", ["client/cli/*", "bench/cluster/*", "bench/demo/*"]),
    ("objects", ["client/backup/objects/*"]),
    ("backup_directory", ["client/backup/directory/*"]),
    ("backup", ["client/backup/*"]),
    ("bulk", ["client/bulk/*"]),
    ("examples", ["client/examples/*"]),
    ("client", ["client/*"]),
    ("main", ["server/*"]),
    ("bench", ["bench/*"]),
    # They control RocksDB's compactions, read its counters, or stand in for its environment.
    ("rocks_test", ["tests/store/rocks_*", "tests/sim/storage/rocks_*"]),
    ("tests", ["tests/*"]),
]

_NODE = {"public", "base", "upgrade", "api", "txn", "consensus", "store", "rebalance", "node",
         "json"}

# Who may include whom. A layer may always include itself. "*": everything.
EDGES = {
    "public": set(),
    "base": {"public"},
    "upgrade": {"public", "base"},
    "api": {"public", "base", "upgrade"},
    "json": {"public", "base", "api"},
    "trust": {"public", "base"},
    "dial": {"public", "base", "trust"},
    "consensus": {"public", "base"},
    "txn": {"public", "base", "api"},
    "store": {"public", "base", "upgrade", "api", "txn", "consensus"},
    "rocks": {"public", "base", "upgrade", "api", "txn", "consensus", "store"},
    "rebalance": {"public", "base", "upgrade", "api", "consensus"},
    "rebalance_main": {"public", "base", "api", "consensus", "rebalance"},
    "node": _NODE,
    "net": _NODE | {"trust", "dial", "objects"},
    "client_public": {"public"},
    "client": {"public", "base", "api", "trust", "dial", "client_public"},
    "node_public": {"public", "client_public"},
    "objects": {"public", "base", "trust", "dial", "store"},
    "bulk": {"public", "base", "api", "json", "client", "client_public"},
    "backup_directory": {"public", "base", "upgrade", "api", "store", "rocks", "client_public"},
    "backup": {"public", "base", "api", "trust", "objects", "bulk", "client", "client_public",
               "backup_directory", "json"},
    "main": _NODE | {"rocks", "net", "objects", "bulk", "backup", "client", "client_public",
                     "node_public"},
    "cli": {"public", "base", "api", "json", "trust", "client", "client_public", "node_public",
            "objects", "bulk", "backup"},
    "examples": {"public", "client_public", "node_public"},
    "bench": {"*"},
    "rocks_test": {"*"},
    "tests": {"*"},
}

# The folders of server/node, lowest first. A file includes only its own folder and earlier ones.
NODE_FOLDERS = [f"server/node/{name}".rstrip("/") for name in (
    "common", "clock", "health", "context", "compaction", "transfer", "group", "write", "split",
    "txn", "read", "cache", "watch", "read_snapshot", "backup", "repair", "worker", "placement",
    "control/state", "upgrade", "admin", "control/startup", "control/recovery", "control/placement",
    "control/reporting", "control", "")]
# The same for client/backup.
BACKUP_FOLDERS = [f"client/backup/{name}" for name in (
    "objects", "directory", "copy", "location", "restore", "schedule")]
# Of modules in server/node that include each other. A module is a source with its header.
MAX_NODE_CYCLE = 3
# (folder, pattern, reason): what the code of a folder must not name.
NODE_FORBIDDEN_NAMES = [
    ("server/node/group/", r"\bKvMachine\b", "the Paxos host runs any state machine"),
    ("server/node/", r"_cast<[^>]*Machine\b", "a service gets its machine with its type"),
]

# The layers that may read clocks, start threads, take locks and draw real randomness.
EDGE_LAYERS = {"net", "client", "client_public", "cli", "examples", "rocks", "main", "bench",
               "rocks_test", "tests", "dial", "objects", "bulk", "backup", "backup_directory"}
# The log writers, their files, the threads of the engine, and the rows that
# threads of an embedding program read belong to the edge.
EDGE_FILES = ["kv/base/host_process*", "kv/base/newest_value*", "kv/base/process_exit*",
              "kv/base/per_thread*", "kv/routing/cache/cache_table*",
              "kv/wal/shard_log*", "kv/wal/log_*", "kv/fs/file_*", "kv/fs/posix_*",
              "kv/fs/background_pool*", "kv/fs/io_scheduler*", "kv/engine/table_queue*",
              "kv/engine/row_cut*", "kv/engine/held_view*",
              "server/node/context/read_snapshot_table*",
              "kv/fs/pending_operations*"]

# System headers and the layers that may include them (pattern of the header -> layers).
SYSTEM_INCLUDES = [
    (r"rocksdb/.*", {"rocks", "bench", "rocks_test"}),
    (r"boost/(asio|beast).*",
     {"trust", "dial", "net", "objects", "client", "client_public", "cli", "examples", "tests",
      "bench"}),
    (r"openssl/.*", {"base", "trust", "tests"}),
    (r"boost/url.*", {"base"}),
    (r"boost/json.*",
     {"json", "node", "net", "client", "bulk", "backup", "backup_directory", "cli", "main",
      "objects", "rebalance_main", "tests", "bench"}),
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
# The product uses callbacks and state machines instead.
COROUTINES = r"\bco_(await|return|yield)\b"

# Tests that cannot fail, do not run, or wait on a wall clock.
TEST_ANTIPATTERNS = [
    ("does not run", r"\bDISABLED_\w+|\bGTEST_SKIP\b"),
    ("cannot fail", r"\b(EXPECT|ASSERT)_TRUE\(\s*true\s*\)|\bSUCCEED\(\)"),
    ("waits on a wall clock", r"\b(sleep_for|sleep_until|usleep|nanosleep)\b"),
]

# (path pattern, rule, reason): the only exceptions.
EXCEPTIONS = [
    ("client/examples/from_rocksdb.cc", "system-includes", "it reads the user's RocksDB database"),
    ("tests/install/linking/*", "system-includes", "they link the system's RocksDB beside Decree"),
    ("bench/cluster/cpu_groups.cc", "include-edges", "it finds its cgroup as a node does"),
    ("tests/cluster/faults.cc", "honest-tests",
     "it is the slow disk of the chaos run, and no test waits in it"),
    ("tests/client/pause_free_clock.cc", "honest-tests", "it is a clock, and no test waits in it"),
    ("tests/cluster/slow_reads.cc", "honest-tests", "it is a slow disk, and no test waits in it"),
    ("tests/cluster/mock_host.cc", "honest-tests", "it is a slow name server, not a test"),
    ("server/net/data_directories.cc", "include-edges",
     "net::Server is the assembly of a node, for decreed and decree::Node: this opens its disks"),
    ("server/net/offline_salvage.cc", "include-edges", "it opens the disks of a stopped node"),
    ("server/embedded/open_stores.cc", "program-calls",
     "it only completes an exit that the program has begun, and that would hang in RocksDB"),
    ("kv/base/mark.cc", "edge-calls",
     "marks register themselves from any thread, once each; nothing in the core waits on the lock"),
    ("tests/sim/env/libc_ban*", "honest-tests",
     "the ban itself names the functions that nobody may call, and its test calls each"),
    ("client/include/decree/client_backend.h", "public-calls",
     "it is installed only because the embedded node, in another library, implements it"),
]

# The manual need not name these. Range-based loops, structured bindings and Boost.System call them.
IMPLICIT_CALLS = {"begin", "end", "get", "make_error_code", "make_error_condition",
                  "throw_exception_from_error"}

MAX_FUNCTION_LINES = 70
MAX_FILE_LINES = 600
MAX_LINE_COLUMNS = 100
