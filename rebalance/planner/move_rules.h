// The rules that an optional move must keep, whatever it gains: the shard is whole, the target has
// room, the zones get no worse, and the shard keeps a voter that should lead.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "rebalance/planner/goals.h"

namespace decree::rebalance {

enum class MoveObstacle : std::uint8_t {
  kNone,
  kInFlight,
  kDiffers,
  kResting,
  kNotLive,
  kNotWhole,
  kTarget,  // as Layout::Obstacle says
  kProbation,
  kReserve,
  kZone,
  kLeader,
};

class MoveRules {
 public:
  MoveRules(Layout& layout, const Goals& goals);

  // If the move is allowed, this sets `step.leader`.
  MoveObstacle Check(PlanStep& step, Room room = Room::kNow) const;
  // Whether the leadership could follow an allowed move.
  bool CouldLeadAfter(const PlanStep& step) const;
  // The rule's name as in RejectedMove, and a sentence.
  std::pair<std::string, std::string> Explain(MoveObstacle obstacle, const PlanStep& step) const;
  bool UndoesRecentMove(const PlanStep& step) const;

 private:
  bool MustBeVacated(const ShardLayout& shard, const Copy& copy, NodeId node) const;
  bool LeavesRoomForReserve(const PlanStep& step, Room room) const;
  bool Preferred(const ShardLayout& shard, NodeId node) const;
  bool ChooseLeader(PlanStep& step, const Copy& moving) const;

  Layout& layout_;
  const Goals& goals_;
  std::map<ShardId, Incarnation> recently_left_;
};

}  // namespace decree::rebalance
