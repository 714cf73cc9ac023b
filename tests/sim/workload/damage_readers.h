// Readers that meet damaged files, and how to tell that a repair has followed.
#pragma once

#include <cstdint>

#include "tests/sim/env/cluster.h"

namespace decree::sim {

// Reads all files of the machine's replica with the calls of a backup, and does not check them.
// Runs the world meanwhile. False if a call fails.
bool ReadAsBackup(Cluster& cluster, MachineId at, ShardId shard);
// Since the machine was started, as of its last report. Runs the world for a moment.
std::uint64_t CountRepairs(Cluster& cluster, MachineId at);

}  // namespace decree::sim
