#include "rebalance/planner/planner.h"

#include <array>
#include <xxhash.h>

#include <algorithm>

#include "rebalance/planner/planner_passes.h"

namespace decree::rebalance {

std::string_view NameOf(Goal goal) {
  constexpr std::array kNames = {"replicas", "zones", "space", "leaders", "load", "balance"};
  return kNames.at(static_cast<std::size_t>(goal));
}

// A transfer costs almost nothing and cannot worsen the zones or the space. Transfers are therefore
// planned before the moves for those goals, which may take hours.
Plan MakePlan(const ClusterView& view, std::size_t limit) {
  Plan plan;
  if (!view.state || !view.state->bootstrapped()) return plan;
  Layout layout(view, plan);
  plan.spread_before = layout.Spread();
  PlanRepairs(layout, plan, limit);
  PlanDrains(layout, plan, limit);
  PlanDepartures(layout, plan, limit);
  PlanPreferredLeaders(layout, plan, limit);
  PlanTransfersByLoad(layout, plan, limit);
  PlanZones(layout, plan, limit);
  PlanMovesForGoals(layout, plan, limit);
  layout.DropIdleMoves();
  PlanTransfersByCount(layout, plan, limit);
  plan.spread_after = layout.Spread();
  return plan;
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
  Plan unused;
  return view.state && view.state->bootstrapped() ? Layout(view, unused).Spread() : 0;
}

}  // namespace decree::rebalance
