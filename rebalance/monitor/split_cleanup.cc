#include "rebalance/monitor/split_cleanup.h"

#include <algorithm>

namespace decree::rebalance {

SplitCleanup FindSplitCleanup(const PlacementState& state, ShardId shard,
                              const std::map<NodeId, ReceivedReport>& reports,
                              const std::function<bool(NodeId)>& alive) {
  const Depth depth = state.ranges().DepthOf(shard);
  // A lost child has no epoch (MapReconciler::AddLostChildren).
  if (depth == 0 || !state.Shard(shard)->entry.epoch) return {};
  const std::vector<ReplicaPlace>& members = state.Shard(shard)->entry.replicas;
  SplitCleanup cleanup{.sweeping = true};
  bool any_live = false;
  for (const ReplicaPlace& place : members) {
    const auto found = reports.find(place.node);
    if (found == reports.end()) continue;
    const auto& [node, received] = *found;
    const auto shard_of = [](const ReplicaReport& replica) { return replica.key.shard; };
    for (const ReplicaReport& replica :
         std::ranges::equal_range(received.report.replicas, shard, {}, shard_of)) {
      if (replica.split.depth == depth && !replica.split.sweeping) cleanup.sweeping = false;
      const bool member = replica.key.replica == place.replica;
      if (!member || !alive(node) || !replica.storage.compacted_depth) continue;
      any_live = true;
      const Depth splits = depth - std::min(depth, *replica.storage.compacted_depth);
      cleanup.uncompacted_splits = std::max(cleanup.uncompacted_splits, splits);
    }
  }
  // A new child that has not reported yet has at most what all of its ancestors left.
  if (!any_live && cleanup.sweeping) {
    cleanup.uncompacted_splits = depth;
  }
  return cleanup;
}

}  // namespace decree::rebalance
