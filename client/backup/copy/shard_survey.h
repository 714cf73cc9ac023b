// Finds out which nodes respond and which shards still have a leader, for a partial backup.
#pragma once

#include <cstdint>
#include <set>

#include "client/src/node_caller.h"
#include "kv/api/shard_map.h"

namespace decree::bulk {

// Blocking. The map without the nodes that do not respond, and with the splits that the
// others have applied: a lost quorum may have kept those from being published.
Result<ShardMap> FetchReachableMap(client::NodeCaller& calls);

// Blocking. Their places in the map's ranges. Allows time for an election. kConflict: one of the
// shards has split.
Result<std::set<std::uint32_t>> FindLeaderlessShards(client::NodeCaller& calls,
                                                     const ShardMap& reachable);

}  // namespace decree::bulk
