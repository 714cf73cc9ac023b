#include "kv/routing/idempotency.h"

#include <xxhash.h>

#include <string>
#include <string_view>

#include "kv/base/codec.h"
#include "kv/base/frame.h"

namespace decree {
namespace {

bool TakesKey(OperationKind kind) {
  return kind == OperationKind::kPut || kind == OperationKind::kDelete ||
         kind == OperationKind::kBatch || kind == OperationKind::kClaim;
}

// Everything that decides what the write does, and nothing of how it gets there. Nodes of several
// versions must agree on it (docs/internals/storage-formats.md).
std::uint64_t Fingerprint(const Operation& operation) {
  std::string asked;
  Writer writer(asked);
  writer.Sized(operation.value);
  Put(writer, operation.condition);
  writer.Varint(operation.ttl_ms);
  Put(writer, operation.ops);
  return Hash64(asked);
}

}  // namespace

CommandKind KindOf(const Operation& operation) {
  switch (operation.kind) {
    case OperationKind::kPut:
      return CommandKind::kPut;
    case OperationKind::kDelete:
      return CommandKind::kDelete;
    case OperationKind::kBatch:
      return CommandKind::kBatch;
    case OperationKind::kClaim:
      return CommandKind::kClaim;
    case OperationKind::kSkip:
      return CommandKind::kSkip;
    default:
      return CommandKind::kMark;
  }
}

Status CheckIdempotencyKey(const Operation& operation) {
  const std::string& key = operation.idempotency_key;
  if (key.size() > kMaxIdempotencyKeyBytes) {
    return Error(Errc::kInvalidArgument, "the idempotency key has " + std::to_string(key.size()) +
                                             " bytes, the limit is " +
                                             std::to_string(kMaxIdempotencyKeyBytes));
  }
  if (key.empty() || TakesKey(operation.kind)) return {};
  return Error(Errc::kInvalidArgument, "an idempotency key is valid only on a write");
}

std::optional<OnceToken> TokenOf(const Operation& operation) {
  if (operation.idempotency_key.empty()) return std::nullopt;
  std::string name;
  Writer writer(name);
  Put(writer, KindOf(operation));
  writer.Sized(operation.key);
  writer.Raw(operation.idempotency_key);
  const XXH128_hash_t hash = XXH3_128bits(name.data(), name.size());
  return OfTenant({hash.high64, hash.low64, Fingerprint(operation)}, operation.tenant);
}

OnceToken OfTenant(OnceToken token, std::string_view prefix) {
  if (prefix.empty()) return token;
  const std::string name = Encode(OnceToken{token.name_high, token.name_low, 0}).append(prefix);
  const XXH128_hash_t hash = XXH3_128bits(name.data(), name.size());
  return {hash.high64, hash.low64, token.asked};
}

Operation ClaimOf(const Operation& batch) {
  Operation claim;
  claim.kind = OperationKind::kClaim;
  claim.key = batch.idempotency_key;  // which decides the shard
  claim.idempotency_key = batch.idempotency_key;
  claim.tenant = batch.tenant;
  return claim;
}

}  // namespace decree
