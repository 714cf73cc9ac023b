// X22 and X23: what a client library of protocol 1 or 2 is told once shards have split. It keeps
// the roots as its map, and gets a final error from a root that has split.
#pragma once

#include <optional>

#include "kv/api/rpc.h"

namespace decree::net {

// The response to send in place of `response`. None: it can be sent as it is.
std::optional<RpcResponse> TranslateForOldClient(Method method, const RpcResponse& response);

// The shard whose replicas the request compares. An old `decree check` asks only for the roots, and
// would take one half for the whole.
std::optional<ShardId> ShardCheckedBy(const RpcRequest& request);
RpcResponse RefuseOldClient(ShardId split);

}  // namespace decree::net
