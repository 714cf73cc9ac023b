// Which voters can vote on a new write now, and how many of them a group can lose. Status, alarms,
// metrics, readiness and the planner all go by this.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "rebalance/monitor/cluster_view.h"

namespace decree::rebalance {

enum class Usability : std::uint8_t {
  kUsable,
  kNodeDown,
  kNotOpen,
  kDiskFull,
  kBehind,
  kUnreachable,
  kDiskStalled,
  kDamaged
};

Usability UsabilityOf(const ClusterView& view, ShardId shard, const ReplicaPlace& place);
std::string_view NameOf(Usability usability);  // "disk_full"

// How many more usable voters the group can lose without the nodes `stopped`. Negative: it cannot
// write. If nodes stop, a move that could end at any moment counts with the worse of its two
// memberships. A quorum needs a voter that has links to all its other voters.
int MarginOf(const ClusterView& view, ShardId shard, const std::set<NodeId>& stopped = {});

// The groups that could not write without these nodes, the placement group first.
std::vector<ShardId> GroupsThatWouldStop(const ClusterView& view, const std::set<NodeId>& stopped);

// The shards that would stop without the nodes that have all_shards, although enough other nodes
// are up to hold a majority of their voters.
std::vector<ShardId> AvoidableAllShardsMajorities(const ClusterView& view);

// "the placement group and shards 1, 4 and 12 more".
std::string NameGroups(std::vector<ShardId> groups);
// "node 2" or "nodes 2, 3".
std::string NameNodes(const std::set<NodeId>& nodes);

}  // namespace decree::rebalance
