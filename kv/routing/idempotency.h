// Idempotency keys: how a write is named, so that whoever sends it again, from wherever, gets the
// first answer and no second execution. The shard of the write remembers (kv/state/idempotency.h).
//
// A key counts for one kind of write and one resource, as the Idempotency-Key of HTTP does for
// method and path. Those of a put and a delete name the key that is written, and its shard with it.
// Batches have one resource for all shards: so a batch first claims its idempotency key for what it
// asks, in the shard that the idempotency key itself hashes to, and only then goes to its own. The
// same key with another batch is refused there, whichever shard that one is for.
#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

#include "kv/routing/operation.h"

namespace decree {

inline constexpr std::size_t kMaxIdempotencyKeyBytes = 255;

// The command of a write.
CommandKind KindOf(const Operation& operation);
// kInvalidArgument: too long, or no write.
Status CheckIdempotencyKey(const Operation& operation);
// Nullopt: the operation has no idempotency key.
std::optional<OnceToken> TokenOf(const Operation& operation);
// The same under a name that only tokens of this prefix reach: tenants do not meet each other's
// keys. Empty: as it is.
OnceToken OfTenant(OnceToken token, std::string_view prefix);
// What a batch claims its idempotency key with.
Operation ClaimOf(const Operation& batch);

}  // namespace decree
