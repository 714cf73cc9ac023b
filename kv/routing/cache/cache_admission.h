// Decides which keys are worth caching. A cached key slows its next write, so a key is cached only
// from its second read on, and ever more rarely while its entries are revoked unread. Keys share
// the counters by their hash. Safety does not depend on any of this.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "kv/api/cache.h"

namespace decree {

class CacheAdmission {
 public:
  // It has several counters for each entry that the cache could hold.
  explicit CacheAdmission(std::uint64_t cache_bytes)
      : counters_(std::clamp<std::uint64_t>(cache_bytes / 64, 1U << 10, 1U << 24)) {}

  // Call it for each get that has missed. True: its answer should be cached.
  bool OnMiss(KeyHash key) {
    Counter& counter = counters_[key % counters_.size()];
    if (counter.seen != 0 && counter.skips == 0) return true;
    if (counter.seen != 0) {
      --counter.skips;
      return false;
    }
    // Otherwise every key would in time pass for one that was read before.
    if (++first_reads_ > counters_.size() / 2) {
      std::ranges::fill(counters_, Counter{});
      first_reads_ = 0;
    }
    counter.seen = 1;
    return false;
  }

  void OnRevoked(KeyHash key, bool was_used) {
    Counter& counter = counters_[key % counters_.size()];
    counter.backoff = (was_used ? counter.backoff / 2U : 2U * counter.backoff + 1) & kMaxBackoff;
    counter.skips = (counter.backoff / 2U) & kMaxBackoff;
  }

 private:
  static constexpr unsigned kMaxBackoff = 127;
  struct Counter {
    std::uint16_t seen : 1 = 0;
    std::uint16_t backoff : 7 = 0;
    std::uint16_t skips : 7 = 0;  // misses that are not cached
  };

  std::vector<Counter> counters_;
  std::size_t first_reads_ = 0;
};

}  // namespace decree
