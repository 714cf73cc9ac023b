#include "server/net/http/handlers/http_versions.h"

#include <boost/json.hpp>
#include <string>

#include "kv/routing/consistent_read.h"
#include "server/net/http/handlers/http_kv.h"

namespace decree::net {

std::optional<HttpResponse> ParseVersionsRequest(const HttpRequest& request, const Target& target,
                                                 Operation* operation) {
  if (!request.safe()) return MethodNotAllowed(request.method, "GET, HEAD");
  // It accepts a timeout as every route does, but waits for no shard that long.
  for (const auto& [name, value] : target.query) {
    if (name != "timeout") return BadRequest("unknown parameter '" + name + "'");
    if (const auto timeout = ParseTimeout(value); !timeout) {
      return BadRequest(timeout.error().detail());
    }
  }
  *operation = ShardVersionsOperation();
  return std::nullopt;
}

// Shards that have not answered are left out, so it has no error.
HttpResponse VersionsResponse(const OperationResult& result) {
  boost::json::object versions;
  for (const ReadPart& part : result.parts) {
    if (part.stamp) versions[ToString(part.shard.id)] = std::to_string(part.stamp->version);
  }
  return {.content_type = "application/json",
          .body = boost::json::serialize(boost::json::object{{"versions", std::move(versions)}})};
}

}  // namespace decree::net
