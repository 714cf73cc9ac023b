// Staggers the compactions of level 0 among the databases of one disk. Databases that are written
// equally fast reach their trigger in the same round of flushes. They would all compact during that
// round, and none during the next three.
#pragma once

#include <algorithm>
#include <mutex>

#include "kv/base/check.h"
#include "kv/engine/rocksdb/compaction/rocks_sizing.h"

namespace decree::store {

// A token bucket: each flush adds a token, and a compaction takes fewer than the flushes that led
// to it. So only databases that are in step wait, and afterwards they are apart. Thread-safe.
class CompactionStagger {
 public:
  // The trigger of level 0 for a flush, after which `tables` will wait for a compaction there.
  int TriggerForFlush(int tables) {
    DECREE_CHECK(tables >= 1);
    const std::lock_guard lock(mutex_);
    tokens_ = std::min(tokens_ + 1, kMaxTokens);
    if (tables < RocksSizing::kLevel0Tables) return RocksSizing::kLevel0Tables;
    if (tokens_ < kTokensPerCompaction && tables < RocksSizing::kDeferredLevel0Tables) {
      return RocksSizing::kDeferredLevel0Tables;
    }
    tokens_ = std::max(tokens_ - kTokensPerCompaction, 0);
    return RocksSizing::kLevel0Tables;
  }

 private:
  // An equal share of the databases then compacts in each round from the usual trigger to the
  // deferred one.
  static constexpr int kTokensPerCompaction =
      RocksSizing::kDeferredLevel0Tables - RocksSizing::kLevel0Tables + 1;
  static_assert(kTokensPerCompaction < RocksSizing::kLevel0Tables);
  static constexpr int kMaxTokens = 2 * kTokensPerCompaction;

  std::mutex mutex_;
  int tokens_ = kMaxTokens;
};

}  // namespace decree::store
