// What each node tells the placement leader about itself and its replicas.
#pragma once

#include <cstdint>
#include <map>
#include <numeric>
#include <optional>
#include <string>
#include <vector>

#include "kv/base/time.h"
#include "rebalance/monitor/limit_usage.h"
#include "rebalance/placement/placement.h"

namespace decree::rebalance {

struct SplitReport {
  Depth depth = 0;  // 0: the shard has never split, or this is a twin that awaits its Split
  bool sweeping = false;
  bool hot_tag = false;  // as a leader has sampled its requests
  bool operator==(const SplitReport&) const = default;
  DECREE_FIELDS(depth, sweeping, hot_tag)
};

struct StorageReport {
  std::optional<Depth> compacted_depth;  // as in KvMachine
  std::uint64_t answer_bytes = 0;
  bool operator==(const StorageReport&) const = default;
  DECREE_FIELDS(compacted_depth, answer_bytes)
};

// The size, speed and state of a replica.
struct ReplicaVitals {
  std::uint64_t file_bytes = 0;
  std::uint64_t unflushed_bytes = 0;  // not compressed yet
  bool unconfirmed = false;           // it has heard of no leader since its node started
  Errc fetch_error = Errc::kOk;       // why it keeps failing to get the snapshot that it needs
  double writes_per_s = 0;            // that it applies
  double local_reads_per_s = 0;       // of its operations: those that stay whichever replica leads
  double direct_reads_per_s = 0;      // and those that cost its worker nothing
  bool operator==(const ReplicaVitals&) const = default;
  DECREE_FIELDS(file_bytes, unflushed_bytes, unconfirmed, fetch_error, writes_per_s,
                local_reads_per_s, direct_reads_per_s)
};

struct DiskVitals {
  std::uint64_t max_replicas = 0;  // that the limit of open files allows; 0: any number
  // Free, but set aside for compactions. It counts towards the high mark, or else a small disk
  // would be full before it reached the mark.
  std::uint64_t reserved_bytes = 0;
  bool operator==(const DiskVitals&) const = default;
  DECREE_FIELDS(max_replicas, reserved_bytes)
};

struct NodeVitals {
  // Typical recent values, of the slowest disk. A kind without recent samples is absent.
  std::map<LatencyKind, std::uint64_t> latencies_us;
  // For each worker, how much of the time it ran or waited for a CPU. Empty: unknown.
  std::vector<std::uint32_t> busy_percents;
  std::map<Incarnation, DiskVitals> disks;

