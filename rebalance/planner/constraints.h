// What a step must never do, whatever it gains. The table is in constraints.cc, and wording.h puts
// a refusal into words.
#pragma once

#include <optional>

#include "rebalance/planner/model.h"

namespace decree::rebalance {

enum class Refusal : std::uint8_t {
  // By a constraint.
  kInFlight,
  kDiffers,
  kResting,
  kFailedBefore,
  kNotLive,
  kNotWhole,
  kNoQuorum,
  kNotOpen,
  kNodeHoldsReplica,
  kOpenFiles,
  kDiskFull,
  kZone,
  kProbation,
  kReserve,
  kLeader,
  kNoVoter,
  // By a goal.
  kNoTarget,
  kAwaitsNode,
  kVoterAway,
  kSwitchedOff,
  kLoadSettles,
  kNotBetter,
  kInTurn,
};

// The more urgent a step is, the fewer constraints it obeys.
enum class Urgency : std::uint8_t { kRepair, kDrain, kZones, kSpace, kOptional };

// Each returns the first constraint that refuses.
std::optional<Refusal> Check(const PlanModel& model, const Step& step, Urgency urgency);
// Only those that hold wherever the replica on `step.from` goes.
std::optional<Refusal> CheckShard(const PlanModel& model, const Step& step, Urgency urgency);
// Only those on the target of a move.
std::optional<Refusal> CheckTarget(const PlanModel& model, const Step& step, Urgency urgency);

// The bytes used on a move's target afterwards, and their limit.
std::uint64_t UsedAfter(const Step& step);
std::uint64_t LimitOf(const PlanModel& model, const Step& step);

}  // namespace decree::rebalance
