// What a node counts of itself, for /metrics: as of its last report, half a second old at most.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "kv/base/histogram.h"
#include "kv/base/ids.h"
#include "kv/engine/row_cache.h"
#include "kv/fs/disk_counts.h"
#include "rebalance/monitor/limit_usage.h"
#include "server/node/common/backup_state.h"

namespace decree::node {

using rebalance::kShardLimits;
using rebalance::LimitPercents;
using rebalance::LimitUsage;
using rebalance::RememberedResponses;
using rebalance::ShardLimit;

// How long the requests and the steps of a worker's shards take.
struct HostTimes {
  // From arrival to answer, of those that succeeded; of a part of them, if there are many.
  Histogram reads;
  Histogram writes;
  Histogram commits;        // from the proposal of a batch until it is chosen
  Histogram applies;        // of what was chosen, to the rows
  Histogram worker_delays;  // how late a timer ran, sampled while requests arrive
  // All that arrived.
  std::uint64_t reads_asked = 0;
  std::uint64_t writes_asked = 0;
  std::uint64_t elections_won = 0;
  std::uint64_t transactions = 0;  // batches across shards that were coordinated here
  std::uint64_t transaction_retries = 0;
  std::uint64_t lock_waits = 0;
  std::uint64_t swept_keys = 0;
  std::uint64_t archived_log_bytes = 0;
  std::uint64_t repeated_snapshots = 0;
  std::uint64_t repaired_replicas = 0;
  std::uint64_t forwarded = 0;       // calls to other nodes, for the clients of this one
  std::uint64_t follower_reads = 0;  // linearizable ones, answered by a follower
  std::uint64_t writes_delayed_by_holders = 0;
  std::uint64_t cache_revocations = 0;
  std::uint64_t cache_waits = 0;  // of writes, for a revocation

  void Merge(const HostTimes& others) {
    reads.Merge(others.reads);
    writes.Merge(others.writes);
    commits.Merge(others.commits);
    applies.Merge(others.applies);
    worker_delays.Merge(others.worker_delays);
    reads_asked += others.reads_asked;
    writes_asked += others.writes_asked;
    elections_won += others.elections_won;
    transactions += others.transactions;
    transaction_retries += others.transaction_retries;
    lock_waits += others.lock_waits;
    swept_keys += others.swept_keys;
    archived_log_bytes += others.archived_log_bytes;
    repeated_snapshots += others.repeated_snapshots;
    repaired_replicas += others.repaired_replicas;
    forwarded += others.forwarded;
    follower_reads += others.follower_reads;
    writes_delayed_by_holders += others.writes_delayed_by_holders;
    cache_revocations += others.cache_revocations;
    cache_waits += others.cache_waits;
  }
};

struct DiskFigures {
  std::string path;
  std::uint64_t capacity_bytes = 0;
  std::uint64_t used_bytes = 0;
  std::uint64_t moved_bytes = 0;  // rows of moves and comparisons, both ways, since the start
  bool failed = false;
  store::DiskCounts counts;
  bool full = false;
  std::uint64_t reserved_bytes = 0;  // as in DiskSpace
};

struct PeerFigures {  // of the links to another node
  NodeId node;
  bool up = false;                 // the one for consensus
  std::uint64_t sent_bytes = 0;    // since the start
  std::uint64_t queued_bytes = 0;  // that wait for the network
  std::uint64_t losses = 0;        // of a link that was up
  Duration round_trip{};           // as the kernel smooths it; 0: not known
  std::uint64_t protocol = 0;      // what they speak (kv/api/hello.h); 0: there was none yet
};

// The cluster as its placement leader sees it.
struct ClusterCounts {
  std::size_t nodes_up = 0;
  std::size_t nodes_total = 0;  // without those that were removed
  std::size_t shards_healthy = 0;
  std::size_t shards_unavailable = 0;  // their usable voters are no majority
  std::size_t shards_under_replicated = 0;
  std::size_t shards_leaderless = 0;
  std::size_t shards_sweeping = 0;
  std::size_t shards_compacting = 0;
  std::size_t shards_missing_copies = 0;  // those without a vote counted, too
  std::size_t shards_diverged = 0;        // their replicas differed at the last comparison
  std::size_t shards_zone_majority = 0;   // see AvoidableZoneMajorities
  std::size_t replicas_stale = 0;         // on disks that were restored from old snapshots
  std::size_t nodes_unhealthy = 0;        // slow or unsteady
  int failures_tolerated = 0;             // the least margin of any group; -1: one cannot write
  std::size_t shards_all_shards_majority = 0;  // see AvoidableAllShardsMajorities
};

struct MoveCounts {
  std::uint64_t done = 0;
  std::uint64_t rolled_back = 0;
  std::uint64_t splits_done = 0;  // of those
  std::uint64_t splits_rolled_back = 0;
  Histogram durations;  // from the decision to the end, whichever it was
  Histogram pauses;     // how long writes waited for a switch
};

// A node's limits on read snapshots, as metrics and alarms name them.
inline constexpr std::array kSnapshotLimits = {"count", "count_per_token", "memory",
                                               "memory_per_token"};
using SnapshotLimitPercents = std::array<std::uint64_t, kSnapshotLimits.size()>;

struct ReadSnapshotFigures {
  std::uint64_t snapshots = 0;
  Duration oldest_age{};
  std::uint64_t pinned_bytes = 0;
  std::uint64_t pauses = 0;
  Duration paused{};
  SnapshotLimitPercents limits = {};
};

struct NodeFigures {
  std::uint64_t replicas = 0;
  std::uint64_t leaders = 0;
  std::uint64_t behind = 0;  // wait for a snapshot
  std::uint64_t bytes = 0;   // of keys and values, in all replicas
  std::vector<DiskFigures> disks;
  std::vector<PeerFigures> peers;
  std::vector<LimitUsage> limits;  // for each of kShardLimits
  RememberedResponses remembered;
  HostTimes times;
  MoveCounts ended_moves;  // while this node led the placement group
  double move_share = 1;   // the lowest background share of a disk, at most 1
  // Only the placement leader knows.
  struct Placement {
    ClusterCounts cluster;
    std::uint64_t moves = 0;   // under way
    std::uint64_t alarms = 0;  // of `decree status`
    Histogram plans;           // how long this node's planner took
    std::uint64_t comparisons = 0;
    std::uint64_t throttling_moves = 0;
  };
  std::optional<Placement> placement;
  std::uint64_t memory_budget_bytes = 0;
  store::RowCache::Counts row_cache;
  ReadSnapshotFigures read_snapshots;
  std::uint64_t direct_reads = 0;  // that ran on the threads of an embedding program
  std::int64_t clock_skew_ms = 0;  // of this node's wall clock from the majority's
  BackupStatus backup;
  std::uint64_t cache_holders = 0;  // registrations of caching clients
  std::uint64_t cache_holder_bytes = 0;
};

}  // namespace decree::node
