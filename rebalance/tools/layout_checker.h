// Judges where the replicas and leaders of a settled cluster are. It goes by the truth, tries every
// candidate, and shares no code with the monitor or the planner.
#pragma once

#include <optional>
#include <string>

#include "rebalance/tools/cluster_model.h"

namespace decree::rebalance {

// The first thing that one move, swap or transfer could clearly improve.
std::optional<std::string> FindLayoutFault(const ClusterTruth& truth);

// Tries every layout that any sequence of moves can reach, and returns whether none has fewer disks
// above the high mark. None: the cluster is too large for that.
std::optional<bool> HasFewestHighDisks(const ClusterTruth& truth);

}  // namespace decree::rebalance
