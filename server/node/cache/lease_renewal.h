// Method::kRenewCache: passes each registration to its shard, on whichever worker that lives, and
// answers with all the grants at once.
#pragma once

#include "kv/api/cache.h"
#include "server/node/cache/cache_service.h"
#include "server/node/context/shard_table.h"
#include "server/node/context/worker_env.h"

namespace decree::node {

// Call it on `worker`. `shards` must live as long as the workers run.
void RenewCacheLeases(WorkerEnv& worker, const ShardTable<CacheService>& shards,
                      CacheRenewal renewal, RpcReply&& reply);

}  // namespace decree::node
