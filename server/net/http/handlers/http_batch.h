// POST /v1/batch: several writes of one shard, all of them or none. Pure but for the call to the
// node.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "kv/routing/caller.h"
#include "server/net/http/http_message.h"
#include "server/net/http/http_target.h"

namespace decree::net {

inline constexpr std::string_view kBatchPath = "/v1/batch";
// A batch of 2 MiB in base64, as a body of JSON, with room for what stands around it.
inline constexpr std::uint64_t kBatchBodyBytes = std::uint64_t{4} << 20;

// {"ops":[{"op":"put","key":..,"value":..},..]} as an operation. kInvalidArgument or kTooLarge name
// the operation that is wrong by its index, and its field.
Result<Operation> ParseBatch(const Target& target, std::string_view body);

// {"results":[{"version":..},..]}, or a problem; that of a condition names "op" and "version".
HttpResponse BatchResponse(const std::vector<BatchOpKind>& kinds, const OperationResult& result);

}  // namespace decree::net
