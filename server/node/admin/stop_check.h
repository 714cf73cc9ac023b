// Whether every group could still write if some nodes stopped now.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "server/node/placement/placement_leader.h"

namespace decree::node {

// A node that has just died counts as alive for some seconds. So this first waits until all nodes
// have reported again, for at most `max_wait`.
void AwaitFreshReports(PlacementPort& port, const PlacementLeader& leader, Duration max_wait,
                       Task then);

struct StopVerdict {
  std::vector<ShardId> groups;  // that could not write
  std::string reason;
  std::string survives;  // what further losses every group would survive
};
// "the cluster survives the loss of 1 more node"
std::string DescribeTolerance(int nodes);
// Only while `leader` runs. A node that has missed two reports counts as down, and a link
// that one of its ends complains about as cut.
StopVerdict JudgeStop(PlacementPort& port, const PlacementLeader& leader,
                      const std::set<NodeId>& stopped);

// Ends a shutdown once every group has a quorum of nodes that are not stopping.
void EndShutdownIfOver(PlacementPort& port, const PlacementLeader& leader);

}  // namespace decree::node
