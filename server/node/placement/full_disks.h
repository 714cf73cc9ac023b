// How the cluster learns which disks are full, in fields that release 0.1.0 already has. A node
// reports such a disk as completely used. The placement leader lists them in the `detail` of its
// answer to each report (SpaceShortage), which that release ignores.
#pragma once

#include <string>
#include <vector>

#include "kv/fs/files.h"
#include "server/node/placement/placement_leader.h"

namespace decree::node {

std::uint64_t ReportedUsedBytes(const store::DiskSpace& space);

struct FullDisk {
  NodeId node;
  Incarnation disk;
  std::string path;
};
// Of the nodes that are alive.
std::vector<FullDisk> FindFullDisks(const PlacementLeader& leader);

}  // namespace decree::node
