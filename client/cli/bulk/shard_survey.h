// Finds out which nodes respond and which shards still have a leader, for a partial backup.
#pragma once

#include <cstdint>
#include <set>
#include <vector>

#include "client/src/transport/node_calls.h"
#include "kv/api/shard_map.h"

namespace decree::cli {

struct ShardSurvey {
  ShardMap reachable;  // without the replicas on nodes that do not respond
  std::set<std::uint32_t> leaderless;  // places in `all`
};

// Blocking. Allows time for an election. kConflict: one of the shards has split.
Result<ShardSurvey> SurveyShards(client::NodeCalls& calls, const std::vector<ShardAtDepth>& all);

}  // namespace decree::cli
