// The mount point of an unmounted disk looks like a new disk. If the node used it, the balancer
// would move shards into it, and the mount would then hide them.
//
// Paths are not compared, because one directory has many: relative ones, and those through links.
#pragma once

#include <string>
#include <vector>

#include "kv/engine/disk.h"
#include "rebalance/placement/placement.h"

namespace decree::node {

// Whether the node that owns `disks` may take the empty directory `path` as a new disk. kNotFound
// if its newest saved map gives it the only vote of a shard, and none of `disks` has that replica.
// A learner on another node is no substitute, since it may lack acknowledged writes.
Status CheckNoOnlyCopyIsMissing(const std::vector<store::Disk*>& disks, const std::string& path);

// The same for a node all of whose directories are empty, so only the cluster can know it.
// kImpossible if a member with the joiner's address or name has the only vote of a shard.
Status CheckJoinerLacksNoOnlyCopy(const rebalance::PlacementState& state,
                                  const rebalance::NodeRecord& joiner);

}  // namespace decree::node
