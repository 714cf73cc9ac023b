#include "rebalance/planner/failed_moves.h"

#include <algorithm>

namespace decree::rebalance {
namespace {

constexpr std::size_t kMostDoublings = 6;
constexpr WallMs kFirstRestMs = 1'000;
constexpr WallMs kBalanceRestTimes = 10;
constexpr WallMs kMostBalanceRestMs = 600'000;

}  // namespace

std::map<ShardId, FailedMoves> FailedMovesOf(const PlacementState& state) {
  std::map<ShardId, FailedMoves> failed;
  std::set<ShardId> succeeded;
  for (auto it = state.moves().rbegin(); it != state.moves().rend(); ++it) {
    const MoveRecord& move = it->second;
    if (!IsFinal(move.stage) || move.splits() || succeeded.contains(move.shard)) continue;
    if (move.stage == Stage::kDone) {
      succeeded.insert(move.shard);
      continue;
    }
    FailedMoves& shard = failed[move.shard];
    if (shard.count++ == 0) {
      shard.last_ms = move.finished_ms;
      shard.error = move.error;
    }
    if (move.target.replica) shard.targets.insert(move.target.disk);
    const WallMs took = std::max(move.finished_ms, move.created_ms) - move.created_ms;
    shard.longest_ms = std::max(shard.longest_ms, took);
  }
  return failed;
}

WallMs RestsUntil(const FailedMoves& failed, MoveCause next, std::uint64_t shard_bytes) {
  if (failed.count == 0) return 0;
  WallMs rest = kFirstRestMs << std::min(failed.count - 1, kMostDoublings);
  if (next == MoveCause::kBalance) {
    const WallMs most = kMostBalanceRestMs * std::max<std::uint64_t>(1, shard_bytes >> 30);
    rest = std::max(rest, std::min(failed.longest_ms * kBalanceRestTimes, most));
  }
  return failed.last_ms + rest;
}

std::string Describe(const FailedMoves& failed, WallMs rests_until, WallMs now) {
  const bool one = failed.count == 1;
  std::string text =
      one ? "its last move was" : "its last " + std::to_string(failed.count) + " moves were";
  text += " rolled back";
  if (!failed.error.empty()) text += " (" + failed.error + ")";
  if (now >= rests_until) return text;
  return text + ", and it rests for another " + std::to_string((rests_until - now + 999) / 1000) +
         " s";
}

}  // namespace decree::rebalance
