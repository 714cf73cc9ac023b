#include "server/net/http/http_cors.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "kv/base/c_locale.h"
#include "kv/base/url.h"
#include "server/net/auth/access.h"
#include "server/net/auth/allowed_hosts.h"
#include "server/net/http/http_target.h"

namespace decree::net {
namespace {

// A browser sends lower case, with no path and no default port (RFC 6454, 6.2).
std::optional<std::string> NormalizeOrigin(const std::string& entry) {
  std::string origin = AsciiLower(entry);
  if (origin.ends_with('/')) origin.pop_back();
  const std::size_t separator = origin.find("://");
  if (separator == std::string::npos || separator == 0 ||
      origin.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789+-.") != separator) {
    return std::nullopt;
  }
  const std::string_view authority = std::string_view(origin).substr(separator + 3);
  const auto address = url::ParseHostPort(authority);
  if (!address || HostNameOf(authority).value_or("").empty()) return std::nullopt;
  if (address->port && !url::ParseAddress(authority)) return std::nullopt;
  const bool default_port = (origin.starts_with("http:") && address->port == "80") ||
                            (origin.starts_with("https:") && address->port == "443");
  if (default_port) origin.erase(origin.rfind(':'));
  return origin;
}

}  // namespace

Result<CorsOrigins> CorsOrigins::Parse(const std::vector<std::string>& entries) {
  CorsOrigins cors;
  for (const std::string& entry : entries) {
    auto origin = NormalizeOrigin(entry);
    if (!origin) {
      return Error(Errc::kInvalidArgument,
                   "cors-origins: '" + entry +
                       "' is not an origin such as https://app.example.com or "
                       "http://localhost:5173; list each one, without a path or a wildcard");
    }
    cors.origins_.push_back(*std::move(origin));
  }
  return cors;
}

void CorsOrigins::Apply(const std::optional<std::string>& origin, HttpRequest* request) const {
  if (origins_.empty()) return;
  const auto target = ParseTarget(request->target);
  if (!target || !IsData(target->path)) return;
  // Also without an Origin, or a cache would serve that response to a page that has one.
  request->cors_fields = "Vary: Origin\r\n";
  if (!origin || !std::ranges::contains(origins_, *origin)) return;
  request->from_cors_origin = true;
  request->cors_fields += "Access-Control-Allow-Origin: " + *origin +
                          "\r\nAccess-Control-Expose-Headers: ETag, Retry-After, Warning, "
                          "Decree-Expires-At, Decree-Shard, Decree-Epoch, Decree-Node, "
                          "Decree-Cluster, Decree-Store, Decree-Deleted\r\n";
}

std::optional<HttpResponse> PreflightResponse(const HttpRequest& request) {
  if (!request.from_cors_origin || request.method != "OPTIONS") return std::nullopt;
  HttpResponse response;
  response.status = 204;
  response.AddField("Access-Control-Allow-Methods", "GET, HEAD, PUT, DELETE, POST");
  // The wildcard admits tracing headers. It does not cover Authorization.
  response.AddField("Access-Control-Allow-Headers",
                    "Authorization, Content-Type, Idempotency-Key, If-Match, If-None-Match, "
                    "Last-Event-ID, Decree-Cluster, *");
  response.AddField("Access-Control-Max-Age", "600");
  return response;
}

}  // namespace decree::net
