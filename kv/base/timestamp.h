// Reads the timestamps of imported files, of command lines and of object stores.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace decree {

// Milliseconds since 1970 of an RFC 3339 time. A space may replace the T, and the seconds and the
// colon in the offset may be left out.
std::optional<std::int64_t> ParseTimestamp(std::string_view time);

}  // namespace decree
