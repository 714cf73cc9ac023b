// A cluster's format level says which stored formats and messages its nodes may produce
// (docs/internals/storage-formats.md, "Format levels"). A release runs its own level and that of
// the previous release. Older data is raised when it opens (server/node/upgrade).
#pragma once

#include <cstdint>

namespace decree {

using FormatLevel = std::uint32_t;

inline constexpr FormatLevel kOldestLevel = 7;   // of release 0.7.0
inline constexpr FormatLevel kFormatLevel8 = 8;  // of release 0.8.0
inline constexpr FormatLevel kNewestFormatLevel = kFormatLevel8;

}  // namespace decree
