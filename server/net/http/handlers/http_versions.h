// GET /v1/versions: a version that each shard has reached. A transaction uses them to tell which of
// its reads need no validation (docs/internals/consistent-reads.md).
#pragma once

#include <optional>
#include <string_view>

#include "kv/routing/operation.h"
#include "server/net/http/http_message.h"
#include "server/net/http/http_target.h"

namespace decree::net {

inline constexpr std::string_view kVersionsPath = "/v1/versions";

// Returns the response to a request that is wrong. Otherwise it sets `operation`.
std::optional<HttpResponse> ParseVersionsRequest(const HttpRequest& request, const Target& target,
                                                 Operation* operation);
HttpResponse VersionsResponse(const OperationResult& result);

}  // namespace decree::net
