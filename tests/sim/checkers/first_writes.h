// Forms a cluster with --bootstrap-expect while its nodes crash, and takes one node away at the
// moment when the first write is acknowledged. The others must have that write and keep working.
// The node then returns, with its data or without.
#pragma once

#include <cstdint>
#include <string>

namespace decree::sim {

// Returns what went wrong, or nothing.
std::string CheckFirstWrites(std::uint64_t seed);

}  // namespace decree::sim
