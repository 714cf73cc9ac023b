// One trial of the placement manager's decisions. A seed gives a cluster with unequal disks, nodes
// and shards, and several minutes of growth and faults. The cluster must then settle, pass the
// checker, and move no data for a day.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "rebalance/tools/cluster_model.h"

namespace decree::rebalance {

struct TrialResult {
  std::optional<std::string> fault;
  ClusterModel::Counts counts;
  std::optional<bool> optimal;  // as HasFewestHighDisks
  std::size_t transfers_at_rest = 0;
  std::vector<DecreeRecord> decrees;
};

// During the day, the nodes report and the planner runs once per `interval`.
TrialResult RunGeneratedCluster(std::uint64_t seed, Duration interval);

}  // namespace decree::rebalance
