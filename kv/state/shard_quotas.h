// How much a shard may hold besides its keys. The configured limits are those of one shard among
// 64. From format level 4 on, a larger hash range gets proportionally more, so that a store's
// capacity does not depend on how few shards it has. All of this follows from the log.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "decree/types.h"
#include "kv/base/codec.h"
#include "kv/base/shard_range.h"

namespace decree::store {

struct HistoryLimits;
struct SessionLimits;

struct QuotaUsage {
  std::uint64_t answer_bytes = 0;
  std::uint64_t sessions = 0;
  std::uint64_t session_bytes = 0;
  std::uint64_t history_bytes = 0;
  std::uint64_t prefixes = 0;
  DECREE_FIELDS(answer_bytes, sessions, session_bytes, history_bytes, prefixes)
};

struct LimitFacts {
  Depth root_depth = 0;
  // Both halves of a split inherit everything. Until it has expired, it is added to their limits.
  WallMs split_ms = 0;
  QuotaUsage inherited = {};
  DECREE_FIELDS(root_depth, split_ms, inherited)
};

struct Quota {
  std::uint64_t own = 0;
  std::uint64_t inherited = 0;
  std::uint64_t unexpired = 0;  // of that, if it expires at an even rate

  std::uint64_t total() const { return own + inherited; }
  // How much of its own limit the shard uses. It exceeds 100 if the shard relies on the inherited
  // part, and is going to refuse when that ends.
  std::uint32_t Percent(std::uint64_t used) const {
    const std::uint64_t of_own = used - std::min(used, unexpired);
    return static_cast<std::uint32_t>(100 * of_own / std::max<std::uint64_t>(own, 1));
  }
};

// A shard that uses this much of a limit raises an alarm.
inline constexpr std::uint32_t kQuotaAlarmPercent = 80;

struct ShardQuotas {
  std::uint64_t scale = 1;  // the factor of every configured limit
  Quota answer_bytes;
  Quota sessions;
  Quota session_bytes;
  Quota history_bytes;
  Quota prefixes;
};

// `facts` is empty below format level 4, and `depth` is 0 for a shard that has never split.
ShardQuotas QuotasOf(const SessionLimits& sessions, const HistoryLimits& history,
                     const std::optional<LimitFacts>& facts, Depth depth, WallMs now);

}  // namespace decree::store
