// Durations as people write them in flags, URIs and requests.
#pragma once

#include <optional>
#include <string_view>

namespace decree {

// "500ms", "1.5s", "5m", "1h" or "7d" in milliseconds. The result is not rounded and has no upper
// limit, because each interface documents its own range.
std::optional<double> ParseMilliseconds(std::string_view text);

}  // namespace decree
