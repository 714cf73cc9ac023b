// POST /v1/batch: a transaction over any keys (docs/transactions.md). Pure but for the call to the
// node.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "kv/routing/operation.h"
#include "server/net/http/http_message.h"
#include "server/net/http/http_target.h"

namespace decree::net {

inline constexpr std::string_view kBatchPath = "/v1/batch";
// A batch of 2 MiB in base64, as a body of JSON, with room for what stands around it.
inline constexpr std::uint64_t kBatchBodyBytes = std::uint64_t{4} << 20;

// {"ops":[{"op":"put","key":..,"value":..},..]} as an operation. kInvalidArgument or kTooLarge name
// the operation that is wrong by its index, and its field.
Result<Operation> ParseBatch(const Target& target, std::string_view body);

// {"results":[{"version":..},..]}, or a problem. If one operation failed, the problem has its index
// as "op", and for a false condition the key's "version".
HttpResponse BatchResponse(const std::vector<BatchOpKind>& kinds, const OperationResult& result);

}  // namespace decree::net
