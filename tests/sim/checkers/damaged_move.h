// Moves a replica while something damages its data, and checks that the damage never gets a vote.
// It uses a cluster of its own on files, because the other checkers allow no replica to diverge.
#pragma once

#include <cstdint>
#include <string>

#include "rebalance/placement/placement.h"

namespace decree::sim {

enum class MoveDamage : std::uint8_t {
  kBitOnSendersDisk,  // the move waits until the sender's tables are whole
  kBitInTransit,      // the chunk is fetched again, and the move goes on
  kMissingFile,       // the move waits until the snapshot is complete
  kWrongSlot,         // the target applies a wrong value; the move is rolled back
  kDivergedSender,    // the sender is source and leader too; the move is rolled back
};
inline constexpr std::uint64_t kMoveDamages = 5;

// Returns what went wrong, or nothing.
std::string CheckDamagedMove(std::uint64_t seed, MoveDamage damage, rebalance::MoveVerify verify);

}  // namespace decree::sim
