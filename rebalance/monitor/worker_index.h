// Which of a node's workers runs a shard.
#pragma once

#include <cstddef>

#include "kv/base/ids.h"

namespace decree::rebalance {

inline constexpr std::size_t kControlWorker = 0;

// The placement group shares a worker with the control plane, which reads its state directly.
inline std::size_t WorkerIndexOf(ShardId shard, std::size_t workers) {
  return shard == kPlacementShard ? kControlWorker : shard.value % workers;
}

}  // namespace decree::rebalance
