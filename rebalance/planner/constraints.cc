#include "rebalance/planner/constraints.h"

#include "rebalance/planner/leader_preference.h"

namespace decree::rebalance {
namespace {

struct Constraint {
  Refusal refusal;
  Urgency from;  // more urgent steps ignore it
  bool (*refuses)(const PlanModel& model, const Step& step);
};

// A replica that was to leave the target would stay instead, so no bytes arrive.
const ReplicaModel* Staying(const Step& step) {
  const ReplicaModel* left = step.shard->Left(*step.to->node);
  return left && left->origin.disk == step.to ? left : nullptr;
}

bool HoldsReplica(const PlanModel& /*model*/, const Step& step) {
  const ReplicaModel* held = step.shard->On(*step.to->node);
  return held && (held->disk != step.from || step.from == step.to);
}

// A planned move can be sent elsewhere, but must not come to wait for a later one, or go where the
// last one failed.
bool DisturbsPlannedMove(const PlanModel& /*model*/, const Step& step) {
  if (const ReplicaModel* stays = Staying(step)) {
    if (stays->origin.stuck || step.to->room_promised) return true;
  }
  const ReplicaModel* mover = step.shard->On(step.from);
  const ReplicaModel* left = step.shard->Left(*step.to->node);
  const bool redirects = mover && mover->planned();
  const bool exchanges = left && left != mover;
  if (redirects && step.shard->FailedAt(*step.to)) return true;
  // The vote would stay where it is, although the earlier move may have been for that.
  if (exchanges && mover && left->disk && left->voter() != mover->voter()) return true;
  return (redirects && exchanges) || ((redirects || exchanges) && step.room >= Room::kForSwap);
}

// One more is for the placement group.
bool LacksFiles(const PlanModel& /*model*/, const Step& step) {
  const std::uint64_t most = step.to->vitals.max_replicas;
  return most != 0 && step.to->replicas + (step.shard->numbered() ? 1 : 0) >= most &&
         !Staying(step);
}

// If its reserve took the disk above the high mark, the replica would have to leave again.
bool LacksReserve(const PlanModel& model, const Step& step) {
  const std::uint64_t growth = step.to->ReserveGrowth(step.shard->space);
  if (growth == 0 && step.to->vitals.reserved_bytes == 0) return false;
  const std::uint64_t after = UsedAfter(step) + step.to->vitals.reserved_bytes;
  const std::uint64_t mark = DiskLimits(model.settings(), step.to->capacity).HighMark();
  return after > LimitOf(model, step) || (step.room != Room::kForSwap && after + growth > mark);
}

bool CrowdsZone(const PlanModel& /*model*/, const Step& step) {
  return step.from && step.shard->Collisions(step.from, *step.to) >
                          step.shard->Collisions(step.from, *step.from);
}

bool RemovesLastPreferredVoter(const PlanModel& model, const Step& step) {
  if (!step.from || IsPreferredLeader(model, *step.shard, *step.to->node)) return false;
  bool removes = false;
  for (const ReplicaModel& replica : step.shard->replicas) {
    if (!replica.voter() || !IsPreferredLeader(model, *step.shard, replica.node())) continue;
    if (replica.disk != step.from) return false;
    removes = true;
  }
  return removes;
}

using enum Refusal;
using Model = const PlanModel&;

constexpr std::array<Constraint, 6> kOnShard{{
    {kInFlight, Urgency::kRepair, [](Model, const Step& step) { return step.shard->busy; }},
    // Its replicas are evidence.
    {kDiffers, Urgency::kSpace,
     [](Model model, const Step& step) { return model.view().differing.contains(step.shard->id); }},
    {kResting, Urgency::kZones,
     [](Model model, const Step& step) { return model.RestsFromBalance(*step.shard); }},
    {kNotLive, Urgency::kZones,
     [](Model, const Step& step) { return step.from && !step.shard->On(step.from)->live(); }},
    // A Seal names caught-up voters only.
    {kNotWhole, Urgency::kDrain,
     [](Model model, const Step& step) { return !!model.AwayVoter(*step.shard, step.from); }},
    {kNoQuorum, Urgency::kRepair, [](Model, const Step& step) { return !step.shard->HasQuorum(); }},
}};

constexpr std::array<Constraint, 10> kOnTarget{{
    {kNotOpen, Urgency::kRepair, [](Model, const Step& step) { return !step.to->open(); }},
    {kNodeHoldsReplica, Urgency::kRepair, HoldsReplica},
    {kNotOpen, Urgency::kRepair,
     [](Model model, const Step& step) {
       return !model.view().Linked(step.shard->leader_id(), step.to->node->id);
     }},
    {kInFlight, Urgency::kRepair, DisturbsPlannedMove},
    {kOpenFiles, Urgency::kRepair, LacksFiles},
    {kDiskFull, Urgency::kRepair,
     [](Model model, const Step& step) {
       return UsedAfter(step) > LimitOf(model, step) && !Staying(step);
     }},
    {kZone, Urgency::kSpace, CrowdsZone},
    // The first half of a swap goes to the very disk that is too full.
    {kProbation, Urgency::kSpace,
     [](Model, const Step& step) { return step.to->on_probation && step.room != Room::kForSwap; }},
    {kReserve, Urgency::kSpace, LacksReserve},
    {kLeader, Urgency::kOptional, RemovesLastPreferredVoter},
}};

constexpr std::array<Constraint, 3> kOnTransfer{{
    // Its members are about to change, and with them perhaps its leader.
    {kInFlight, Urgency::kOptional, [](Model, const Step& step) { return step.shard->Changes(); }},
    {kNoVoter, Urgency::kRepair,
     [](Model model, const Step& step) {
       return step.to->node == step.shard->leader ||
              !model.CouldLead(*step.shard, *step.shard->On(step.to));
     }},
    {kNoVoter, Urgency::kZones,
     [](Model model, const Step& step) {
       return !IsPreferredLeader(model, *step.shard, *step.to->node);
     }},
}};

std::optional<Refusal> FirstRefusal(std::span<const Constraint> table, const PlanModel& model,
                                    const Step& step, Urgency urgency) {
  for (const Constraint& constraint : table) {
    if (urgency >= constraint.from && constraint.refuses(model, step)) return constraint.refusal;
  }
  return std::nullopt;
}

}  // namespace

std::optional<Refusal> CheckShard(const PlanModel& model, const Step& step, Urgency urgency) {
  return FirstRefusal(kOnShard, model, step, urgency);
}

std::optional<Refusal> CheckTarget(const PlanModel& model, const Step& step, Urgency urgency) {
  return FirstRefusal(kOnTarget, model, step, urgency);
}

std::optional<Refusal> Check(const PlanModel& model, const Step& step, Urgency urgency) {
  if (step.kind == Step::Kind::kTransfer) return FirstRefusal(kOnTransfer, model, step, urgency);
  const std::optional<Refusal> refusal = CheckShard(model, step, urgency);
  const bool copies = step.kind == Step::Kind::kMove && step.to != nullptr;
  return refusal || !copies ? refusal : CheckTarget(model, step, urgency);
}

std::uint64_t UsedAfter(const Step& step) {
  const DiskModel& disk = *step.to;
  const std::uint64_t used = disk.used + step.shard->space;
  // This near the top, the reserve decides whether the disk still takes writes.
  if (step.room == Room::kForRepair)
    return used + disk.vitals.reserved_bytes + disk.ReserveGrowth(step.shard->space);
  if (step.room != Room::kAfterDepartures) return used;
  return used - std::min(disk.used, disk.leaving + step.freed);
}

std::uint64_t LimitOf(const PlanModel& model, const Step& step) {
  const DiskLimits limits(model.settings(), step.to->capacity);
  if (step.room == Room::kForRepair) return limits.ForRepair();
  return step.room == Room::kForSwap ? limits.ForSwap() : limits.ForTarget();
}

}  // namespace decree::rebalance
