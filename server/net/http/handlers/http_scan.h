// /v1/kv, a range of keys: GET lists or counts them, and DELETE removes those with a prefix.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "kv/routing/key_scan.h"
#include "server/net/http/handlers/http_kv.h"
#include "server/net/http/http_message.h"
#include "server/net/http/http_target.h"

namespace decree::net {

inline constexpr std::string_view kScanPath = "/v1/kv";
inline constexpr std::string_view kScanAllow = "GET, HEAD, DELETE";

struct ScanQuery {
  KeyRange range;
  Duration timeout = 2s;
  OperationKind kind = OperationKind::kScanRange;  // or kCount, kDeleteRange
  bool with_token = false;
  std::shared_ptr<const ReadSnapshotId> snapshot = nullptr;
};
Operation ToOperation(const ScanQuery& query);
// kInvalidArgument or kTooLarge names the parameter that is wrong.
Result<ScanQuery> ParseScanQuery(const Target& target);
Result<ScanQuery> ParseDeleteQuery(const Target& target);

// {"items":[..],"cursor":..,"complete":..}, {"count":N}, {"deleted":N} or a problem.
HttpResponse ScanResponse(const ScanQuery& query, OperationResult result);

}  // namespace decree::net
