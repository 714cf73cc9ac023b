// The passes of a plan, in their order. Each adds moves to the layout's plan until `limit`.
#pragma once

#include "rebalance/planner/layout.h"

namespace decree::rebalance {

// Lost copies are replaced and missing ones added; learners that wait for their vote are promoted.
void PlanRepairs(Layout& layout, Plan& plan, std::size_t limit);
// Nodes and disks that are being drained are emptied.
void PlanDrains(Layout& layout, Plan& plan, std::size_t limit);
// Copies that share a zone go where they share none, or fewer.
void PlanZones(Layout& layout, Plan& plan, std::size_t limit);
// Moves and swaps for space, load and balance, until none improves a goal (goals.h).
void PlanMovesForGoals(Layout& layout, Plan& plan, std::size_t limit);
// Leaders go off nodes that are drained or under maintenance, to the voters on open nodes that lead
// least.
void PlanDepartures(Layout& layout, Plan& plan, std::size_t limit);
// Leaders go to `leader_zones`, or off nodes that are unhealthy or far from a quorum.
void PlanPreferredLeaders(Layout& layout, Plan& plan, std::size_t limit);
// Operations a second are evened out over the nodes by handing leaderships over.
void PlanTransfersByLoad(Layout& layout, Plan& plan, std::size_t limit);
// In a cluster without load, the number of leaders is.
void PlanTransfersByCount(Layout& layout, Plan& plan, std::size_t limit);

}  // namespace decree::rebalance
