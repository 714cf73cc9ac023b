#include "rebalance/planner/move_rules.h"

#include <algorithm>

#include "kv/base/check.h"
#include "rebalance/planner/leader_preference.h"

namespace decree::rebalance {

MoveRules::MoveRules(Layout& layout, const Goals& goals) : layout_(layout), goals_(goals) {
  constexpr WallMs kRecentMs = 600'000;
  for (const auto& [id, move] : layout.view().state->moves()) {
    const bool recent = move.finished_ms + kRecentMs > layout.view().time_ms;
    if (recent && move.stage == Stage::kDone && !move.fills())
      recently_left_[move.shard] = move.source.disk;
  }
}

MoveObstacle MoveRules::Check(PlanStep& step, Room room) const {
  const ShardLayout& shard = *step.shard;
  const Copy& copy = shard.copies.at(shard.CopyOn(step.from));
  const DiskLoad& source = layout_.disks()[step.from];
  const DiskLoad& target = layout_.disks()[step.to];
  if (shard.busy) return MoveObstacle::kInFlight;
  if (layout_.view().differing.contains(shard.id)) return MoveObstacle::kDiffers;
  if (layout_.RestsFromBalance(shard)) return MoveObstacle::kResting;
  if (!layout_.IsLive(copy)) return MoveObstacle::kNotLive;
  if (!layout_.IsWholeWithout(shard, &copy)) return MoveObstacle::kNotWhole;
  // A planned move can be sent elsewhere, but must not wait for a later one.
  if (copy.planned && (room != Room::kNow || MustBeVacated(shard, copy, target.node)))
    return MoveObstacle::kInFlight;
  if (!layout_.Obstacle(shard, &copy, target, room).empty()) return MoveObstacle::kTarget;
  if (source.zone_id != target.zone_id &&
      layout_.Collisions(shard, &copy, target) > layout_.Collisions(shard, &copy, source)) {
    return MoveObstacle::kZone;
  }
  if (room != Room::kForSwap && target.on_probation) return MoveObstacle::kProbation;
  if (!LeavesRoomForReserve(step, room)) return MoveObstacle::kReserve;
  return ChooseLeader(step, copy) ? MoveObstacle::kNone : MoveObstacle::kLeader;
}

bool MoveRules::MustBeVacated(const ShardLayout& shard, const Copy& copy, NodeId node) const {
  return std::ranges::any_of(shard.copies, [&](const Copy& other) {
    return other.planned && &other != &copy && layout_.planned()[*other.planned].from == node;
  });
}

// If its reserve took the disk above the high mark, the replica would have to leave again.
bool MoveRules::LeavesRoomForReserve(const PlanStep& step, Room room) const {
  const DiskLoad& disk = layout_.disks()[step.to];
  const std::uint64_t growth = disk.ReserveGrowth(step.shard->space);
  if (growth == 0 && disk.vitals.reserved_bytes == 0) return true;
  const std::uint64_t after = disk.UsedAfter(step.shard->space, room) + disk.vitals.reserved_bytes;
  if (after > layout_.LimitOf(disk, room)) return false;
  return room == Room::kForSwap ||
         after + growth <= DiskLimits(layout_.settings(), disk.capacity).HighMark();
}

bool MoveRules::Preferred(const ShardLayout& shard, NodeId node) const {
  return RateLeader(layout_, shard, node).fit == LeaderFit::kPreferred;
}

// If the leader's own replica moves, transfers will later find the preferred voter with the least
// load. False: there is none, although the present leader is preferred. `step.leader` is set even
// then.
bool MoveRules::ChooseLeader(PlanStep& step, const Copy& moving) const {
  const ShardLayout& shard = *step.shard;
  const DiskLoad& target = layout_.disks()[step.to];
  step.leader = goals_.LeaderOf(shard);
  if (step.leader != layout_.disks()[step.from].first || step.leader == target.first) return true;
  const Distribution& load = goals_.Of(Metric::kLoad);
  step.leader = target.first;
  bool found = Preferred(shard, target.node);
  for (const Copy& copy : shard.copies) {
    if (&copy == &moving || !copy.voter) continue;
    const DiskIndex node = layout_.disks()[copy.disk].first;
    if (!load.Has(node) || (found && load.Level(node) >= load.Level(step.leader))) continue;
    if (!Preferred(shard, copy.node)) continue;
    step.leader = node;
    found = true;
  }
  return found || !Preferred(shard, moving.node);
}

bool MoveRules::UndoesRecentMove(const PlanStep& step) const {
  const auto left = recently_left_.find(step.shard->id);
  return left != recently_left_.end() && left->second == layout_.disks()[step.to].id;
}

bool MoveRules::CouldLeadAfter(const PlanStep& step) const {
  const ShardLayout& shard = *step.shard;
  const Copy& copy = shard.copies.at(shard.CopyOn(step.from));
  const DiskLoad& target = layout_.disks()[step.to];
  // Loads change faster than replicas can move, so none goes back soon for that reason.
  if (UndoesRecentMove(step)) return false;
  // In another zone that has a replica, it could lose its vote to a learner.
  const bool may_lose_vote = target.zone_id != layout_.disks()[step.from].zone_id &&
                             layout_.Collisions(shard, &copy, target).all > 0 &&
                             !std::ranges::all_of(shard.copies, &Copy::voter);
  return copy.voter && !may_lose_vote && !layout_.view().placed_leaders.contains(shard.id) &&
         Preferred(shard, target.node);
}

std::pair<std::string, std::string> MoveRules::Explain(MoveObstacle obstacle,
                                                       const PlanStep& step) const {
  DECREE_CHECK(obstacle != MoveObstacle::kNone);
  const ShardLayout& shard = *step.shard;
  const Copy& copy = shard.copies.at(shard.CopyOn(step.from));
  const DiskLoad& target = layout_.disks()[step.to];
  switch (obstacle) {
    case MoveObstacle::kInFlight:
      return {"in_flight", "another move of the shard comes first"};
    case MoveObstacle::kDiffers:
      return {"unhealthy", "its replicas differ, and are kept as evidence"};
    case MoveObstacle::kResting:
      return {shard.FailedAt(target.id) ? "failed_before" : "resting", layout_.WhyFailed(shard)};
    case MoveObstacle::kNotLive:
      return {"not_live", "its copy on node " + ToString(copy.node) + " does not answer"};
    case MoveObstacle::kNotWhole:
      return {"not_whole", layout_.WhyAway(*layout_.AwayVoter(shard, &copy))};
    case MoveObstacle::kProbation:
      return {"probation", layout_.NameOf(target) + " was recently too full or unsteady"};
    case MoveObstacle::kReserve:
      return {"disk_full", layout_.NameOf(target) + " would lack the room to compact it"};
    case MoveObstacle::kZone:
      return {"zone", "zone " + target.zone + " has a copy already"};
    case MoveObstacle::kLeader:
      return {"no_voter", "no healthy, preferred node would be left to lead it"};
    default:
      break;
  }
  const std::string_view rule = layout_.Obstacle(shard, &copy, target);
  return {std::string(rule), layout_.WhyNot(rule, shard, target)};
}

}  // namespace decree::rebalance
