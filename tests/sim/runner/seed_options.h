// Draws the cluster and the clients of a seed.
#pragma once

#include <cstddef>
#include <cstdint>

#include "tests/sim/env/cluster.h"
#include "tests/sim/runner/seed_run.h"
#include "tests/sim/workload/load.h"

namespace decree::sim {

ClusterOptions OptionsOf(Random& random, const RunOptions& run);
LoadOptions LoadOf(Random& random, std::uint64_t seed, bool splits);
std::size_t DrawWatchers(std::uint64_t seed);

}  // namespace decree::sim
