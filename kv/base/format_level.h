// A cluster's format level says which stored formats and messages its nodes may produce
// (docs/internals/storage-formats.md, "Format levels").
#pragma once

#include <cstdint>

namespace decree {

using FormatLevel = std::uint32_t;

inline constexpr FormatLevel kFirstFormatLevel = 1;  // what release 0.1.0 writes
// Command batches carry a PayloadHeader, and node reports name only the replicas that changed.
inline constexpr FormatLevel kFormatLevel2 = 2;
// Replicas keep a hash of what they apply, and moves compare that instead of all rows.
inline constexpr FormatLevel kFormatLevel3 = 3;
// A move can limit the rate at which its shard is written. Compaction removes the keys that a split
// gave away, and a shard's limits grow with its hash range.
inline constexpr FormatLevel kFormatLevel4 = 4;
// What release 0.5.0 adds; docs/internals/storage-formats.md lists it.
inline constexpr FormatLevel kFormatLevel5 = 5;
inline constexpr FormatLevel kFormatLevel6 = 6;  // likewise for release 0.6.0
inline constexpr FormatLevel kFormatLevel7 = 7;  // and for release 0.7.0
inline constexpr FormatLevel kNewestFormatLevel = kFormatLevel7;

}  // namespace decree
