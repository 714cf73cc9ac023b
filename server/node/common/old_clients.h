// What a node knows about the clients that cannot follow a split.
#pragma once

#include <array>
#include <atomic>

#include "kv/api/shard_map.h"

namespace decree::node {

class OldClients {
 public:
  // X23: which shards they may no longer use. Any thread.
  void Follow(const ShardMap& map) {
    for (const auto& [id, entry] : map.children) has_split_.at(ParentOf(id).value) = true;
  }
  bool HasSplit(ShardId shard) const {
    return shard.value < kMaxShards && has_split_.at(shard.value);
  }

 private:
  std::array<std::atomic<bool>, kMaxShards> has_split_{};
};

}  // namespace decree::node
