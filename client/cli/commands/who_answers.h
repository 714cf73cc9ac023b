// What is left to ask when a cluster has no majority: each node whether it is there.
#pragma once

#include "client/cli/context.h"

namespace decree::cli {

// After an error, to the same stream: every node that somebody still knows of, and whether it
// answers.
void TellWhoAnswers(Context& context);

}  // namespace decree::cli
