// How far the shared feeds of a WatchHub have come. A watch that is attached to a feed has that
// feed's position, so it stores none of its own.
#pragma once

#include <cstdint>
#include <map>
#include <set>

#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/ids.h"
#include "kv/base/time.h"

namespace decree {

struct FeedPosition {
  std::uint64_t after = 0;  // all events up to this version have been delivered
  WallMs time_ms = 0;       // and so have all from before this time
};

class FeedPositions {
 public:
  // Returns null if the shard has no feed, or if that has not started.
  const FeedPosition* Find(ShardId shard) const {
    const auto found = positions_.find(shard);
    return found == positions_.end() ? nullptr : &found->second;
  }
  const FeedPosition& At(ShardId shard) const { return positions_.at(shard); }
  // There must be a position.
  WallMs earliest() const {
    DECREE_CHECK(!times_.empty());
    return DECREE_BUG(CURSOR_OF_THE_LATEST) ? *times_.rbegin() : *times_.begin();
  }

  void Set(ShardId shard, FeedPosition position) {
    const auto [entry, is_new] = positions_.try_emplace(shard, position);
    if (!is_new) times_.erase(times_.find(entry->second.time_ms));
    entry->second = position;
    times_.insert(position.time_ms);
  }
  void Erase(ShardId shard) {
    const auto erased = positions_.extract(shard);
    if (erased) times_.erase(times_.find(erased.mapped().time_ms));
  }

 private:
  std::map<ShardId, FeedPosition> positions_;
  std::multiset<WallMs> times_;
};

}  // namespace decree
