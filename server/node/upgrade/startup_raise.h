// How a node with data of any earlier release reaches a level that it can run (U1 and U3 in
// docs/internals/storage-formats.md). A node's level only protects its peers: what a stored entry
// means is recorded with the entry. So a node can raise itself once its old peers are shut out.
#pragma once

#include <functional>
#include <string>

#include "decree/result.h"
#include "kv/api/shard_map.h"
#include "kv/base/format_level.h"
#include "server/node/control/state/control_context.h"

namespace decree::node {

struct NodeLevels {
  FormatLevel directories = 0;  // in IDENTITY; older releases can neither open them nor be peers
  FormatLevel cluster = 0;      // in meta/; what the node writes
  bool operator==(const NodeLevels&) const = default;
};

// The levels with which a node runs that has stored these. All directories must be raised before
// any metadata is. The result is then the same after a crash in between.
NodeLevels RaisedLevels(NodeLevels stored, FormatLevel newest);

// For a node that RaisedLevels changes. Dials each other node of `map` once. kImpossible names one
// that runs an earlier release and cannot be its peer, and the right procedure. A node that does
// not answer passes, because safety does not depend on this.
void CheckNoOldPeerRuns(ControlContext& node, const ShardMap& map, NodeId self, NodeLevels stored,
                        std::function<void(Status)> done);

// kImpossible if the node at `address` says that its cluster is at a level that this release cannot
// run. That cluster would register a joining node before it told its level.
void CheckLevelOfCluster(ControlContext& node, const std::string& address,
                         std::function<void(Status)> done);
Error ClusterTooOld(const std::string& address, FormatLevel level);

}  // namespace decree::node
