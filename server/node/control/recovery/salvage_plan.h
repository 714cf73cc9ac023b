// Decides what becomes of each replica of a single node with damaged files. It changes nothing.
//
// A shard that has lost data starts a later epoch, as after any unsafe recovery. The placement
// leader then ends its moves and records it in the decree log (MapReconciler::FollowLogs).
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <vector>

#include "rebalance/placement/rebuilt_placement.h"
#include "server/node/control/recovery/node_inspection.h"

namespace decree::node {

// A shard without a whole voter. `voter` gets new rows.
struct RebuiltShard {
  const InspectedReplica* voter = nullptr;
  const InspectedReplica* source = nullptr;  // of its keys; null: it starts empty
  store::MachineFacts facts;                 // without the counters of keys
  std::uint64_t keys = 0;                    // that can be saved

  ShardId shard() const { return voter->shell.key.shard; }
  // The source may lack the latest writes.
  bool is_outdated() const {
    return source != nullptr && (source != voter || voter->is_whole() || voter->may_lack_slots);
  }
  // Until a split has been counted, the source's number includes the keys of the other half.
  bool keeps_all_keys() const {
    if (source == nullptr || is_outdated()) return false;
    const std::optional<store::MachineFacts>& before = source->facts;
    return before && !before->split.sweep_from && before->keys == keys;
  }
};

// It points into the InspectedNode.
struct SalvagePlan {
  std::vector<const InspectedReplica*> repaired;  // without loss
  std::vector<RebuiltShard> rebuilt;              // in order of shards; the placement group is last
  std::optional<rebalance::RebuiltPlacement> placement;  // if it is among them
  std::vector<const InspectedReplica*> removed;          // extra replicas of moves and splits
  std::vector<const InspectedReplica*> skipped;          // damaged, and not selected
  std::vector<ShardId> elsewhere;                        // on a directory that was not given
  std::vector<HeldLocks> locks;                          // whose decision may be lost
  std::size_t intact_shards = 0;
};

// `only` selects shards; none: all. kCorruption: the node has lost data, and has no shard map.
// kInvalidArgument: the damage concerns a whole directory, but not all shards are selected.
Result<SalvagePlan> PlanSalvage(const InspectedNode& node,
                                const std::optional<std::set<ShardId>>& only, WallMs now_ms);

// Passes the new rows of a shard with keys to `sink`, and returns the number of its keys.
Result<std::uint64_t> BuildRows(const RebuiltShard& shard, const store::RowSink& sink);

}  // namespace decree::node
