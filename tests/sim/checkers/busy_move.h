// Copies a shard beside steady writers whose log does not fit into memory, and checks that the
// copy ends while they keep writing. It uses a cluster of its own, because among random faults a
// second copy proves nothing.
#pragma once

#include <cstdint>
#include <string>

namespace decree::sim {

enum class BusyMoveKind : std::uint8_t {
  // These need one copy each, and do not slow the writers.
  kDrain,
  kRepair,
  kDiskMove,
  kSplit,
  kReturningNode,
  kLeaderChange,  // during the copy, to the voter that retains no log
  // Here the log would outgrow its disk budget too.
  kThrottledDrain,
  kHopelessBalance,  // gives up
};
inline constexpr std::uint64_t kBusyMoveKinds = 8;

// Returns what went wrong, or nothing.
std::string CheckBusyMove(std::uint64_t seed, BusyMoveKind kind);

}  // namespace decree::sim
