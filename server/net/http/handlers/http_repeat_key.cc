#include "server/net/http/handlers/http_repeat_key.h"

#include <algorithm>

#include "kv/api/limits.h"
#include "kv/auth/token.h"
#include "kv/base/check.h"
#include "kv/base/hex.h"
#include "kv/routing/idempotency.h"

namespace decree::net {
namespace {

constexpr std::string_view kRepeatKeyPrefix = "decree-repeat.";

std::string_view HttpMethodOf(const Operation& write) {
  if (write.kind == OperationKind::kBatch) return "POST";
  return write.kind == OperationKind::kPut ? "PUT" : "DELETE";
}

// Only the first request's shard would notice a different one, so the key carries this.
std::string ContentHashOf(const Operation& write) {
  std::string content;
  const auto add = [&content](std::string_view part) {
    content.append(std::to_string(part.size())).append(":").append(part);
  };
  if (write.kind != OperationKind::kBatch) {
    add(write.key);
    add(write.value);
  }
  for (const BatchOp& op : write.ops) {
    add(TraitsOf(op.kind).name);
    if (IsRange(op.kind)) continue;
    add(op.key);
    add(op.value);
  }
  return ToHex(HashToken(content));
}

}  // namespace

bool IsRepeatKey(std::string_view key) {
  return key.size() == kMaxIdempotencyKeyBytes + 1 && key.starts_with(kRepeatKeyPrefix);
}

Result<RepeatedWrite> ParseRepeatKey(const Operation& write) {
  DECREE_CHECK(IsRepeatKey(write.idempotency_key));
  std::string_view rest = std::string_view(write.idempotency_key).substr(kRepeatKeyPrefix.size());
  const auto next_field = [&rest] {
    const std::string_view field = rest.substr(0, rest.find('.'));
    rest.remove_prefix(std::min(field.size() + 1, rest.size()));
    return field;
  };
  const std::string_view method = next_field();
  const std::string_view content_hash = next_field();
  const std::int64_t sequence = ParseCounter(next_field()).value_or(0);
  if (method != HttpMethodOf(write) || sequence <= 0) {
    return Error(Errc::kInvalidArgument,
                 "the Idempotency-Key is damaged, or does not belong to a " +
                     std::string(HttpMethodOf(write)) + " request");
  }
  if (content_hash != ContentHashOf(write)) {
    return Error(Errc::kImpossible, "the idempotency key belongs to a different request");
  }
  return RepeatedWrite{std::string(next_field()), static_cast<std::uint64_t>(sequence)};
}

}  // namespace decree::net
