// Sessions for clients that do not know the shards, as over HTTP.
//
// Such a client cannot send kOpenSession, so its first command opens the session in each shard. A
// late duplicate must not open it again after the shard has forgotten it. The session therefore
// carries the wall time at which it was issued, and a shard opens only sessions that were issued
// after all those that it has forgotten. A wrong clock can get a command refused, but never
// executed twice.
//
// A refusal is kSessionExpired, whose `version` is an issue time that the shard would accept.
#pragma once

#include <cstdint>

#include "kv/base/time.h"

namespace decree {

// Set in SessionRef::opened, whose other bits are then the issue time. No slot is that high.
inline constexpr std::uint64_t kImplicitSessionBit = std::uint64_t{1} << 63;

constexpr std::uint64_t ImplicitlyOpened(WallMs issued_ms) {
  return kImplicitSessionBit | issued_ms;
}
constexpr bool IsImplicit(std::uint64_t opened) { return (opened & kImplicitSessionBit) != 0; }
constexpr WallMs IssueTimeOf(std::uint64_t opened) { return opened & ~kImplicitSessionBit; }

}  // namespace decree
