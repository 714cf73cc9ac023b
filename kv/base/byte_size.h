// Sizes as people write them in flags and settings.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace decree {

// "512MiB", "1.5 GB", "2g" or a number of bytes. K, M, G and T alone or with "i" or "iB" are powers
// of 1024, and with "B" powers of 1000. Case does not matter.
std::optional<std::uint64_t> ParseByteSize(std::string_view text);

}  // namespace decree
