// Counts what moves came to while this node led the placement group, for /metrics. Worker 0 only.
#pragma once

#include <set>

#include "rebalance/placement/placement.h"
#include "server/node/common/node_figures.h"

namespace decree::node {

class EndedMoves {
 public:
  // To be called after each change of the state. At the first time nothing counts: what has ended
  // before was for another leader to count.
  void Look(const rebalance::PlacementState& state);
  void Stop() { looks_ = false; }  // somebody else leads
  const MoveCounts& counts() const { return counts_; }

 private:
  void Count(const rebalance::MoveRecord& move);

  bool looks_ = false;
  MoveId last_;            // of those that have begun
  std::set<MoveId> open_;  // that had not ended yet
  MoveCounts counts_;
};

}  // namespace decree::node
