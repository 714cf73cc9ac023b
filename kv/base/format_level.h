// A cluster's format level says which stored formats and messages its nodes may produce
// (docs/storage-formats.md, "Format levels").
#pragma once

#include <cstdint>

namespace decree {

using FormatLevel = std::uint32_t;

inline constexpr FormatLevel kFirstFormatLevel = 1;  // what release 0.1.0 writes
// Command batches carry a PayloadHeader, and node reports name only the replicas that changed.
inline constexpr FormatLevel kFormatLevel2 = 2;
inline constexpr FormatLevel kNewestFormatLevel = kFormatLevel2;

}  // namespace decree
