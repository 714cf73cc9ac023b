// The newest ranges that a client's callers have seen, for the threads that group its keys. They
// are only a hint: a group that spans shards is still served. Thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>

#include "kv/api/shard_ranges.h"

namespace decree {

// Takes no lock in a store that has never split.
class SharedRanges {
 public:
  void Offer(const std::shared_ptr<const ShardRanges>& ranges) {
    if (!ranges || ranges->splits() <= splits_.load(std::memory_order_relaxed)) return;
    const std::lock_guard lock(mutex_);
    ranges_ = ranges;
    splits_ = ranges->splits();
  }

  // Null: no split is known.
  std::shared_ptr<const ShardRanges> Get() const {
    if (splits_ == 0) return nullptr;
    const std::lock_guard lock(mutex_);
    return ranges_;
  }

 private:
  mutable std::mutex mutex_;
  std::shared_ptr<const ShardRanges> ranges_;
  std::atomic<std::uint32_t> splits_{0};
};

}  // namespace decree
