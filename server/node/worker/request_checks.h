// What a worker checks before a request reaches a replica. A failed check is the response.
#pragma once

#include "kv/api/cache.h"
#include "kv/api/command.h"
#include "kv/api/read_many.h"
#include "kv/api/shard_map.h"
#include "kv/api/transaction.h"
#include "kv/base/format_level.h"

namespace decree::node {

// The limits of kv/api/limits.h, and that every key belongs to `shard`: a key in the log of another
// shard could never be found. `map` is null if the node has none yet. `depth` is the request's.
Status CheckRequest(const ReadRequest& read, ShardId shard, const ShardMap* map, Depth depth = 0);
Status CheckRequest(const CacheFill& fill, ShardId shard, const ShardMap* map, Depth depth);
Status CheckRequest(const ReadManyRequest& read, ShardId shard, const ShardMap* map,
                    Depth depth = 0);
Status CheckRequest(const txn::ReadBatch& read, ShardId shard, const ShardMap* map,
                    Depth depth = 0);
// Also that the format level allows the command (F2). `shard` must be the home of a batch across
// shards.
Status CheckRequest(const CommandView& command, ShardId shard, const ShardMap* map,
                    Depth depth = 0);

}  // namespace decree::node
