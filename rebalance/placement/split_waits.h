// Since when shards have had a reason to split. It is replicated from format level 4 on, so that a
// new placement leader does not wait again.
#pragma once

#include <cstdint>
#include <map>
#include <utility>

#include "decree/types.h"
#include "kv/base/codec.h"
#include "kv/base/ids.h"

namespace decree::rebalance {

// kSpace and kSaturation have no waiting time, so they are never stored.
enum class SplitCause : std::uint8_t { kSize, kNodes, kLoad, kSpace, kSaturation, kMax = kLoad };

// In replicated time. kNodes concerns the whole store, and is listed under shard 0.
using SplitWaits = std::map<std::pair<ShardId, SplitCause>, WallMs>;

// Replaces the stored waits. It changes no placement, so it is not in the audit log.
struct SetSplitWaits {
  SplitWaits waits;
  DECREE_FIELDS(waits)
};

}  // namespace decree::rebalance
