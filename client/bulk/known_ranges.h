// How the shards have split, as far as a client has heard.
#pragma once

#include <cstdint>
#include <string_view>

#include "decree/client.h"
#include "decree/client_backend.h"
#include "kv/api/shard_map.h"

namespace decree::bulk {

// `roots` is what ShardCount has returned.
inline ShardRanges KnownRanges(const Client& db, std::uint32_t roots) {
  const auto known = detail::BackendOf(db)->KnownRanges();
  return known ? *known : ShardRanges(roots);
}

// For grouping writes. An old answer only costs time, because a batch may span shards.
inline ShardId LikelyShardOf(std::string_view key, const Client& db, std::uint32_t roots) {
  const auto known = detail::BackendOf(db)->KnownRanges();
  return known ? known->Locate(key) : ShardOf(key, roots);
}

}  // namespace decree::bulk
