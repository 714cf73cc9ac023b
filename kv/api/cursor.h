// Bytes as text with a checksum that is safe in a URL: the cursors of scans, and range tokens.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace decree {

std::string ToCursor(const std::string& key);
// Returns nothing for text that ToCursor did not make.
std::optional<std::string> FromCursor(std::string_view cursor);

}  // namespace decree
