// What clients and shards tell each other about splits (docs/internals/splits.md).
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "kv/api/rpc.h"
#include "kv/base/codec.h"
#include "kv/base/shard_range.h"

namespace decree {

// X3: the answer to a request that was meant for the shard as it was before a split. The request
// was not executed.
inline RpcResponse AsSplitRefusal(RpcResponse response, const ShardRange& range) {
  response.code = Errc::kStaleMap;
  response.detail = "shard " + ToString(range.shard) + " has split";
  response.body = Encode(range);
  return response;
}

// The shard's range, if the response is such a refusal.
inline std::optional<ShardRange> RangeInRefusal(const RpcResponse& response) {
  if (response.code != Errc::kStaleMap || response.body.empty()) return std::nullopt;
  const Result<ShardRange> range = Decode<ShardRange>(response.body);
  return range ? std::optional(*range) : std::nullopt;
}

// The `value` of a kSweep, whose operations name keys that a split gave to the other half.
struct SweepStep {
  Depth depth = 0;
  std::optional<std::string> next;  // no such key is left below it; none: nor above
  DECREE_FIELDS(depth, next)
};

// The `value` of a kRecount: what the shard's counters include of the other halves at this depth.
// Hidden rows never change, so it stays true however many writes precede the command.
struct Recount {
  Depth depth = 0;
  std::uint64_t foreign_keys = 0;
  std::uint64_t foreign_bytes = 0;
  DECREE_FIELDS(depth, foreign_keys, foreign_bytes)
};

}  // namespace decree
