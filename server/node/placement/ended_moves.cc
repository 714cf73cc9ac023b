#include "server/node/placement/ended_moves.h"

#include <algorithm>
#include <utility>

namespace decree::node {

void EndedMoves::Look(const rebalance::PlacementState& state) {
  if (!std::exchange(looks_, true)) {
    open_.clear();
    for (const rebalance::MoveRecord* move : state.ActiveMoves()) open_.insert(move->id);
    last_ = state.moves().empty() ? MoveId{} : state.moves().rbegin()->first;
    return;
  }
  for (auto begun = state.moves().upper_bound(last_); begun != state.moves().end(); ++begun) {
    open_.insert(begun->first);
    last_ = begun->first;
  }
  std::erase_if(open_, [&](MoveId id) {
    const rebalance::MoveRecord* move = state.Move(id);
    if (move != nullptr && !rebalance::IsFinal(move->stage)) return false;
    if (move != nullptr) Count(*move);
    return true;
  });
}

void EndedMoves::Count(const rebalance::MoveRecord& move) {
  if (move.splits()) {
    ++(move.stage == rebalance::Stage::kDone ? counts_.splits_done : counts_.splits_rolled_back);
  }
  ++(move.stage == rebalance::Stage::kDone ? counts_.done : counts_.rolled_back);
  const WallMs took = std::max(move.finished_ms, move.created_ms) - move.created_ms;
  counts_.durations.Record(milliseconds(took));
  if (move.switch_pause_ms) counts_.pauses.Record(milliseconds(*move.switch_pause_ms));
}

}  // namespace decree::node
