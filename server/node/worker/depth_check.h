// X2: a replica serves a client's request only if both have the same view of the shard's range.
#pragma once

#include <optional>

#include "kv/api/rpc.h"
#include "kv/base/bug.h"
#include "server/node/replica/shard_host.h"

namespace decree::node {

// None: the request may go on. kUnavailable: the replica has yet to apply a split.
inline std::optional<RpcResponse> CheckDepth(const ShardHost& host, Depth depth) {
  const bool is_twin =
      host.depth() != 0 && !host.facts().split.range.IsAfterSplitOf(host.key().shard);
  if (depth == host.depth() && !is_twin) return std::nullopt;
  if (depth < host.depth() && !is_twin) return host.SplitRefusal();
  if (DECREE_BUG(SHALLOWER_REPLICA_SERVES)) return std::nullopt;
  RpcResponse behind = host.Refusal();
  behind.code = Errc::kUnavailable;
  behind.detail =
      "this replica has not yet applied the split of shard " + ToString(host.key().shard);
  return behind;
}

}  // namespace decree::node
