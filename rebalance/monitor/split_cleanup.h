// How far a shard's replicas have got with the keys that its splits gave away, by their reports.
#pragma once

#include <functional>
#include <map>

#include "rebalance/monitor/node_report.h"
#include "rebalance/placement/placement.h"

namespace decree::rebalance {

struct SplitCleanup {
  bool sweeping = false;         // no replica has reported exact counters
  Depth uncompacted_splits = 0;  // as in ShardLoad, of the live members
};

SplitCleanup FindSplitCleanup(const PlacementState& state, ShardId shard,
                              const std::map<NodeId, ReceivedReport>& reports,
                              const std::function<bool(NodeId)>& alive);

}  // namespace decree::rebalance
