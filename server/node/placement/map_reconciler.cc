#include "server/node/placement/map_reconciler.h"

#include <algorithm>
#include <utility>

#include "kv/base/check.h"
#include "kv/base/mark.h"

namespace decree::node {

void MapReconciler::Reset() {
  scope_.Cancel();
  started_ = port_.executor().Now();
  updating_.clear();
  unlisted_since_.clear();
  agreed_with_.clear();
}

// An idle node repeats its report twice a second, and may have thousands of replicas.
void MapReconciler::OnReport(const NodeReport& report, bool changed) {
  const rebalance::PlacementState* state = port_.state();
  DECREE_CHECK(state != nullptr && !state->decrees().empty());
  const StateVersion version{state->version(), state->decrees().rbegin()->first,
                             state->ActiveMoves().size()};
  const auto agreed = agreed_with_.find(report.node.id);
  if (!changed && agreed != agreed_with_.end() && agreed->second == version) return;
  agreed_with_.erase(report.node.id);
  const bool no_orphans = RemoveOrphans(report);
  const bool follows = FollowLogs(report);
  if (AddLostChildren(report) && follows && no_orphans) agreed_with_[report.node.id] = version;
}

// A replica that the map does not place on its node, and that no move concerns, was left behind
// while the node was away. No quorum counts it, because the shard's log removed it before the move
// could end (Seal steps 12 and 13). An id is given out once, so the same id on another node is an
// orphan too. A replica in a later epoch than the map's may be all that is left of its shard.
bool MapReconciler::RemoveOrphans(const NodeReport& report) {
  const rebalance::PlacementState& state = *port_.state();
  bool agrees = true;
  for (const ReplicaReport& replica : report.replicas) {
    const rebalance::ShardRecord* shard = state.Shard(replica.key.shard);
    if (shard == nullptr) {
      agrees = false;  // the verdict also depends on the reports of other nodes
      if (!IsLeftoverTwin(replica)) continue;
      SOMETIMES(leftover_twin_removed);
    } else {
      if (shard->active_move || replica.key.replica > shard->last_replica) continue;
      const bool known = std::ranges::any_of(shard->entry.replicas, [&](const ReplicaPlace& place) {
        return place.replica == replica.key.replica && place.node == report.node.id;
      });
      if (known || replica.epoch > shard->entry.epoch) continue;
    }
    SOMETIMES(orphan_replica_removed);
    agrees = false;
    RpcRequest request = MakeCall<Method::kDestroyReplica>(replica.key.shard, 3000,
                                                           DestroyReplica{replica.key, MoveId{}});
    port_.CallNode(report.node.id, std::move(request), [](const RpcResponse&) {});
  }
  return agrees;
}

// X9. No move brings the twin, and the parent's own log says that the child does not exist. The map
// alone would not do, because a recovered placement group may have forgotten a split.
bool MapReconciler::IsLeftoverTwin(const ReplicaReport& replica) const {
  const rebalance::PlacementState& state = *port_.state();
  if (replica.split.depth != 0 || !state.IsNextChild(replica.key.shard)) return false;
  const rebalance::ShardRecord& parent = *state.Shard(ParentOf(replica.key.shard));
  if (parent.active_move) return false;
  bool confirmed = false;
  for (const auto& [node, received] : reports_) {
    for (const ReplicaReport& other : std::ranges::equal_range(
             received.report.replicas, parent.id, {}, [](const auto& r) { return r.key.shard; })) {
      if (other.split.depth > state.ranges().DepthOf(parent.id)) return false;
      confirmed = confirmed || (other.leader && other.epoch == parent.entry.epoch);
    }
  }
  return confirmed;
}

// Moves create epochs, and the map has each one before its move ends. An epoch that the map lacks
// comes from an unsafe recovery (last_resort.h).
bool MapReconciler::FollowLogs(const NodeReport& report) {
  const rebalance::PlacementState& state = *port_.state();
  bool agrees = true;
  for (const ReplicaReport& replica : report.replicas) {
    const ShardId shard = replica.key.shard;
    if (!replica.leader) continue;
    if (const rebalance::ShardRecord* known = state.Shard(shard)) {
      const rebalance::MoveRecord* move = state.Move(known->active_move);
      if (replica.epoch <= (move != nullptr ? move->epoch.Next() : known->entry.epoch)) continue;
    } else if (!state.IsNextChild(shard) || state.IsSplitting(ParentOf(shard))) {
      continue;  // X10: a child that no split of this map is about to publish is adopted
    }
    agrees = false;
    if (!updating_.insert(shard).second) continue;
    RpcRequest request = MakeCall<Method::kReplicaStatus>(shard, 1000, StatusRequest{replica.key});
    const auto follow = [this, shard](const RpcResponse& response) { FollowLog(shard, response); };
    port_.CallNode(report.node.id, std::move(request), scope_.Guard(follow));
  }
  return agrees;
}

// X10. A survivor may know of a split whose child finds no leader. Unless the map lists that child,
// it gives the parent too large a range, and cannot adopt the child's own children. The entry has
// one lost replica and epoch 0, so that any real replica is newer and is no orphan.
bool MapReconciler::AddLostChildren(const NodeReport& report) {
  constexpr int kSilentWindows = 4;  // as long as a node takes to count as dead
  const rebalance::PlacementState& state = *port_.state();
  ShardRanges known = state.ranges();
  for (const ReplicaReport& replica : report.replicas) {
    if (replica.split.depth != 0) known.Learn({replica.key.shard, replica.split.depth});
  }
  if (known.splits() == state.ranges().splits()) return true;
  const Instant now = port_.executor().Now();
  for (const ShardAtDepth child : known.All()) {
    if (!state.IsNextChild(child.id) || state.IsSplitting(ParentOf(child.id))) continue;
    const Instant since = unlisted_since_.try_emplace(child.id, now).first->second;
    if (now - since <= kSilentWindows * port_.config().suspect_after) continue;
    if (!updating_.insert(child.id).second) continue;
    port_.Log(LogLevel::kWarn, "shard " + ToString(child.id) +
                                   " has no leader and is not in the shard map; adding it as lost");
    const ReplicaPlace lost{state.Shard(ParentOf(child.id))->last_replica, report.node.id,
                            Incarnation{}, true};
    port_.Propose(
        rebalance::FollowLog{child.id, {Epoch{}, {lost}}},
        scope_.Guard([this, id = child.id](const CommandResult&) { updating_.erase(id); }));
  }
  return false;
}

// Only its node knows which disk holds a replica. A node that has not reported is waited for,
// unless it is dead: its replicas will be replaced, whichever disk had them.
std::optional<ReplicaPlace> MapReconciler::FindPlace(ReplicaKey key, NodeId node) const {
  const auto received = reports_.find(node);
  const rebalance::PlacementState* state = port_.state();
  if (received != reports_.end()) {
    for (const ReplicaReport& replica : received->second.report.replicas) {
      if (replica.key == key) return ReplicaPlace{key.replica, node, replica.disk, true};
    }
  } else if (const rebalance::NodeRecord* known = state != nullptr ? state->Node(node) : nullptr) {
    if (!known->dead()) return std::nullopt;
    return ReplicaPlace{key.replica, node, known->disks.front().incarnation, true};
  }
  // A recovered group may never have known the member's node, or have given its id out again.
  // A replica on no known disk counts as lost, so it gets as long to appear as a dead node does.
  if (state == nullptr || !state->recovered()) return std::nullopt;
  const Duration delay =
      port_.config().suspect_after + std::chrono::seconds(state->settings().dead_node_delay_s);
  if (port_.executor().Now() - started_ <= delay) return std::nullopt;
  return ReplicaPlace{key.replica, node, Incarnation{}, true};
}

void MapReconciler::FollowLog(ShardId shard, const RpcResponse& response) {
  const auto status = DecodeResponse<Method::kReplicaStatus>(response);
  ShardEntry members;
  bool complete = response.code == Errc::kOk && status && status->leader;
  const auto add = [&](const consensus::Member& member, bool voter) {
    auto place = FindPlace({shard, member.id}, member.node);
    complete = complete && place;
    if (!place) return;
    place->voter = voter;
    members.replicas.push_back(*place);
  };
  if (complete) {
    members.epoch = status->config.epoch;
    for (const consensus::Member& member : status->config.voters) add(member, true);
    for (const consensus::Member& member : status->config.learners) add(member, false);
  }
  if (!complete) {
    updating_.erase(shard);
    return;
  }
  port_.Log(LogLevel::kWarn,
            "the membership of shard " + ToString(shard) +
                " changed outside a move; updating the shard map to match its log");
  port_.Propose(rebalance::FollowLog{shard, std::move(members)},
                scope_.Guard([this, shard](const CommandResult&) { updating_.erase(shard); }));
}

}  // namespace decree::node
