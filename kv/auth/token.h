// Bearer tokens: 256 random bits that say who somebody is. Nodes know only their hashes
// (kv/base/token_entry.h).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "kv/base/token_entry.h"

namespace decree {

// The frame in which a native client shows its token, right after its Hello; beside the types of
// kv/api/rpc.h.
inline constexpr std::uint16_t kTokenFrame = 5;

std::string NewToken();
TokenHash HashToken(std::string_view token);
// Takes as long for hashes that differ as for equal ones.
bool SameHash(const TokenHash& a, const TokenHash& b);

}  // namespace decree
