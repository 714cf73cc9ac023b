// decreed --recover: for a majority that is lost for good, or a single node with damaged files.
#pragma once

#include <string>
#include <vector>

#include "server/daemon/config.h"

namespace decree {

struct RecoverOutcome {
  int exit_code = 0;
  std::string text;  // for stdout when exit_code is 0, else for stderr
};

// Says whom the shards of `config.recover` would give up, and what that may cost; with
// `config.accept_loss` it does so. The node must not run.
RecoverOutcome Recover(const DaemonConfig& config);

// A warning for each directory that belongs to another user, who may be unable to read the files
// that a recovery creates there. Empty if there is none.
std::string WarnOfOtherOwners(const std::vector<std::string>& dirs);

}  // namespace decree
