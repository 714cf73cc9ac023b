// Locks whose home shard is lost with all its replicas, so that no leader can query it (T7). An
// unsafe recovery lists them in a file in the data directory, and the next start aborts them.
#pragma once

#include <string>
#include <vector>

#include "server/net/server.h"
#include "server/node/control/recovery/last_resort_locks.h"

namespace decree {

// Writes nothing if none of `locks` is orphaned.
Status SaveOrphanedLocks(const std::string& dir, const std::vector<node::HeldLocks>& locks);

// Returns at once. The file is removed when all its attempts are aborted; until then, every start
// tries again.
Status ReleaseOrphanedLocks(const std::string& dir, net::Server& server);

}  // namespace decree
