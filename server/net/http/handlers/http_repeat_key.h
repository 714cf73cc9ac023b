// An Idempotency-Key that names a write of a session (docs/internals/storage-formats.md). The
// Python package hands one out with an unknown outcome, and any HTTP client may send the repeat.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "kv/routing/operation.h"

namespace decree::net {

struct RepeatedWrite {
  std::string session;
  std::uint64_t sequence = 0;
};

// Such a key is too long to be an ordinary one, so no native client runs the write again.
bool IsRepeatKey(std::string_view key);

// Reads the write's idempotency key. kImpossible: it belongs to a write of other keys or values.
Result<RepeatedWrite> ParseRepeatKey(const Operation& write);

}  // namespace decree::net
