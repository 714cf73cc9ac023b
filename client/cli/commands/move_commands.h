// What the commands that start a move share.
#pragma once

#include "client/cli/context.h"

namespace decree::cli {

// Prints the move's id, and with `watch` follows it to its end. Returns the exit status.
int ReportStartedMove(Context& context, const Parsed<admin::Accepted>& move, bool watch);

}  // namespace decree::cli
