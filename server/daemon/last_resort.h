// decreed --recover: the disks of a node that does not run, opened for
// server/node/control/recovery/last_resort.h.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "server/node/control/recovery/last_resort_locks.h"

namespace decree {

struct Recovery {
  NodeId node;
  ClusterId cluster;
  std::vector<node::LoneReplica> lone;  // by shard
  std::set<NodeId> unheard;             // whose surveys are missing: nothing was judged then
  std::vector<node::HeldLocks> locks;
  std::vector<ShardId> missing;  // on all surviving nodes
};

// What it would do after this loss; with `write` it does so. All of the node's directories are
// needed. Its survey is left in the folder `surveys`, where those of others are; empty: none.
Result<Recovery> RecoverAlone(const std::vector<std::string>& dirs, node::Loss loss,
                              const std::string& surveys, bool write);

}  // namespace decree
