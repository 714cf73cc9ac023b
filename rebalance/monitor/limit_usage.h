// How close shards are to their limits, for metrics and alarms.
#pragma once

#include <array>
#include <cstdint>

#include "kv/base/codec.h"
#include "kv/base/ids.h"

namespace decree::rebalance {

struct ShardLimit {
  const char* name;         // in metrics and alarms
  const char* consequence;  // of reaching it
};

// Reports list the limits in this order, so new ones go at the end.
inline constexpr std::array kShardLimits = {
    ShardLimit{"idempotency_keys", "writes with a new idempotency key are refused"},
    ShardLimit{"sessions", "the least recently used client sessions end"},
    ShardLimit{"watch_history", "watchers that are a minute behind are reset"},
    ShardLimit{"watched_prefixes",
               "writes to other keys can reset the watchers of further prefixes"},
    ShardLimit{"waiting_reads", "reads that need the disk are refused"},
    ShardLimit{"lock_waiters", "requests for locked keys are refused"},
    ShardLimit{"transactions", "batches across shards are refused"}};

using LimitPercents = std::array<std::uint32_t, kShardLimits.size()>;

// What replicas store in order to answer repeated writes.
struct RememberedResponses {
  std::uint64_t sessions = 0;
  std::uint64_t session_bytes = 0;
  std::uint64_t idempotency_bytes = 0;
  bool operator==(const RememberedResponses&) const = default;
};

// The shard on a node that is closest to one limit.
struct LimitUsage {
  ShardId shard;
  std::uint32_t percent = 0;
  bool operator==(const LimitUsage&) const = default;
  DECREE_FIELDS(shard, percent)
};

}  // namespace decree::rebalance
