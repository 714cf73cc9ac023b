// Judges quorums from what the node already knows, so that it needs no call and no placement
// leader.
#pragma once

#include <string>

#include "decree/result.h"
#include "kv/api/shard_map.h"
#include "server/node/health/peer_monitor.h"

namespace decree::node {

// Answers GET /readyz?serving=true.
// kUnavailable: for five seconds, this node has reached a majority of no shard's voters.
Status CheckServing(const ShardMap& map, const PeerMonitor& peers);

// If this node reaches no majority of the placement group: which groups have lost their quorum, and
// which nodes to bring back. Otherwise empty.
std::string DescribeLostQuorums(const ShardMap& map, const PeerMonitor& peers);

}  // namespace decree::node
