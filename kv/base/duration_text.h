// Durations as people write them in flags, URIs and requests.
#pragma once

#include <optional>
#include <string_view>

namespace decree {

// "500ms", "1.5s", "5m", "1h", "7d" or a sum such as "1h30m", in milliseconds. The result is not
// rounded and has no upper limit, which is left to the caller.
std::optional<double> ParseMilliseconds(std::string_view text);

}  // namespace decree
