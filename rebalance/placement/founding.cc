#include "rebalance/placement/founding.h"

#include <algorithm>
#include <tuple>

#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "rebalance/move/move_members.h"
#include "rebalance/placement/refusal.h"

namespace decree::rebalance {
namespace {

// Spreads the voters of each shard over nodes and zones, and all voters evenly over the disks.
class FirstLayout {
 public:
  explicit FirstLayout(const std::map<NodeId, NodeRecord>& nodes) : nodes_(nodes) {
    for (const auto& [id, node] : nodes) {
      for (const DiskRecord& disk : node.disks) disks_.push_back({&node, disk.incarnation});
    }
  }

  // Learners are left to the planner: no write depends on them.
  void Place(ShardRecord& shard, std::size_t copies) {
    const std::size_t voters = VotesOf(std::min(copies, nodes_.size()));
    shard.entry = {Epoch{1}, {}};
    shard.last_replica = {};
    while (shard.entry.replicas.size() < voters) {
      const auto cost = [&](const Candidate& disk) { return Cost(disk, shard.entry); };
      Candidate& best = *std::ranges::min_element(disks_, {}, cost);
      DECREE_CHECK(std::get<0>(cost(best)) == 0);
      ++best.replicas;
      ++replicas_of_node_[best.node->id];
      shard.last_replica = shard.last_replica.Next();
      shard.entry.replicas.push_back({shard.last_replica, best.node->id, best.disk, true});
    }
  }

 private:
  struct Candidate {
    const NodeRecord* node = nullptr;
    Incarnation disk;
    int replicas = 0;
  };

  std::tuple<int, int, int, int> Cost(const Candidate& disk, const ShardEntry& shard) {
    const NodeRecord& node = *disk.node;
    int on_node = 0;
    int in_zone = 0;
    for (const ReplicaPlace& place : shard.replicas) {
      on_node += place.node == node.id;
      in_zone += !node.zone.empty() && nodes_.at(place.node).zone == node.zone;
    }
    return {on_node, in_zone, disk.replicas, replicas_of_node_[node.id]};
  }

  const std::map<NodeId, NodeRecord>& nodes_;
  std::vector<Candidate> disks_;
  std::map<NodeId, int> replicas_of_node_;
};

}  // namespace

void PlacementState::PlaceFirstReplicas() {
  FirstLayout(nodes_).Place(placement_,
                            DECREE_BUG(PLACEMENT_FOUNDED_ALONE) ? 1 : PlacementCopies());
  TouchShard(kPlacementShard);
  FirstLayout layout(nodes_);
  for (ShardRecord& shard : shards_) {
    layout.Place(shard, settings_.replicas);
    TouchShard(shard.id);
  }
}

CommandResult PlacementState::On(const Founding& change, const Moment& now) {
  const auto& nodes = change.nodes;
  const auto invalid = [](const NodeRecord& node) { return node.id || node.disks.empty(); };
  if (nodes.empty() || std::ranges::any_of(nodes, invalid)) {
    return Refuse(Errc::kInvalidArgument, "a cluster needs founders, each with a disk and no id");
  }
  const bool first = !bootstrapped();
  const Bootstrap alone{change.cluster, std::max(change.shards, 1U), change.replicas, nodes[0]};
  CommandResult result = On(BootstrapAtLevel{alone, change.level, {change.shards == 0}}, now);
  if (!first || !bootstrapped()) return result;
  for (std::size_t i = 1; i < nodes.size(); ++i) AddNode(nodes[i], now);
  PlaceFirstReplicas();
  return result;
}

Result<ShardMap> FirstMap(const Founding& founding) {
  PlacementState state;
  const CommandResult result = state.Apply(Slot{}, 0, {NodeId{}, founding});
  if (result.code != Errc::kOk) return Error(result.code, result.detail);
  ShardMap map = state.Map();
  DECREE_CHECK(IsProvisional(map));
  return map;
}

FoundingDisk FindFoundingDisk(const Founding& founding, const DiskRecord& disk) {
  NodeId id;
  for (const NodeRecord& founder : founding.nodes) {
    id = id.Next();
    for (const DiskRecord& listed : founder.disks) {
      const bool same = DECREE_BUG(WIPED_FOUNDER_VOTES) ? listed.path == disk.path
                                                        : listed.incarnation == disk.incarnation;
      if (same) return {id, listed.incarnation};
    }
  }
  return {};
}

NodeId FindFounder(const Founding& founding, const NodeRecord& node) {
  for (const DiskRecord& disk : node.disks) {
    if (const NodeId id = FindFoundingDisk(founding, disk).node) return id;
  }
  return {};
}

}  // namespace decree::rebalance
