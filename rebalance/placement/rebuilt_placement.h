// The placement state of a single node whose placement group has lost its rows.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "kv/upgrade/old_levels.h"
#include "rebalance/placement/placement.h"

namespace decree::rebalance {

struct RebuiltPlacement {
  ShardMap map;  // with its version
  NodeRecord node;
  FormatLevel format_level = kUnrecordedLevel;
  std::uint32_t replicas = 0;
  bool splits = false;
  TokenList tokens;
  // At or above every id that was given out.
  ReplicaId last_replica;
  MoveId last_move;
  DecreeRecord first_decree;  // of the new decree log
};

// For PlacementState::FromRows. All other settings have their defaults, and no move is active.
std::vector<std::pair<std::string, std::string>> RowsOf(const RebuiltPlacement& rebuilt);

}  // namespace decree::rebalance
