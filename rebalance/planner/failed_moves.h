// What a shard's last moves say of its next one. Those that were rolled back since its last success
// would likely fail again: the shard rests for a while, and goes elsewhere if it can. Pure; the
// records are replicated, so a new placement leader rests as the old one did.
#pragma once

#include <cstddef>
#include <map>
#include <set>
#include <string>

#include "rebalance/placement/placement.h"

namespace decree::rebalance {

struct FailedMoves {
  std::size_t count = 0;
  std::set<Incarnation> targets;  // the disks that they were to
  WallMs last_ms = 0;             // the end of the newest
  WallMs longest_ms = 0;          // what the longest of them took
  std::string error;              // of the newest
};

// Shards whose newest ended move was rolled back.
std::map<ShardId, FailedMoves> FailedMovesOf(const PlacementState& state);

// 1 s, 2 s, 4 s... up to 64 s after the newest. Balance is no hurry, and one that fails has cost
// much for nothing: it rests ten times as long as the longest of them took, up to ten minutes,
// or ten minutes per GiB of a larger shard.
WallMs RestsUntil(const FailedMoves& failed, MoveCause next, std::uint64_t shard_bytes = 0);

// "its last 2 moves were rolled back (its disk is full), and it rests for another 3 s".
std::string Describe(const FailedMoves& failed, WallMs rests_until, WallMs now);

}  // namespace decree::rebalance
