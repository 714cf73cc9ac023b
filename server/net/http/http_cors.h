// Cross-origin resource sharing: the other origins whose pages may use the data API
// (decreed --cors-origins). Pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "decree/result.h"
#include "server/net/http/http_message.h"

namespace decree::net {

class CorsOrigins {
 public:
  // kInvalidArgument names the entry that is not an origin.
  static Result<CorsOrigins> Parse(const std::vector<std::string>& entries);

  // Sets `cors_fields` and `from_cors_origin` of a request with this Origin header.
  void Apply(const std::optional<std::string>& origin, HttpRequest* request) const;

 private:
  std::vector<std::string> origins_;  // as browsers write them
};

// The response to a browser that asks whether it may send a request; none for any other request.
std::optional<HttpResponse> PreflightResponse(const HttpRequest& request);

}  // namespace decree::net
