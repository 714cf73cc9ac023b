// Opens a stopped node's directories for node::Salvage. decreed and decree::Node share it.
#pragma once

#include <string>
#include <vector>

#include "server/node/control/recovery/salvage.h"

namespace decree {

// It sets `options.now_ms`. kCorruption: the damage is of a kind that no salvage can repair.
Result<node::SalvageOutcome> SalvageDirectories(const std::vector<std::string>& dirs,
                                                node::SalvageOptions options);

}  // namespace decree
