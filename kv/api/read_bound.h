// What a read asks of a shard when it says how stale it may be.
#pragma once

#include "decree/types.h"

namespace decree {

// A bound on staleness is met by a linearizable read, which is never stale.
inline Consistency ConsistencyOf(const ReadOptions& options) {
  const bool bounded =
      options.consistency == Consistency::kStale && options.max_staleness.count() > 0;
  return bounded ? Consistency::kLinearizable : options.consistency;
}

// Requests have no kPerShard, because one shard's answer always shows one instant.
inline Consistency AtOneShard(Consistency consistency) {
  return consistency == Consistency::kPerShard ? Consistency::kLinearizable : consistency;
}

}  // namespace decree
