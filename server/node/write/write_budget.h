// Bounds the client writes that a worker holds, from their arrival until they are answered or wait
// for a lock. It refuses a write if there is no memory for it, or if it would time out anyway.
#pragma once

#include <cstddef>
#include <cstdint>

#include "kv/base/check.h"
#include "kv/base/flat_map.h"
#include "kv/base/ids.h"
#include "kv/base/time.h"

namespace decree::node {

class WriteBudget {
 public:
  // With fewer writes in progress, high latency means distant replicas rather than overload.
  static constexpr std::size_t kFewWrites = 512;

  explicit WriteBudget(std::size_t max_bytes) : max_bytes_(max_bytes) {}

  // `timeout` is the sender's. A shard may hold no more than what is still free, so shards that are
  // stuck always leave room for the others. A store's `only_shard` needs to leave none.
  bool Admits(ShardId shard, std::size_t bytes, Duration timeout, bool only_shard = false) const {
    if (writes_ >= kFewWrites && last_latency_ > timeout / 2) return false;
    const auto held = shard_bytes_.find(shard.value);
    const std::size_t of_shard = only_shard || held == shard_bytes_.end() ? 0 : held->second;
    return writes_ == 0 || total_bytes_ + of_shard + bytes <= max_bytes_;
  }
  void Take(ShardId shard, std::size_t bytes) {
    ++writes_;
    total_bytes_ += bytes;
    shard_bytes_[shard.value] += bytes;
  }
  void Release(ShardId shard, std::size_t bytes) {
    std::size_t& held = shard_bytes_[shard.value];
    DECREE_CHECK(writes_ > 0 && held >= bytes);
    --writes_;
    total_bytes_ -= bytes;
    held -= bytes;
  }
  void OnSucceeded(Duration latency) { last_latency_ = latency; }
  std::size_t writes() const { return writes_; }

 private:
  const std::size_t max_bytes_;
  std::size_t writes_ = 0;
  std::size_t total_bytes_ = 0;
  FlatMap<std::uint64_t, std::size_t> shard_bytes_;
  Duration last_latency_{};
};

}  // namespace decree::node
