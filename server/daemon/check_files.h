// The part of --check-config that loads the files which the settings name, as a start does.
#pragma once

#include <string>
#include <vector>

#include "server/net/server.h"

namespace decree {

// Fails for an invalid file. One that is absent or unreadable only adds a warning, because the
// check may run on a build machine or as another user.
Status CheckNamedFiles(const net::ServerOptions& options, std::vector<std::string>& warnings);

}  // namespace decree
