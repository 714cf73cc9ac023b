// Points in time as the core sees them. Real clocks are read only at the edges (server/net, client,
// the log writer); everything else is told the time.
#pragma once

#include <chrono>
#include <compare>
#include <cstdint>

namespace decree {

using Duration = std::chrono::nanoseconds;
using std::chrono::milliseconds;
using namespace std::chrono_literals;  // NOLINT: 50ms reads better than Duration{50'000'000}

// Monotonic and counting suspend (CLOCK_BOOTTIME). Comparable only within one process's life.
struct Instant {
  std::int64_t ns = 0;
  constexpr auto operator<=>(const Instant&) const = default;
  friend constexpr Instant operator+(Instant t, Duration d) { return Instant{t.ns + d.count()}; }
  friend constexpr Instant operator-(Instant t, Duration d) { return Instant{t.ns - d.count()}; }
  friend constexpr Duration operator-(Instant a, Instant b) { return Duration{a.ns - b.ns}; }
};
inline constexpr Instant kNever{INT64_MAX};

// Wall clock, milliseconds since 1970. Used for replicated time and for people; never for ordering.
using WallMs = std::uint64_t;

// Saturates at both ends.
inline WallMs AddMs(WallMs time, std::int64_t ms) {
  const auto size = ms < 0 ? 0 - static_cast<WallMs>(ms) : static_cast<WallMs>(ms);
  if (ms < 0) return time < size ? 0 : time - size;
  return time > UINT64_MAX - size ? UINT64_MAX : time + size;
}

// A shard's replicated time, and that time minus the wall-clock time.
struct ShardTime {
  WallMs now = 0;
  std::int64_t clock_offset_ms = 0;
};

// The wall-clock time of a moment of replicated time. 0 stands for "never" in both.
inline WallMs ToWallTime(WallMs replicated, std::int64_t clock_offset_ms) {
  const WallMs wall = AddMs(replicated, -clock_offset_ms);
  return replicated == 0 ? 0 : wall + (wall == 0 ? 1 : 0);
}

}  // namespace decree
