// By what nodes know a bearer token: whose it is, what it allows, and its hash; never the token
// itself (kv/auth/token.h). In a file each has a line:
//
//   NAME ROLE[,prefix=PREFIX] HASH
//   app  write,prefix=app/    sha256:9f86...
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "decree/result.h"
#include "kv/base/codec.h"

namespace decree {

enum class Role : std::uint8_t { kNone = 0, kRead = 1, kWrite = 2, kAdmin = 3, kMax = kAdmin };
std::string_view RoleName(Role role);
Role ParseRole(std::string_view name);  // kNone: it names none

// What somebody may do: everything that his role takes, with keys that begin with the prefix.
struct Access {
  Role role = Role::kNone;
  std::string prefix = {};
  bool operator==(const Access&) const = default;
  DECREE_FIELDS(role, prefix)
};

using TokenHash = std::array<unsigned char, 32>;  // SHA-256
std::string ToHex(const TokenHash& hash);         // 64 digits
std::string ToText(const TokenHash& hash);        // "sha256:9f86..."
// Errors do not repeat what stands there: it may be a token that somebody put in by mistake.
Result<TokenHash> ParseTokenHash(std::string_view text);

struct TokenEntry {
  std::string name;  // for people
  Access access;
  TokenHash hash{};
  bool operator==(const TokenEntry&) const = default;
  DECREE_FIELDS(name, access, hash)
};
// Any byte of a prefix that is no letter, digit or one of -._~/:{} is %XX in a line.
std::string ToLine(const TokenEntry& entry);
Result<TokenEntry> ParseTokenLine(std::string_view line);  // kInvalidArgument says what is wrong

// Of a token that the cluster keeps: its name stands in paths and in the decree log, its prefix in
// JSON.
inline constexpr std::size_t kMaxTokenName = 64;
bool IsTokenName(std::string_view name);
// Fails with kInvalidArgument. The detail is part of a replicated result and must not be reworded.
Status CheckToken(const TokenEntry& entry);
// The same check for user input, with details that are only displayed.
Status CheckTokenInput(const TokenEntry& entry);

}  // namespace decree
