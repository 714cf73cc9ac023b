// Finds out which nodes respond and which shards still have a leader, for a partial backup.
#pragma once

#include <cstdint>
#include <set>

#include "client/src/node_caller.h"
#include "kv/api/shard_map.h"

namespace decree::bulk {

struct ShardSurvey {
  ShardMap reachable;                  // without the nodes that do not respond, and their replicas
  std::set<std::uint32_t> leaderless;  // places in reachable.Ids()
};

// Blocking. The map without the nodes that do not respond, and with the splits that the
// others have applied: a lost quorum may have kept those from being published.
Result<ShardMap> FetchReachableMap(client::NodeCaller& calls);

// Blocking. Allows time for an election. kConflict: one of the shards has split.
Result<ShardSurvey> SurveyShards(client::NodeCaller& calls, const ShardMap& reachable);

}  // namespace decree::bulk
