// The consensus options of one shard, derived from those of the node.
#pragma once

#include <algorithm>

#include "consensus/replica.h"
#include "kv/base/ids.h"

namespace decree::node {

// The placement group never sleeps: it notices lost nodes, and wakes others for them. Its
// heartbeats are most of an idle node's work, so they go out half as often if the timeouts allow.
inline consensus::Options OptionsOfShard(ShardId shard, consensus::Options options) {
  if (shard != kPlacementShard) {
    // The default heartbeat comes first. Otherwise most puts to a node with many shards would cost
    // two more messages.
    options.announce_after = std::max<Duration>(options.announce_after, 50ms);
    options.grants_read_leases = true;  // the followers decide whether to ask
    return options;
  }
  options.sleep_after = {};
  const bool keeps_lease = !options.leases || 4 * options.heartbeat <= options.lease;
  if (keeps_lease && 5 * options.heartbeat <= options.election_min) options.heartbeat *= 2;
  return options;
}

}  // namespace decree::node
