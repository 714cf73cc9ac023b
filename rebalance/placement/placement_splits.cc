// How a split begins, and how its child enters the map. In between it is a move like any other.
#include <algorithm>
#include <string>
#include <utility>

#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"
#include "rebalance/placement/placement.h"
#include "rebalance/placement/refusal.h"

namespace decree::rebalance {

Status PlacementState::CheckSplit(ShardId id) const {
  if (id == kPlacementShard) return Error(Errc::kImpossible, "the placement group cannot be split");
  const std::string name = "shard " + ToString(id);
  const ShardRecord* shard = Shard(id);
  if (shard == nullptr) return Error(Errc::kImpossible, name + " does not exist");
  if (!rules().splits_shards && !DECREE_BUG(OLD_SPLIT_STARTS)) {
    return Error(Errc::kImpossible,
                 "splitting needs format level 3: upgrade all nodes, then run `decree upgrade "
                 "finalize`");
  }
  if (ranges_.RangeOf(id).depth == kMaxDepth) {
    return Error(Errc::kImpossible, name + " has the smallest range, 1/" +
                                        std::to_string(kMaxShards) + " of all hashes");
  }
  if (shard->active_move) {
    return Error(Errc::kConflict,
                 "move " + ToString(shard->active_move) + " of " + name + " is running");
  }
  if (moves_paused_) return Error(Errc::kConflict, kMovesArePaused);
  for (const ReplicaPlace& place : shard->entry.replicas) {
    if (const auto why = WhyGone(place)) {
      return Error(Errc::kImpossible, Describe(*why).insert(0, name + " must be repaired first: "));
    }
  }
  return {};
}

bool PlacementState::IsSplitting(ShardId id) const {
  const ShardRecord* shard = Shard(id);
  const MoveRecord* move = shard != nullptr ? Move(shard->active_move) : nullptr;
  return move != nullptr && move->splits();
}

bool PlacementState::IsNextChild(ShardId id) const {
  if (!bootstrapped() || id.value >= kMaxShards || ranges_.Contains(id)) return false;
  return ranges_.Contains(ParentOf(id)) && ranges_.RangeOf(ParentOf(id)).Upper().shard == id;
}

// The descendants of a root share their replica ids. Otherwise a message that a parent sends to
// its own new replica could be taken for one to a twin (X7).
ReplicaId PlacementState::NextReplicaOf(const ShardRecord& shard) const {
  ReplicaId last = shard.last_replica;
  if (ranges_.DepthOf(shard.id) == 0) return last.Next();
  for (const ShardAtDepth related : ranges_.Within({{shard.id.value % ranges_.roots()}, 0})) {
    last = std::max(last, Shard(related.id)->last_replica);
  }
  return last.Next();
}

// X4: each attempt has new replica ids, because the twins of an earlier one leave tombstones.
CommandResult PlacementState::On(const StartSplit& change, const Moment& now) {
  if (const Status possible = CheckSplit(change.shard); !possible) return Refuse(possible.error());
  ShardRecord& shard = *MutableShard(change.shard);
  if (shard.entry.epoch != change.epoch) {
    return Refuse(Errc::kConflict, "shard " + ToString(change.shard) + " is in epoch " +
                                       ToString(shard.entry.epoch) + ", not " +
                                       ToString(change.epoch));
  }
  MoveRecord move;
  move.epoch = change.epoch;
  move.cause = change.cause;
  move.reason = change.reason;
  move.split->range = ranges_.RangeOf(change.shard);
  const ReplicaId last_before = shard.last_replica;
  for (ReplicaPlace twin : shard.entry.replicas) {
    twin.replica = shard.last_replica = NextReplicaOf(shard);
    move.split->twins.push_back(twin);
  }
  if (DECREE_BUG(TWIN_IDS_REUSED)) shard.last_replica = last_before;
  return AddMove(std::move(move), shard, now);
}

CommandResult PlacementState::On(const SetSplitWaits& change, const Moment& /*now*/) {
  split_waits_ = change.waits;
  TouchSplitWaits();
  return Accept();
}

void PlacementState::AddChild(ShardId id, ShardEntry entry, const Moment& now) {
  DECREE_CHECK(IsNextChild(id));
  SOMETIMES(placement_child_added);
  // Tombstones under the child's id come from twins, whose ids the parent gave out.
  ShardRecord child{std::move(entry), Shard(ParentOf(id))->last_replica, {}, id};
  for (const ReplicaPlace& place : child.entry.replicas) {
    child.last_replica = std::max(child.last_replica, place.replica);
  }
  shards_.insert(std::ranges::lower_bound(shards_, id, {}, &ShardRecord::id), std::move(child));
  ranges_.Learn({id, BirthDepthOf(id)});
  TouchRoots();
  TouchShard(id);
  TouchMap(now);
}

}  // namespace decree::rebalance
