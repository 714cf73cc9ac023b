// What is left to ask when a cluster has no majority: each node whether it is there.
#pragma once

#include "client/cli/context.h"

namespace decree::cli {

// Reports that the placement group did not answer: whether it has a quorum, and which of the nodes
// that somebody still knows of can be reached. Returns the exit status.
int ReportUnreachable(Context& context, const Error& error);

}  // namespace decree::cli
