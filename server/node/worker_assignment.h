// Decides which worker runs the control plane and which runs each shard.
#pragma once

#include <cstddef>

#include "kv/base/ids.h"

namespace decree::node {

// The first worker, because a node may have only one.
inline constexpr std::size_t kControlWorker = 0;

// The placement group shares a worker with the control plane, which reads its state directly.
inline std::size_t WorkerIndexOf(ShardId shard, std::size_t workers) {
  return shard == kPlacementShard ? kControlWorker : shard.value % workers;
}

}  // namespace decree::node
