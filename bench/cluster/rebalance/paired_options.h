// The options of `decree bench rebalance --paired`, and what it makes of the command's others.
#pragma once

#include "bench/cluster/rebalance/run.h"

namespace decree::cli {

// Call it after the other options have been added.
void AddPairedOptions(CLI::App& command, RebalanceArgs& args);
// Sets the defaults of a paired run. Throws CLI::ValidationError for options that cannot apply.
void CheckPairedOptions(const CLI::App& command, RebalanceArgs& args);

}  // namespace decree::cli
