// The two files of authentication: a node's --auth-file and a client's --token-file. Errors never
// quote a file, which may hold a token.
#pragma once

#include <cstddef>
#include <istream>
#include <string>
#include <string_view>
#include <vector>

#include "decree/result.h"
#include "kv/base/token_entry.h"

namespace decree {

inline constexpr std::size_t kMaxAuthFileBytes = std::size_t{64} << 20;
inline constexpr std::size_t kMaxTokenFileBytes = std::size_t{1} << 20;

// Takes decoded text with one entry per line. Blank lines and comments (#) are skipped.
Result<std::vector<TokenEntry>> ParseAuthFile(std::string_view content);

// Whether a node would read the entry back from its line.
Status CheckTokenLine(const TokenEntry& entry);

// The bytes to append to an auth file so that it holds `entry` as well, in its encoding and with
// its line endings. An error if the file is not valid as it is.
Result<std::string> AuthFileAddition(std::string_view bytes, const TokenEntry& entry);

// The first word that is not in a comment.
Result<std::string> ReadTokenFile(std::istream& in);

}  // namespace decree
