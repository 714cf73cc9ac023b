// GET /v1/kv: rows of all shards in key order.
#pragma once

#include <string>
#include <string_view>

#include "kv/routing/key_scan.h"
#include "server/net/http/handlers/http_kv.h"
#include "server/net/http/http_message.h"
#include "server/net/http/http_target.h"

namespace decree::net {

inline constexpr std::string_view kScanPath = "/v1/kv";

struct ScanQuery {
  KeyRange range;
  Duration timeout = 2s;
};
// kInvalidArgument or kTooLarge names the parameter that is wrong.
Result<ScanQuery> ParseScanQuery(const Target& target);

// {"items":[..],"cursor":..,"complete":..}
std::string ToJson(ScanResult result, bool keys_only);

HttpResponse ScanResponse(OperationResult result, bool keys_only);

}  // namespace decree::net
