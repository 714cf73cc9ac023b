#include "rebalance/placement/pending_repairs.h"

#include <algorithm>
#include <functional>

#include "kv/base/bug.h"

namespace decree::rebalance {
namespace {

bool TakesReplicas(const NodeRecord& node) {
  const auto works = [](const DiskRecord& disk) { return disk.takes_replicas(); };
  return node.state == NodeState::kUp && std::ranges::any_of(node.disks, works);
}

struct LostReplicas {
  std::size_t count = 0;
  std::size_t without_quorum = 0;  // of those
  bool replaceable = false;        // for at least one, some node is left that could take it
};

LostReplicas FindLost(const PlacementState& state, const std::set<ShardId>& unavailable,
                      const std::function<bool(const ReplicaPlace&)>& is_lost) {
  LostReplicas lost;
  const auto examine = [&](const ShardRecord& shard) {
    const std::vector<ReplicaPlace>& places = shard.entry.replicas;
    if (std::ranges::none_of(places, is_lost)) return;
    ++lost.count;
    if (unavailable.contains(shard.id)) {
      ++lost.without_quorum;
      return;
    }
    lost.replaceable =
        lost.replaceable || std::ranges::any_of(state.nodes(), [&](const auto& node) {
          const auto held = std::ranges::find(places, node.first, &ReplicaPlace::node);
          return TakesReplicas(node.second) && (held == places.end() || is_lost(*held));
        });
  };
  std::ranges::for_each(state.shards(), examine);
  examine(state.placement());
  return lost;
}

// Completes a repair whose `reason` says what was lost.
PendingRepair Schedule(PendingRepair repair, const PlacementState& state, const LostReplicas& lost,
                       WallMs due, WallMs now) {
  if (lost.without_quorum > 0) {
    const bool all = lost.without_quorum == lost.count;
    repair.reason += all ? "; its replicas" : "; some of its replicas";
    repair.reason += " cannot be repaired until their shards have a quorum again";
    if (all) return repair;
  }
  if (!state.settings().repair) {
    repair.reason += "; repair is switched off";
  } else if (state.moves_paused()) {
    repair.reason += "; repair waits because all moves are paused";
  } else if (!lost.replaceable) {
    const bool is_gone = !repair.disk && state.Node(repair.node)->ephemeral;
    repair.reason += "; no other node can take its replicas, so ";
    repair.reason += is_gone ? "add a node" : "bring it back or add a node";
  } else if (due <= now) {
    repair.starts_in_s = 0;
    repair.reason += "; repair is due, see `decree move list` and `decree plan --explain`";
  } else {
    repair.starts_in_s = (due - now + 999) / 1000;
    repair.reason += "; repair starts in " + std::to_string(*repair.starts_in_s) + " s";
  }
  return repair;
}

}  // namespace

bool CannotReturn(const PlacementState& state, const NodeRecord& node) {
  if (node.ephemeral && !DECREE_BUG(EPHEMERAL_NODE_AWAITED)) return true;
  return !node.name.empty() && std::any_of(state.nodes().upper_bound(node.id), state.nodes().end(),
                                           [&node](const auto& item) {
                                             const NodeRecord& later = item.second;
                                             return later.state == NodeState::kUp &&
                                                    later.name == node.name &&
                                                    later.rpc == node.rpc;
                                           });
}

std::vector<PendingRepair> FindPendingRepairs(const PlacementState& state, WallMs now,
                                              const std::set<ShardId>& unavailable) {
  std::vector<PendingRepair> repairs;
  const WallMs delay_ms = state.settings().dead_node_delay_s * 1000;
  const auto add = [&](PendingRepair repair, WallMs due, const auto& is_lost) {
    const LostReplicas lost = FindLost(state, unavailable, is_lost);
    if (lost.count == 0) return;
    repairs.push_back(Schedule(std::move(repair), state, lost, due, now));
  };
  for (const auto& item : state.nodes()) {
    const NodeRecord& node = item.second;
    if (node.dead()) {
      add({node.id, {}, {}, "node " + ToString(node.id) + " is dead"},
          std::max(CannotReturn(state, node) ? 0 : node.dead_since_ms + delay_ms,
                   node.maintained_until_ms),
          [&](const ReplicaPlace& place) { return place.node == node.id; });
      continue;
    }
    for (std::size_t i = 0; i < node.disks.size(); ++i) {
      const DiskRecord& disk = node.disks[i];
      if (disk.state == DiskState::kOk) continue;
      add({node.id, i, {}, Describe(*state.WhyGone({{}, node.id, disk.incarnation, true}))},
          disk.missing_since_ms == 0 ? 0 : disk.missing_since_ms + delay_ms,
          [&](const ReplicaPlace& place) { return place.disk == disk.incarnation; });
    }
  }
  return repairs;
}

}  // namespace decree::rebalance
