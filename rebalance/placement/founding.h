// The first replicas of a cluster. Each founder derives them from the same Founding, before the
// placement group exists, so their layout is a stored format and must never change.
#pragma once

#include "rebalance/placement/placement.h"

namespace decree::rebalance {

// The map that applying `founding` will produce, but with version 0. kInvalidArgument if the
// placement group would refuse it.
Result<ShardMap> FirstMap(const Founding& founding);
inline bool IsProvisional(const ShardMap& map) { return map.version == 0; }

// Where `founding` lists a disk. Both fields are 0 if it does not, as after the disk was emptied.
struct FoundingDisk {
  NodeId node;
  Incarnation disk;
};
FoundingDisk FindFoundingDisk(const Founding& founding, const DiskRecord& disk);
// The id of the founder that had one of the disks of `node`; 0 if there is none.
NodeId FindFounder(const Founding& founding, const NodeRecord& node);

}  // namespace decree::rebalance
