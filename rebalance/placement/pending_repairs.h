// Dead nodes and missing disks that still hold replicas, and when those will be replaced.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "rebalance/placement/placement.h"

namespace decree::rebalance {

struct PendingRepair {
  NodeId node;
  std::optional<std::size_t> disk;           // its index; none: the whole node
  std::optional<std::uint64_t> starts_in_s;  // 0: due; none: it cannot start
  std::string reason;
};

// `now` is replicated time. A repair needs a quorum, so none is promised for the `unavailable`.
std::vector<PendingRepair> FindPendingRepairs(const PlacementState& state, WallMs now,
                                              const std::set<ShardId>& unavailable = {});

// Whether it is ephemeral, or a later node has its name and address, as a container has after
// losing its volume. If such a node is silent, there is no reason to wait for its return.
bool CannotReturn(const PlacementState& state, const NodeRecord& node);

}  // namespace decree::rebalance
