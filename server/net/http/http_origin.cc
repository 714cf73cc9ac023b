#include "server/net/http/http_origin.h"

#include <boost/beast/core/string.hpp>

#include "kv/base/check.h"
#include "server/net/auth/allowed_hosts.h"

namespace decree::net {
namespace {

// Browsers send Sec-Fetch-Site only over HTTPS and to loopback. Elsewhere the evidence is a request
// that another origin can send only after a CORS preflight: one with a custom header, or with a
// method other than POST. Decree approves a preflight only where that origin is allowed anyway. The
// method counts only if just the port differs, in case a proxy approves preflights.
bool IsSameOriginBehindProxy(const HttpRequest& request, const OriginFields& fields,
                             std::string_view page) {
  const auto name = HostNameOf(page);
  if (!name || name->empty()) return false;
  if (fields.fetch_site) return *fields.fetch_site == "same-origin";
  return fields.requested_with || (request.verb != Verb::kPost && name == HostNameOf(request.host));
}

}  // namespace

std::optional<std::string_view> SameOriginPage(const HttpRequest& request,
                                               const OriginFields& fields) {
  DECREE_CHECK(fields.origin.has_value());
  const std::size_t scheme = fields.origin->find("://");
  if (scheme == std::string::npos) return std::nullopt;  // "null", as from a sandboxed page
  const std::string_view page = std::string_view(*fields.origin).substr(scheme + 3);
  if (boost::beast::iequals(page, request.host)) return page;
  return IsSameOriginBehindProxy(request, fields, page) ? std::optional(page) : std::nullopt;
}

}  // namespace decree::net
