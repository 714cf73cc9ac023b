// Polls the cluster and shows the overall progress of moves until they end.
#pragma once

#include <cstdint>

#include "client/cli/context.h"

namespace decree::cli {

// Each returns the exit status.

// Until the node, or that disk of it, is drained. Progress goes to standard error.
int AwaitDrain(Context& context, std::uint32_t node, std::optional<std::uint32_t> disk = {});
// Until a node under maintenance leads no shard and is the only voter of none.
int AwaitMaintenance(Context& context, std::uint32_t node);
// Until no move is active or about to start. Progress goes to standard output.
int AwaitRebalance(Context& context);

// Prints once what is left to do. It adds to other output, so a failure is only a note.
void ShowRebalanceProgress(Context& context);

}  // namespace decree::cli
