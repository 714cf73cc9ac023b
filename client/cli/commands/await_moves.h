// Polls the cluster and shows the overall progress of moves until they end.
#pragma once

#include <cstdint>

#include "client/cli/context.h"

namespace decree::cli {

// Each returns the exit status.

// Until the node is drained. Progress goes to standard error.
int AwaitDrain(Context& context, std::uint32_t node);
// Until no move is active or about to start. Progress goes to standard output.
int AwaitRebalance(Context& context);

}  // namespace decree::cli
