// What is true of the cluster now, as far as the placement leader knows.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "kv/base/time.h"
#include "rebalance/placement/placement.h"

namespace decree::rebalance {

// Load of one shard as reported, the mean over its replicas.
struct ShardLoad {
  std::uint64_t bytes = 0;
  double ops_per_s = 0;
  NodeId leader;
  std::optional<double> lasting_ops_per_s;  // over the last half minute; none: as now
  bool sweeping = false;           // `bytes` may include keys that a split gave to another shard
  bool hot_tag = false;            // most of its requests are for keys with one hash
  Depth uncompacted_splits = 0;    // of how many splits some replica still stores the other half
  std::uint64_t answer_bytes = 0;  // of idempotency keys, which both halves of a split keep
};

struct ClusterView {
  const PlacementState* state = nullptr;
  std::map<ShardId, ShardLoad> loads;              // missing: unknown, counted as empty
  std::map<NodeId, bool> alive;                    // fresh report within the liveness window
  std::map<NodeId, bool> dead_for_good;            // past dead_node_delay_s: replace its replicas
  std::set<Incarnation> awaited_disks;             // missing for less than that: they may come back
  std::set<NodeId> maintained;                     // keep their copies, lead nothing, take nothing
  std::set<std::pair<ShardId, ReplicaId>> behind;  // voters that wait for a snapshot: no leaders
  std::set<ShardId> placed_leaders;                // an operator chose who leads: left alone
  bool load_lasts = true;  // false: it was even a moment ago; no copy moves for a passing wave
  std::size_t reasons_a_shard = 3;  // why not, at most
  NodeId also_draining;             // planned as if this node were being drained; 0: none
  std::map<Incarnation, std::uint64_t> disk_used_bytes;
  std::map<std::pair<NodeId, NodeId>, Duration> round_trips;  // as the first one has measured it
  WallMs time_ms = 0;           // replicated time; 0: unknown, and no shard rests
  std::size_t workers = 0;      // of all nodes that are alive
  std::string old_client;       // the address of a recent client that cannot follow a split
  std::set<ShardId> differing;  // their replicas are evidence, which a split would rewrite
  std::set<ShardId> shrinking;  // as in SplitAdvice
};

}  // namespace decree::rebalance
