// The wall-clock time on which a majority of the nodes agrees (docs/internals/consensus.md,
// "Time"). A value: ClockMonitor builds it from samples, and each worker reads its own copy.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "kv/base/time.h"

namespace decree::node {

// Clocks that differ by less than this agree.
inline constexpr std::int64_t kClockToleranceMs = 1000;

// If a majority's clocks are right and `from_majority` is set, the true time lies in this interval.
struct ClockReading {
  std::int64_t earliest = 0;  // milliseconds since 1970
  std::int64_t latest = 0;
  bool from_majority = true;
  bool final = true;  // more samples would not narrow the interval

  bool agreed() const { return from_majority && earliest == latest; }
  std::int64_t middle() const { return earliest + (latest - earliest) / 2; }
};

// A wall clock as its distance from this node's monotonic clock, which stays constant as both run.
inline std::int64_t ClockBase(Instant now, WallMs wall) {
  return static_cast<std::int64_t>(wall) - now.ns / 1'000'000;
}

class ClusterClock {
 public:
  ClusterClock() = default;  // of a cluster with one node
  // `peer_bases` has the ClockBase of each peer that answered. `nodes` counts this node too.
  ClusterClock(std::vector<std::int64_t> peer_bases, std::size_t nodes);

  ClockReading Read(Instant now, WallMs own_wall) const;

 private:
  std::int64_t BaseOfRank(std::size_t rank, std::int64_t own_base) const;

  std::vector<std::int64_t> peer_bases_;  // ascending
  std::size_t nodes_ = 1;
};

}  // namespace decree::node
