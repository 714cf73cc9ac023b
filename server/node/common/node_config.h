// The settings of a node, and which of its workers runs what.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "consensus/replica.h"
#include "kv/base/format_level.h"
#include "kv/base/log_sink.h"
#include "kv/base/token_entry.h"
#include "kv/state/history.h"
#include "kv/state/sessions.h"
#include "rebalance/monitor/worker_index.h"
#include "server/node/common/backup_state.h"
#include "server/node/common/host_watch.h"
#include "server/node/common/memory_budget.h"

namespace decree::node {

struct CpuLimit {
  double cores = 0;
  bool by_quota = false;  // otherwise by the affinity mask
};

struct NodeConfig {
  std::string name;  // empty: "node-<id>"
  std::string zone;
  std::string advertise_rpc;  // what others dial; empty for a node that never talks to others
  std::string advertise_http;
  std::string advertise_admin_http;  // empty: the same
  std::vector<std::string> join;  // addresses of other nodes; empty with empty data: a new cluster
  Duration join_timeout{0};       // after which a node that nobody takes in gives up; 0: never
  std::uint32_t bootstrap_expect = 0;
  std::uint32_t shards = 64;   // new cluster only; a power of two, or 0 for one that splits
  std::uint32_t replicas = 3;  // new cluster only
  // New cluster only: the highest level to start at.
  FormatLevel format_level = kNewestFormatLevel;
  // What this node supports. Tests lower it to act as the previous release.
  FormatLevel newest_format_level = kNewestFormatLevel;
  bool auto_finalize = true;
  Duration finalize_after = 10min;  // for which every member must have supported the newest level
  consensus::Options consensus;
  Duration report_every = 500ms;
  // How often the placement leader compares the replicas of all shards; 0: never.
  Duration compare_every = std::chrono::hours(24);
  Duration suspect_after = 3s;  // no report for this long: not up
  std::uint64_t flush_bytes = std::uint64_t{4}
                              << 20;  // unflushed rows of a small shard that ask for a flush
  // Batches of a shard on their way at once. Two keep the disk busy while the network works; a few
  // more hide jitter; many would make batches small.
  std::size_t max_open_batches = 4;
  store::SessionLimits sessions;  // the same on every node of a cluster
  store::HistoryLimits history;   // so, too
  // A directory that was asked for and does not open; `disks` has the others. Only a node that
  // served before starts without it.
  std::optional<Error> lost_disk;
  // What all shards together keep in memory of their logs below durable rows, for members that lag
  // (half of it) and for snapshots on their way (P10).
  std::uint64_t kept_log_bytes = MemoryBudget().retained_log_bytes;
  // Beyond that, a replica keeps the log for snapshots on disk: this much, or more if it is large.
  std::uint64_t log_archive_bytes = std::uint64_t{1} << 30;
  // A move never slows a shard's writers below this many bytes per second.
  std::uint64_t min_write_limit = std::uint64_t{1} << 20;
  MemoryBudget memory;
  // How far behind its leader a replica is caught up (Seal, step 5), and how long a
  // target rests that was told to and hears nothing more; the driver repeats it twice a second.
  std::uint64_t catch_up_gap = 128;
  Duration fetch_hold = 10s;
  // Rows of at most so many bytes go with the answer that names their files.
  std::uint64_t inline_snapshot_bytes = std::uint64_t{2} << 20;
  // A leader has its followers serve snapshots, where one is fit.
  bool snapshots_from_followers = true;
  LogSink log;
  Duration slow_request = 1s;  // what takes longer is logged, with its steps; 0: nothing is
  bool verify_heads = false;   // check cached heads and rows, for the simulator
  HostWatch* watch = nullptr;  // outlives the node
  // Answers /v1/admin/nodes/{id}:inspect for this node, in JSON, on worker 0. Unset: 404.
  std::function<void(const std::function<void(std::string)>&)> tell_of_itself;
  std::function<void(const std::string&)> on_disks_lost;  // the last disk failed: end with an error
  // This node was removed from its cluster, before it started or since: end. Unset: it goes on, and
  // nothing is asked of it.
  std::function<void(const std::string&, bool before_start)> on_removed;
  // The tokens of the cluster, once this node knows who it is and whenever they change: worker 0.
  std::function<void(const std::vector<TokenEntry>&)> on_tokens;
  // The name of the token that owns a read snapshot, or empty. Any thread; may be unset.
  std::function<std::string(std::uint64_t owner)> snapshot_owner_name;
  std::function<std::int64_t()> certificate_ends;  // NodeDoor::CertificateEnds; may be unset
  std::function<CpuLimit()> cpu_limit;             // reads files; may be unset
  bool guarded = false;     // its doors ask who comes; told to those who change tokens
  bool all_shards = false;  // the planner gives this node a voter of every shard
  BackupConfig backup = {};
  bool ephemeral = false;  // its disks do not outlive it
};

// The first worker, because a node may have only one.
using rebalance::kControlWorker;
using rebalance::WorkerIndexOf;

}  // namespace decree::node
