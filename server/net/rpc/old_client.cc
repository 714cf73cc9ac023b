#include "server/net/rpc/old_client.h"

#include "kv/api/shard_map.h"
#include "kv/api/split.h"

namespace decree::net {

std::optional<RpcResponse> TranslateForOldClient(Method method, const RpcResponse& response) {
  if (RangeInRefusal(response)) {
    RpcResponse refusal = response;
    refusal.code = Errc::kImpossible;
    refusal.detail += ", which this client library cannot follow; upgrade it";
    refusal.body.clear();
    return refusal;
  }
  if (method != Method::kGetMap || response.code != Errc::kOk) return std::nullopt;
  Result<ShardMap> map = Decode<ShardMap>(response.body);
  if (!map || map->children.empty()) return std::nullopt;
  map->children.clear();
  RpcResponse roots = response;
  roots.body = Encode(*map);
  return roots;
}

}  // namespace decree::net
