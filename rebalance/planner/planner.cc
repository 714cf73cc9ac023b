#include "rebalance/planner/planner.h"

#include <xxhash.h>

#include <array>

#include "rebalance/planner/goals/goals.h"

namespace decree::rebalance {
namespace {

// The most important first. A transfer costs almost nothing, and cannot worsen the zones or the
// space. Transfers therefore come before the moves for those goals, which may take hours.
constexpr std::array<GoalFactory, 14> kGoals = {
    MakeRepairGoal,     MakeVoteGoal,        MakeDrainGoal,    MakeDepartureGoal,
    MakePreferenceGoal, MakeLeaderLoadGoal,  MakeMinorityGoal, MakeZoneGoal,
    MakeSpaceGoal,      MakeAllShardsGoal,   MakeLoadGoal,     MakeReplicaCountGoal,
    MakeBytesGoal,      MakeLeaderCountGoal,
};

double SpreadOf(const PlanModel& model) {
  double low = 0;
  double high = 0;
  double sum = 0;
  double disks = 0;
  for (const DiskModel& disk : model.disks()) {
    if (!disk.has_share() || disk.node->all_shards) continue;
    const double level = static_cast<double>(disk.replicas) / disk.weight;
    low = disks > 0 ? std::min(low, level) : level;
    high = std::max(high, level);
    sum += level;
    ++disks;
  }
  return sum > 0 ? (high - low) / (sum / disks) : 0;
}

}  // namespace

std::string_view NameOf(Goal goal) {
  constexpr std::array kNames = {"replicas", "zones", "space",  "all_shards",
                                 "leaders",  "load",  "balance"};
  return kNames.at(static_cast<std::size_t>(goal));
}

Plan MakePlan(const ClusterView& view, std::size_t limit) {
  if (!view.state || !view.state->bootstrapped()) return {};
  PlanModel model(view);
  const double spread_before = SpreadOf(model);
  Plan plan = Search(model, kGoals, limit);
  plan.spread_before = spread_before;
  plan.spread_after = SpreadOf(model);
  return plan;
}

std::string DrainObstacle(const ClusterView& view) {
  PlanModel model(view);
  Search(model, std::array{MakeRepairGoal, MakeDrainGoal}, SIZE_MAX);
  for (const ShardModel& shard : model.shards()) {
    for (const ReplicaModel& replica : shard.replicas) {
      const Urgency urgency = replica.lost() ? Urgency::kRepair : Urgency::kDrain;
      const DiskModel* from = replica.disk;
      if (!model.IsAskedAbout(*from) || CheckShard(model, {&shard, from}, urgency)) continue;
      const bool full = std::ranges::any_of(model.disks(), [&](const DiskModel& disk) {
        return CheckTarget(model, {&shard, from, &disk}, urgency) == Refusal::kDiskFull;
      });
      return (shard.numbered() ? "shard " + ToString(shard.id) : "the placement group") +
             " has no other place for its copy: " +
             (full ? "the disks that could take it are too full: "
                   : "no other node can take it: ") +
             WhyNoTarget(model, shard, from);
    }
  }
  return {};
}

std::uint64_t NumberOf(const Plan& plan) {
  std::string what;
  for (PlannedMove move : plan.moves) {
    move.start.reason.clear();
    what += Encode(move.start);
  }
  for (const PlannedTransfer& transfer : plan.transfers) {
    what += Encode(NoteTransfer{transfer.shard, transfer.from, transfer.to, {}});
  }
  return XXH3_64bits(what.data(), what.size()) >> 24;
}

double Spread(const ClusterView& view) {
  return view.state && view.state->bootstrapped() ? SpreadOf(PlanModel(view)) : 0;
}

}  // namespace decree::rebalance