  std::optional<double> load() const {
    if (busy_percents.empty()) return std::nullopt;
    return std::accumulate(busy_percents.begin(), busy_percents.end(), 0.0) / 100 /
           static_cast<double>(busy_percents.size());
  }
  bool operator==(const NodeVitals&) const = default;
  DECREE_FIELDS(latencies_us, busy_percents, disks)
};

// Sent every report_every to the placement leader.
struct ReplicaReport {
  ReplicaKey key;
  Incarnation disk;
  bool leader = false;
  bool voter = false;
  bool behind = false;  // it waits for a snapshot
  Epoch epoch;
  Slot applied;
  std::uint64_t keys = 0;
  std::uint64_t bytes = 0;
  double ops_per_s = 0;
  SplitReport split = {};               // travels in WireReport
  StorageReport storage = {};           // travels in StorageSection
  LimitPercents limits = {};            // stays on its node
  RememberedResponses remembered = {};  // likewise
  std::optional<ReplicaVitals> vitals;  // travels in VitalsSection
  bool stuck() const { return vitals && vitals->fetch_error != Errc::kOk; }
  bool operator==(const ReplicaReport&) const = default;
  DECREE_FIELDS(key, disk, leader, voter, behind, epoch, applied, keys, bytes, ops_per_s)
};
struct DiskReport {
  Incarnation incarnation;
  std::uint64_t capacity_bytes = 0;
  std::uint64_t used_bytes = 0;
  bool failed = false;
  // A node reports a disk that takes no more data as completely used.
  bool full() const { return capacity_bytes != 0 && used_bytes >= capacity_bytes; }
  DECREE_FIELDS(incarnation, capacity_bytes, used_bytes, failed)
};
struct PeerRoundTrip {
  NodeId peer;
  std::uint64_t round_trip_us = 0;
  DECREE_FIELDS(peer, round_trip_us)
};
struct SlowDisk {
  Incarnation disk;
  std::uint64_t sync_ms = 0;
  DECREE_FIELDS(disk, sync_ms)
};
struct NodeLatencies {
  std::vector<PeerRoundTrip> peers;
  std::vector<SlowDisk> slow_disks;
  DECREE_FIELDS(peers, slow_disks)
};
struct NodeSplitReport {
  std::uint32_t workers = 0;
  std::string old_client;  // unused, but part of protocol 7
  bool operator==(const NodeSplitReport&) const = default;
  DECREE_FIELDS(workers, old_client)
};

struct StalledDisk {
  Incarnation disk;
  LatencyKind kind = LatencyKind::kSync;  // of the operation that does not finish
  std::uint64_t ms = 0;
  bool operator==(const StalledDisk&) const = default;
  DECREE_FIELDS(disk, kind, ms)
};

struct DamagedReplica {
  ReplicaKey key;
  Incarnation disk;
  Errc stuck_on = Errc::kOk;  // the repair keeps failing, so it should be rebuilt elsewhere
  bool operator==(const DamagedReplica&) const = default;
  DECREE_FIELDS(key, disk, stuck_on)
};

// It lists only what is not well, so that it stays small.
struct HealthReport {
  std::vector<NodeId> unreachable;  // peers, by a direct call
  std::vector<NodeId> late;         // peers whose answers are often delayed
  std::vector<StalledDisk> stalled_disks;
  std::vector<DamagedReplica> damaged;  // in key order
  std::uint64_t disk_reads_per_s = 0;   // at which the latency of reads was measured
  bool stopping = false;                // this is the last report before a clean stop
  bool operator==(const HealthReport&) const = default;
  DECREE_FIELDS(unreachable, late, stalled_disks, damaged, disk_reads_per_s, stopping)
};

// What a node's options and its machine say about its place.
struct NodeProfile {
  bool all_shards = false;       // it wants a voter of every shard
  std::uint32_t millicores = 0;  // that it can use; 0: unknown
  bool has_cpu_quota = false;    // which sets `millicores`
  bool operator==(const NodeProfile&) const = default;
  DECREE_FIELDS(all_shards, millicores, has_cpu_quota)
};

// Something on a node will fail unless an operator acts. It becomes an alarm. From format level 7.
struct NodeWarning {
  std::string kind;
  std::string limit;  // the name of the limit, if it is about one
  std::string reason;
  bool operator==(const NodeWarning&) const = default;
  DECREE_FIELDS(kind, limit, reason)
};

// From format level 7.
struct BackupReport {
  bool scheduled = false;  // the node has a location, and makes backups if it leads
  bool awaits_restore = false;
  bool operator==(const BackupReport&) const = default;
  DECREE_FIELDS(scheduled, awaits_restore)
};

struct NodeReport {
  NodeRecord node;
  std::vector<DiskReport> disks;
  std::vector<ReplicaReport> replicas;
  std::uint64_t map_version = 0;           // what this node has
  double move_share = 1;                   // unused, but part of protocol 7
  std::string admin_http;                  // host:port of its administration, if that has its own
  TokensVersion tokens;                    // what this node has
  bool guarded = false;                    // its doors ask who comes
  NodeLatencies latencies;                 // travel in WireReport
  NodeSplitReport split = {};              // likewise
  std::vector<LimitUsage> limits;          // for each of kShardLimits; travel in StorageSection
  NodeVitals vitals = {};                  // travels in VitalsSection
  HealthReport health = {};                // travels in HealthSection
  NodeProfile profile = {};                // likewise
  std::vector<NodeWarning> warnings = {};  // NOLINT(*-redundant-member-init): in WarningSection
  BackupReport backup = {};                // likewise
  bool ephemeral = false;                  // likewise, from format level 8 on
  DECREE_FIELDS(node, disks, replicas, map_version, move_share, admin_http, tokens, guarded)
};

struct ReceivedReport {
  NodeReport report;
  Instant at;
};

}  // namespace decree::rebalance
