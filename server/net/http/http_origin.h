// Whether a browser's request comes from a page of this node (protection against CSRF). Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "server/net/http/http_message.h"

namespace decree::net {

// The request headers that say which page sent a request.
struct OriginFields {
  std::optional<std::string> origin;
  std::optional<std::string> fetch_site;  // Sec-Fetch-Site
  bool requested_with = false;            // X-Requested-With is present
};

// The host and port of `fields.origin`, which must be set, if that page has the origin to which the
// browser sent the request. A reverse proxy may have replaced Host since.
std::optional<std::string_view> SameOriginPage(const HttpRequest& request,
                                               const OriginFields& fields);

}  // namespace decree::net
