// Checks that a node which half works does no more harm than one that is off. It runs the same
// seed twice in clusters of their own, once with the fault and once with that node switched off.
#pragma once

#include <cstdint>
#include <string>

#include "tests/sim/faults/lasting_fault.h"

namespace decree::sim {

// What the sick node is to shard 0, or to the placement group.
enum class SickRole : std::uint8_t { kLeader, kHolder, kPlacementLeader, kMoveSource, kMoveTarget };

struct SickNodeCase {
  std::uint64_t seed = 1;
  Sickness sickness = Sickness::kCutLink;
  SickRole role = SickRole::kLeader;
  MachineId nodes = 3;  // a move needs more
  std::uint32_t shards = 8;
  bool rare_writes = false;
};

SickNodeCase DrawSickNodeCase(std::uint64_t seed);
// Returns what went wrong, or nothing.
std::string CheckSickNode(const SickNodeCase& with, bool trace = false);

}  // namespace decree::sim
