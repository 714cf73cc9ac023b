// What a node knows about the clients that cannot follow a split.
#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <string>
#include <utility>

#include "kv/api/shard_map.h"
#include "kv/base/time.h"

namespace decree::node {

class OldClients {
 public:
  static constexpr Duration kRememberedFor = std::chrono::hours(24);

  // X24. These two run on the control executor.
  void Note(std::string address, Instant now) {
    address_ = std::move(address);
    seen_at_ = now;
  }
  std::string Recent(Instant now) const {  // empty: there was none lately
    return now - seen_at_ < kRememberedFor ? address_ : std::string();
  }

  // X23: which shards they may no longer use. Any thread.
  void Follow(const ShardMap& map) {
    for (const auto& [id, entry] : map.children) has_split_.at(ParentOf(id).value) = true;
  }
  bool HasSplit(ShardId shard) const {
    return shard.value < kMaxShards && has_split_.at(shard.value);
  }

 private:
  std::string address_;
  Instant seen_at_;
  std::array<std::atomic<bool>, kMaxShards> has_split_{};
};

}  // namespace decree::node
