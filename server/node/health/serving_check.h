// Answers GET /readyz?serving=true from what the node already knows, so a probe costs no call.
#pragma once

#include "decree/result.h"
#include "kv/api/shard_map.h"
#include "server/node/health/peer_monitor.h"

namespace decree::node {

// kUnavailable: for five seconds, this node has reached a majority of no shard's voters.
Status CheckServing(const ShardMap& map, const PeerMonitor& peers);

}  // namespace decree::node
