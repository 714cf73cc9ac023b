// Adds a token to a node's --auth-file.
#pragma once

#include <string>

#include "decree/result.h"
#include "kv/base/token_entry.h"

namespace decree::cli {

// Creates the file if it is missing. After an error the file is as it was. Concurrent calls are
// safe. The file is changed in place, so its owner, its mode and links to it stay.
Status AppendToAuthFile(const std::string& path, const TokenEntry& entry);

}  // namespace decree::cli
