// Failure domains: whether the loss of one zone would take a shard's quorum with it.
// A node without a zone is a failure domain of its own.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "rebalance/placement/placement.h"

namespace decree::rebalance {

using NodeZones = std::map<NodeId, std::string>;  // only the nodes that have one

NodeZones ZonesOf(const PlacementState& state);

// By zone, the shards in which it holds most voters although the nodes that are up would allow a
// placement in which no zone does. The placement group is among them.
std::map<std::string, std::vector<ShardId>> AvoidableZoneMajorities(const PlacementState& state);

}  // namespace decree::rebalance
