#include "rebalance/placement/zones.h"

#include <algorithm>

#include "rebalance/move/move_members.h"

namespace decree::rebalance {
namespace {

// How many voters the cluster has room for if no zone may hold more than `per_zone`.
std::size_t VoterCapacity(const PlacementState& state, std::size_t per_zone,
                          const std::set<NodeId>& leaving = {}) {
  const auto works = [](const DiskRecord& disk) { return disk.takes_replicas(); };
  std::map<std::string, std::size_t> nodes;
  for (const auto& [id, node] : state.nodes()) {
    if (leaving.contains(id)) continue;
    if (node.state == NodeState::kUp && std::ranges::any_of(node.disks, works)) ++nodes[node.zone];
  }
  std::size_t capacity = 0;
  for (const auto& [zone, count] : nodes) {
    capacity +=
        zone.empty() ? count * std::min<std::size_t>(per_zone, 1) : std::min(count, per_zone);
  }
  return capacity;
}

}  // namespace

NodeZones ZonesOf(const PlacementState& state) {
  NodeZones zones;
  for (const auto& [id, node] : state.nodes()) {
    if (!node.zone.empty()) zones[id] = node.zone;
  }
  return zones;
}

std::map<std::string, std::vector<ShardId>> AvoidableZoneMajorities(const PlacementState& state) {
  std::map<std::string, std::vector<ShardId>> found;
  const NodeZones zones = ZonesOf(state);
  if (zones.empty()) return found;
  const auto examine = [&](ShardId id, const ShardRecord& shard) {
    std::size_t voters = 0;
    std::map<std::string, std::size_t> in_zone;
    for (const ReplicaPlace& place : shard.entry.replicas) {
      if (!place.voter) continue;
      ++voters;
      if (const auto zone = zones.find(place.node); zone != zones.end()) ++in_zone[zone->second];
    }
    for (const auto& [zone, count] : in_zone) {
      const bool majority = count > voters / 2;
      if (majority && VoterCapacity(state, voters / 2) >= voters) found[zone].push_back(id);
    }
  };
  for (const ShardRecord& shard : state.shards()) examine(shard.id, shard);
  examine(kPlacementShard, state.placement());
  return found;
}

std::size_t VotersWithout(const PlacementState& state, const std::set<NodeId>& leaving) {
  const std::size_t nodes = VoterCapacity(state, SIZE_MAX, leaving);
  return VotesOf(std::clamp<std::size_t>(nodes, 1, state.settings().replicas));
}

bool CanSurviveAnyZone(const PlacementState& state, const std::set<NodeId>& leaving) {
  const auto stays_in_a_zone = [&](const auto& item) {
    const auto& [id, node] = item;
    return node.state == NodeState::kUp && !node.zone.empty() && !leaving.contains(id);
  };
  const std::size_t voters = VotersWithout(state, leaving);
  return std::ranges::any_of(state.nodes(), stays_in_a_zone) &&
         VoterCapacity(state, voters / 2, leaving) >= voters;
}

}  // namespace decree::rebalance
