// What all workers of a node share. Any thread.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "kv/base/client_activity.h"
#include "kv/engine/row_cache.h"
#include "kv/state/head_index.h"
#include "server/node/common/disk_health.h"
#include "server/node/common/move_gate.h"
#include "server/node/common/node_config.h"
#include "server/node/common/space_ledger.h"
#include "server/node/common/transport.h"
#include "server/node/context/local_shards.h"
#include "server/node/context/read_snapshot_table.h"

namespace decree::node {

// How much of their logs the shards hold in memory below rows that are durable already, for members
// that lag and for snapshots on their way: one budget for all of them (P10).
class KeptLog {
 public:
  // A shard that kept `before` bytes keeps `now`.
  void Change(std::size_t before, std::size_t now) { bytes_ += now - before; }  // wraps around
  std::size_t bytes() const { return bytes_; }

 private:
  std::atomic<std::size_t> bytes_{0};
};

// The sums over the CacheHolders of all shards.
struct CacheUsage {
  std::atomic<std::size_t> shards{0};  // that have a registration; they share the budget evenly
  std::atomic<std::size_t> registrations{0};
  std::atomic<std::size_t> bytes{0};
};

struct NodeResources {
  NodeConfig config;
  Transport* transport = nullptr;
  std::vector<store::Disk*> disks;

  // Written by the control plane.
  std::atomic<std::uint64_t> cluster_id{0};
  std::atomic<std::uint32_t> node_id{0};
  std::atomic<bool> has_peers{false};
  std::atomic<std::uint64_t> map_version{0};
  std::atomic<FormatLevel> format_level{kOldestLevel};  // what this node may write
  std::atomic<bool> follower_reads{false};  // as the placement leader says; false at a stop
  std::atomic<bool> read_only{false};       // during a shutdown (kv/api/restore.h)

  KeptLog kept_log;
  CacheUsage cache_usage;
  std::shared_ptr<store::RowCache> row_cache;      // may be null
  std::shared_ptr<store::HeadBudget> head_budget;  // likewise
  // Writes count on followers too, because they share the node's log and threads.
  std::shared_ptr<ClientActivity> clients = std::make_shared<ClientActivity>();
  ClientActivity non_bulk_clients;  // bulk work (kv/api/bulk.h) must not yield to itself
  std::map<const store::Disk*, MoveGate> move_gates;     // has all disks before any worker runs
  SpaceLedgers space_ledgers;                            // likewise
  std::map<const store::Disk*, DiskHealth> disk_health;  // likewise
  LocalShards local_shards;
  ReadSnapshotTable read_snapshots;

  ClusterId cluster() const { return ClusterId{cluster_id.load(std::memory_order_acquire)}; }
  NodeId node() const { return NodeId{node_id.load(std::memory_order_acquire)}; }
};

}  // namespace decree::node
