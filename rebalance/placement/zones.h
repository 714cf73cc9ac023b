// Failure domains: whether the loss of one zone would take a shard's quorum with it.
// A node without a zone is a failure domain of its own.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "rebalance/placement/placement.h"

namespace decree::rebalance {

using NodeZones = std::map<NodeId, std::string>;  // only the nodes that have one

NodeZones ZonesOf(const PlacementState& state);

// By zone, the shards in which it holds most voters although the nodes that are up would allow a
// placement in which no zone does. The placement group is among them.
std::map<std::string, std::vector<ShardId>> AvoidableZoneMajorities(const PlacementState& state);

// The voters of a shard once the nodes that are up, except for those `leaving`, hold all replicas.
std::size_t VotersWithout(const PlacementState& state, const std::set<NodeId>& leaving);
// Whether some of those nodes have zones, and the voters fit so that no zone holds a majority.
bool CanSurviveAnyZone(const PlacementState& state, const std::set<NodeId>& leaving);

}  // namespace decree::rebalance
