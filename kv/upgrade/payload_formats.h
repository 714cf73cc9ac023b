// The first byte of a batch of commands in the log (kv/api/payload.h). A log can hold every format
// that a release has written, in any order.
#pragma once

#include <cstdint>

namespace decree {

inline constexpr std::uint8_t kPlainPayloadFormat = 3;      // format level 1: only the batch
inline constexpr std::uint8_t kPayloadFormat = 4;           // a PayloadHeader, then the batch
inline constexpr std::uint8_t kHashedPayloadFormat = 5;     // level 3: as 4, with `hashed` set
inline constexpr std::uint8_t kRootDepthPayloadFormat = 6;  // level 4: as 5, with `root_depth`
inline constexpr std::uint8_t kLevel5PayloadFormat = 7;     // as 5 or 6, with `level_5`, `ranges`
inline constexpr std::uint8_t kLevel6PayloadFormat = 8;     // as 7, with `level_6`
inline constexpr std::uint8_t kLevel8PayloadFormat = 9;     // as 8, with `level_8`
inline constexpr std::uint8_t kNewestPayloadFormat = kLevel8PayloadFormat;

}  // namespace decree
