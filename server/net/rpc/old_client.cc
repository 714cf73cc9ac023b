#include "server/net/rpc/old_client.h"

#include <charconv>
#include <string_view>

#include "kv/api/shard_map.h"
#include "kv/api/split.h"
#include "kv/base/bug.h"

namespace decree::net {

RpcResponse RefuseOldClient(ShardId split) {
  return {.code = Errc::kImpossible,
          .detail = "shard " + ToString(split) +
                    " has split, which this client library cannot follow; upgrade it"};
}

std::optional<ShardId> ShardCheckedBy(const RpcRequest& request) {
  constexpr std::string_view kShards = "/v1/admin/shards/";
  if (request.method != Method::kAdmin) return std::nullopt;
  const Result<AdminRequest> admin = DecodeRequest<Method::kAdmin>(request);
  if (!admin || !admin->target.starts_with(kShards)) return std::nullopt;
  const std::string_view rest = std::string_view(admin->target).substr(kShards.size());
  ShardId shard;
  const auto parsed = std::from_chars(rest.begin(), rest.end(), shard.value);
  const bool checks = std::string_view(parsed.ptr, rest.end()).starts_with(":check");
  return parsed.ec == std::errc() && checks ? std::optional(shard) : std::nullopt;
}

std::optional<RpcResponse> TranslateForOldClient(Method method, const RpcResponse& response) {
  const auto range = RangeInRefusal(response);
  if (range && !DECREE_BUG(OLD_CLIENT_NOT_REFUSED)) return RefuseOldClient(range->shard);
  if (method != Method::kGetMap || response.code != Errc::kOk) return std::nullopt;
  Result<ShardMap> map = DecodeResponse<Method::kGetMap>(response);
  if (!map || map->children.empty()) return std::nullopt;
  if (!DECREE_BUG(OLD_CLIENT_GETS_CHILDREN)) map->children.clear();
  RpcResponse roots = response;
  roots.body = Encode(*map);
  return roots;
}

}  // namespace decree::net
