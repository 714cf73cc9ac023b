// The format levels that no node runs any more. Stored data still has them.
#pragma once

#include "kv/base/format_level.h"

namespace decree {

inline constexpr FormatLevel kFirstFormatLevel = 1;  // of release 0.1.0, and so on
inline constexpr FormatLevel kFormatLevel2 = 2;
inline constexpr FormatLevel kFormatLevel3 = 3;
inline constexpr FormatLevel kFormatLevel4 = 4;
inline constexpr FormatLevel kFormatLevel5 = 5;
inline constexpr FormatLevel kFormatLevel6 = 6;

// The level of metadata that records none.
inline constexpr FormatLevel kUnrecordedLevel = kFirstFormatLevel;

}  // namespace decree
