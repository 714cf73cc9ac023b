// The cursors that watchers see. Inside Decree a position is a watch time in milliseconds. A cursor
// is that time in microseconds, whose last three digits are derived from the cluster's id. It stays
// below 2^53, because programs may keep it in a double.
#pragma once

#include <cstdint>

#include "kv/base/ids.h"
#include "kv/base/time.h"

namespace decree {

// Too old to resume from: a watch that starts there begins with a reset.
inline constexpr WallMs kExpiredCursor = 1;

inline constexpr std::uint64_t kCursorTags = 1000;
// The year 1973 in microseconds, and 5138 in milliseconds.
inline constexpr std::uint64_t kFirstTaggedCursor = 100'000'000'000'000;

inline std::uint64_t TaggedCursor(WallMs time, ClusterId cluster) {
  if (time < kFirstTaggedCursor / kCursorTags) return time;
  return time * kCursorTags + cluster.value % kCursorTags;
}

// Takes both forms. A cursor of another cluster has expired.
inline WallMs TimeOfCursor(std::uint64_t cursor, ClusterId cluster) {
  if (cursor < kFirstTaggedCursor) return cursor;
  const bool ours = cursor % kCursorTags == cluster.value % kCursorTags;
  return ours ? cursor / kCursorTags : kExpiredCursor;
}

}  // namespace decree
