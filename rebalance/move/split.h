// NextAction for a split. It has the stages of a move, with twins in place of the target, and no
// source to clean up (docs/internals/splits.md).
#pragma once

#include "rebalance/move/move.h"

namespace decree::rebalance {

// The Split's twins are in `next_voters` and `next_learners`. For AddLearner and RemoveLearner all
// of them are in `next_learners`. An action on one twin names it in `to`.
Action NextSplitAction(const MoveRecord& move, const MoveView& view);

}  // namespace decree::rebalance
