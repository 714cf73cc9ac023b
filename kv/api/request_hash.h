// The client of an implicit session numbers its writes itself, and may use a number twice by
// mistake. So a shard keeps this hash with each result, and refuses a repeat that has another.
#pragma once

#include <cstdint>

#include "kv/api/command.h"

namespace decree {

// 0: the command is not compared. A batch has the same hash whether or not it crosses shards. Its
// Decide has only a part of it, and so carries the hash in `condition.version`.
std::uint64_t RequestHashOf(const CommandView& command);

}  // namespace decree
